#!/bin/sh
# Runs the OpenVPN server of compose.yaml. The first time, it also creates a PKI, the server's
# configuration, and the node of jeton that gives each download a certificate of this PKI.
set -eu
cd /etc/openvpn/server
jeton_user=65532:65532

# Lets jeton read the PKI's certificates and index. The keys in pki/private stay unreadable.
share_certificates() {
    chgrp "${jeton_user#*:}" pki
    chmod 750 pki
    chmod -R a+rX pki/ca.crt pki/index.txt pki/issued
}

create() {
    [ -z "$(ls -A)" ] || {
        echo "error: $PWD is neither empty nor from this script" >&2
        exit 1
    }
    trap 'rm -rf ./*' EXIT
    export EASYRSA_BATCH=1 EASYRSA_PKI="$PWD/pki" EASYRSA_ALGO=ec EASYRSA_CURVE=prime256v1
    easyrsa=/usr/share/easy-rsa/easyrsa
    $easyrsa init-pki
    EASYRSA_REQ_CN="VPN CA" $easyrsa build-ca nopass
    # As long as the authority: nothing renews it.
    EASYRSA_CERT_EXPIRE=3650 $easyrsa build-server-full server nopass
    EASYRSA_CRL_DAYS=3650 $easyrsa gen-crl
    openvpn --genkey tls-crypt-v2-server tls-crypt-v2.key
    # jeton makes the TLS key of each download from this one.
    chown "root:${jeton_user#*:}" tls-crypt-v2.key
    chmod 440 tls-crypt-v2.key
    # The node adds the certificates that it revokes.
    install -m 644 pki/crl.pem /var/cache/jeton/crl.pem
    chown -R "$jeton_user" /var/cache/jeton
    cat >server.conf <<CONF
port 1194
proto udp
dev tun
topology subnet
server 10.8.0.0 255.255.255.0
push "redirect-gateway def1"
push "dhcp-option DNS ${VPN_DNS:-9.9.9.9}"
keepalive 10 60
ca pki/ca.crt
cert pki/issued/server.crt
key pki/private/server.key
dh none
tls-crypt-v2 tls-crypt-v2.key
remote-cert-tls client
crl-verify /var/cache/jeton/crl.pem
script-security 2
tls-crypt-v2-verify "/usr/bin/jeton gate"
management /run/openvpn-server/server.sock unix
user nobody
group nogroup
persist-key
persist-tun
CONF
    jeton init --openvpn "$PWD" --issue --dir /var/lib/jeton
    # A published port cannot lead to the container's loopback address.
    admin='listen = "0.0.0.0:8444"\nlink_url = "https://localhost:8444"'
    sed -i "/^\[admin]/,/^listen/s|^listen.*|$admin|" /var/lib/jeton/jeton.toml
    chown -R "$jeton_user" /var/lib/jeton
    share_certificates
    touch created
    trap - EXIT
}

# The service `enforce` runs as root, so it must not obey jeton.toml, which jeton's user can write.
write_root_settings() {
    cat >enforce.toml.new <<CONF
# The settings of the service "enforce". The paths must match those in /var/lib/jeton/jeton.toml.
[ledger]
dir = "/var/lib/jeton/ledger"

[gate]
rules = "/var/cache/jeton/gate.rules"
CONF
    sync enforce.toml.new
    mv enforce.toml.new enforce.toml
}

if [ -e created ]; then share_certificates; else create; fi
[ -e enforce.toml ] || write_root_settings
# OpenVPN lets every user open its socket.
install -d -m 700 /run/openvpn-server
iptables -t nat -C POSTROUTING -s 10.8.0.0/24 -j MASQUERADE 2>/dev/null ||
    iptables -t nat -A POSTROUTING -s 10.8.0.0/24 -j MASQUERADE
exec openvpn --config server.conf
