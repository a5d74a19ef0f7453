#!/usr/bin/env bash
# A Debian machine with systemd in namespaces, without a virtual machine or a container engine.
#
#   machine.sh make     makes its file system in tests/e2e/.machine, unless it is there
#   machine.sh boot     needs root, and runs until it is stopped. Changes to files go to memory,
#                       where they outlast a reboot
set -euo pipefail
root=${MACHINE_ROOT:-$(cd "$(dirname "$0")/.." && pwd)/.machine}
self=$(realpath "$0")
at=/run/jeton-machine

make_root() {
    [ ! -e "$root/made" ] || return 0
    rm -rf "$root"
    local packages=systemd,systemd-sysv,acl,curl,easy-rsa,iproute2,logrotate,man-db,openvpn,procps,rpm
    packages+=,caddy,certbot,firewalld,haproxy,nftables,nginx-light,pebble,python3,socat,ufw
    mmdebstrap --quiet --variant=apt --include="$packages" \
        bookworm "$root" "deb http://deb.debian.org/debian bookworm main"
    # A test starts what it needs.
    chroot "$root" systemctl --quiet disable caddy certbot.timer firewalld haproxy nginx openvpn
    touch "$root/made"
}

boot() {
    local groups group
    # A control group of its own, whose processes systemd can sort.
    groups=$(findmnt --noheadings --output TARGET --types cgroup2 | head -n 1)
    if [ -z "$groups" ]; then
        groups=/run/jeton-groups
        mkdir -p "$groups"
        mount -t cgroup2 cgroup2 "$groups"
    fi
    group=$groups/jeton-machine-$$
    mkdir "$group"
    echo $$ > "$group/cgroup.procs"
    trap 'end "$groups" "$group"' EXIT
    trap exit TERM
    unshare --mount --uts --ipc --net "$0" power-on $((20000 + $$ % 40000)) &
    wait $!
}

end() {
    # The shell would report who was killed.
    exec 2>/dev/null
    echo $$ > "$1/cgroup.procs"
    echo 1 > "$2/cgroup.kill"
    # Its processes need a moment to end.
    until find "$2" -depth -type d -exec rmdir {} +; do sleep 0.1; done
}

# power_on UID: gives this id to the user nobody, and starts the system again after each reboot.
power_on() {
    mkdir -p "$at"
    mount -t tmpfs tmpfs "$at"
    mkdir "$at"/{root,new,work}
    mount -t overlay overlay -o "lowerdir=$root,upperdir=$at/new,workdir=$at/work" "$at/root"
    cd "$at/root"
    # LimitNPROC=10 of OpenVPN's unit also counts the tasks of this id outside the machine. Those of
    # another test would keep the server from starting the gate.
    sed -i "s/^nobody:x:65534:/nobody:x:$1:/" etc/passwd
    cd /
    # A reboot ends the first process of its namespace with SIGHUP: see reboot(2).
    local status=129
    while [ "$status" = 129 ]; do
        status=0
        # The shell would report the signal.
        { unshare --mount --pid --fork --kill-child --cgroup "$self" start 2>&3; } 3>&2 2>/dev/null || status=$?
    done
}

start() {
    cd "$at/root"
    mount -t proc proc proc
    # These settings are those of the machine outside, too.
    mount --bind proc/sys proc/sys
    mount -o remount,ro,bind proc/sys
    mount -t sysfs sysfs sys
    mount -t cgroup2 cgroup2 sys/fs/cgroup
    mount -t tmpfs -o mode=755 tmpfs dev
    mkdir dev/net dev/pts dev/shm
    for node in null zero full random urandom tty net/tun; do
        touch "dev/$node"
        mount --bind "/dev/$node" "dev/$node"
    done
    mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
    ln -s pts/ptmx dev/ptmx
    mount -t tmpfs -o mode=755 tmpfs run
    ip link set lo up
    mkdir -p old
    pivot_root . old
    umount -l old
    # systemd passes credentials to services by mounts.
    mount --make-rshared /
    exec env -i container=other PATH=/usr/sbin:/usr/bin /lib/systemd/systemd --log-target=null
}

case ${1:?usage: machine.sh make|boot} in
make) make_root ;;
boot) boot ;;
power-on) power_on "$2" ;;
start) start ;;
esac
