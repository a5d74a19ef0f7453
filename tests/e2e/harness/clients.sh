#!/usr/bin/env bash
# Runs a command in a root of its own with newer clients than Debian 12 has: OpenVPN 2.7 and
# the OpenVPN 3 client for Linux, which has the core of OpenVPN Connect. It has acme.sh, too.
#
#   clients.sh make            makes the root in tests/e2e/.clients, unless it is there
#   clients.sh run COMMAND...  needs root; ends everything that the command started
#
# The command sees /tmp and the network of this machine.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)/.clients
debian=http://deb.debian.org/debian

make_root() {
    [ ! -e "$root/made" ] || return 0
    rm -rf "$root"
    mmdebstrap --quiet --variant=apt --include=openvpn/trixie-backports,openvpn3-client,dbus,acme.sh \
        trixie "$root" "deb $debian trixie main" "deb $debian trixie-backports main"
    # The OpenVPN 3 client asks this service for the host's name. systemd would start it.
    local services=$root/usr/share/dbus-1/system-services
    sed -i 's|^Exec=.*|Exec=/usr/lib/systemd/systemd-hostnamed|' \
        "$services/org.freedesktop.hostname1.service"
    # Without a file for DNS servers, it crashes.
    sed -i '/^Exec=/s|$| --resolv-conf /run/resolv.conf|' "$services/net.openvpn.v3.netcfg.service"
    touch "$root/made"
}

# In new namespaces, the mounts and processes end with the command.
inside() {
    mount --rbind /dev "$root/dev"
    mount -t proc proc "$root/proc"
    mount --bind /tmp "$root/tmp"
    mount -t tmpfs run "$root/run"
    mkdir -p "$root/run/dbus" "$root/run/systemd"
    touch "$root/run/resolv.conf"
    chroot "$root" dbus-uuidgen --ensure
    chroot "$root" dbus-daemon --system --fork
    chroot "$root" "$@"
}

case ${1:?usage: clients.sh make|run COMMAND...} in
make) make_root ;;
run)
    # unshare ignores the signal that should end it.
    unshare --mount --pid --fork --kill-child "$0" inside "${@:2}" <&0 &
    trap 'kill -KILL $!' TERM
    wait $!
    ;;
inside) inside "${@:2}" ;;
esac
