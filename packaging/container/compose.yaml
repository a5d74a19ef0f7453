# An OpenVPN server, and jeton beside it:
#
#   export JETON_PUBLIC_URL=https://vpn.example.com
#   docker compose -f packaging/container/compose.yaml up --wait --build
#   docker compose -f packaging/container/compose.yaml exec jeton jeton mint --user alice
#
# docs/guide/containers.md says what is next: a certificate for that host.
name: jeton
x-build: &build
  context: ../..
  dockerfile: packaging/container/Dockerfile
  # Export this variable with the name of a released image, and nothing is compiled.
  args: {JETON_IMAGE: "${JETON_IMAGE:-compiled}"}
services:
  openvpn:
    build: {<<: *build, target: openvpn}
    environment:
      JETON_PUBLIC_URL: ${JETON_PUBLIC_URL:?set it to https://HOST}
      VPN_DNS: ${VPN_DNS:-}
    restart: unless-stopped
    ports: ["1194:1194/udp"]
    cap_add: [NET_ADMIN]
    devices: [/dev/net/tun]
    sysctls: {net.ipv4.ip_forward: "1"}
    volumes:
      - openvpn:/etc/openvpn/server
      - gate:/var/cache/jeton
      - jeton:/var/lib/jeton
      - management:/run/openvpn-server
  jeton:
    build: *build
    restart: unless-stopped
    # Lets downloads whose use is already counted finish.
    stop_grace_period: 60s
    # The first time, that container sets jeton up.
    depends_on: {openvpn: {condition: service_healthy}}
    environment:
      # Unless you export these two, jeton.toml decides. In a new volume, it has the port below.
      JETON_ADMIN_LISTEN:
      JETON_ADMIN_LINK_URL:
      # The admin pages mint links only if you export this variable.
      JETON_ADMIN_SIGNING_KEY:
    ports: ["443:8443", "127.0.0.1:8444:8444"]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    volumes:
      - openvpn:/etc/openvpn/server:ro
      - gate:/var/cache/jeton
      - jeton:/var/lib/jeton
  # Disconnects revoked devices, and confirms that the server refuses them. The service `jeton`
  # gets no management socket.
  enforce:
    build: {<<: *build, target: openvpn}
    entrypoint: [jeton]
    # Root has its own settings, because the service `jeton` can write jeton.toml.
    working_dir: /etc/openvpn/server
    command: [enforce, --config, enforce.toml, --openvpn, server.conf, --ca-cert, /var/lib/jeton/ca/ca.crt]
    restart: unless-stopped
    depends_on: {openvpn: {condition: service_healthy, restart: true}}
    user: "0:0"
    # It tests the server with an OpenVPN client, and checks which files the server has loaded.
    network_mode: service:openvpn
    pid: service:openvpn
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    # The capabilities of packaging/system/jeton-enforce.service.
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, KILL, SETGID, SETUID, SYS_PTRACE]
    security_opt: ["no-new-privileges:true"]
    volumes:
      - openvpn:/etc/openvpn/server:ro
      - gate:/var/cache/jeton
      - jeton:/var/lib/jeton:ro
      - management:/run/openvpn-server
volumes:
  management:
  openvpn:
  gate:
  jeton:
