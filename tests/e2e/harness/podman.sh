#!/usr/bin/env bash
# A container engine for the tests that pulls nothing from a registry.
#
#   podman.sh make ROOT   creates a Debian 13 system with podman and Docker's clients, for machine.sh
#   podman.sh start       in that machine: starts podman, with stand-ins for the base images.
#                         It needs the sources in /root/src, and the two binaries in /root/given
#   podman.sh debian      imports only the stand-in for Debian's image
set -euo pipefail

# debian TARGET OPTION...
debian() {
    mmdebstrap --quiet --variant=apt --dpkgopt=force-unsafe-io "${@:2}" \
        trixie "$1" "deb http://deb.debian.org/debian trixie main"
}

make_root() {
    local packages=systemd,systemd-sysv,dbus,ca-certificates,curl,iproute2,iputils-ping,openvpn
    packages+=,aardvark-dns,catatonit,crun,docker-cli,docker-compose,netavark,nftables,podman
    rm -rf "$1"
    debian "$1" --include="$packages"
    # This has only the packages that the Dockerfile installs, so that a missing tool shows.
    debian "$1/srv/debian.tar" --include=easy-rsa,iptables,openvpn \
        --customize-hook="truncate --size 0 \"\$1/etc/apt/sources.list\""
    touch "$1/made"
}

configure() {
    # The machine's root is an overlay, which cannot hold the layers of another one.
    mount --mkdir -t tmpfs tmpfs /var/lib/containers
    # netavark changes these settings, which belong to the machine's own network namespace.
    mount --bind /proc/sys/net /proc/sys/net
    mount -o remount,rw,bind /proc/sys/net
    # The machine may have no `pids` controller, and cannot raise the limits of its host.
    cat >/etc/containers/containers.conf <<CONF
[containers]
pids_limit = 0
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
[engine]
pull_policy = "never"
CONF
    # Otherwise podman's API puts a registry before each short name, and misses the stand-ins.
    echo 'compat_api_enforce_docker_hub = false' >>/etc/containers/containers.conf
    rm -f /etc/containers/registries.conf.d/*
}

# base STAGE: prints the base image of a stage of the Dockerfile.
base() { sed -n "s/^FROM \(.*\) AS $1\$/\1/p" /root/src/packaging/container/Dockerfile; }

import_debian() {
    podman import --quiet --change 'ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin' /srv/debian.tar "$(base openvpn)"
}

# In the stand-in for Rust's image, `cargo` only copies the given binaries and their libraries.
import_base_images() {
    import_debian
    cd /root/given
    cp /etc/ssl/certs/ca-certificates.crt .
    install /dev/stdin cargo <<'SCRIPT'
#!/bin/sh -e
install -D -t "target/$(uname -m)-unknown-linux-musl/dist" /given/jeton /given/jeton-mint
ldd /given/jeton | grep -o '/[^ ]*' | xargs -I FILE install -D FILE /image/FILE
SCRIPT
    printf '#!/bin/sh\necho /\n' | install /dev/stdin rustc
    podman build --quiet --layers=false --tag "$(base build)" --file - . <<IMAGE
FROM $(base openvpn)
COPY jeton jeton-mint /given/
COPY ca-certificates.crt /etc/ssl/certs/
COPY cargo rustc /usr/local/bin/
RUN for tool in apt-get rustup; do ln -s /bin/true /usr/local/bin/\$tool; done
IMAGE
}

case ${1:?usage: podman.sh make ROOT | start | debian} in
debian) import_debian ;;
make) make_root "$2" ;;
start)
    configure
    import_base_images
    systemctl stop podman.service
    systemctl start podman.socket
    ;;
esac
