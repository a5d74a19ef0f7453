#!/usr/bin/env bash
# Installs the tools of the tests, or only says which are missing.
#
#   install.sh [--check] [GROUP...]      by default, all groups but guided, bench and release
#
#   python   the packages of requirements.txt: linters, mdbook, schemathesis
#   lint     those, cargo-deny and actionlint
#   e2e      for make test-e2e, with the packages of browser/package-lock.json
#   system   for make test-system, with two Debian systems that only root can make
#   long     for make test-long
#   guided   for the training of make guided
#   bench    the servers that the benchmarks compare jeton with
#   release  a cross linker and an emulator for ARM, musl, cargo-about, cargo-cyclonedx, Kubernetes, podman,
#            and Rust's standard libraries for musl, ARM, Windows and macOS
#
# Debian's packages are installed with apt-get, and all else into directories beside this file.
set -euo pipefail
cd "$(dirname "$0")"
PATH=$PATH:/usr/sbin:/sbin:$PWD/.tools/deny/bin

is_check=false
[ "${1:-}" != --check ] || { is_check=true && shift; }
groups=" ${*:-lint e2e system long} "
for group in $groups; do
    [[ $group =~ ^(python|lint|e2e|system|long|guided|bench|release)$ ]] || { echo "error: no group $group" >&2; exit 2; }
done

# wants GROUP...: returns 0 if one of them was asked for.
wants() {
    local group
    for group; do [[ $groups != *" $group "* ]] || return 0; done
    return 1
}

# lacking PROGRAM[:PACKAGE]...: prints the package of each program that is not installed.
lacking() {
    local one
    for one; do command -v "${one%:*}" >/dev/null || echo "${one#*:}"; done
}

# Prints the packages that LemonLDAP::NG needs and that are not installed.
lacking_for_lemonldap() {
    local package
    for package in lib{apache-session,cache-cache,class-xsaccessor,clone,config-inifiles}-perl \
        libcrypt-{openssl-bignum,openssl-rsa,openssl-x509,rijndael,urandom}-perl \
        lib{email-date-format,gd-securityimage,html-template,image-magick,io-string,json,json-xs}-perl \
        lib{list-moreutils,mouse,net-cidr,plack,regexp-assemble,string-random,text-unidecode,www}-perl; do
        [ "$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || echo "$package"
    done
}

missing_packages() {
    lacking python3 git
    if wants python lint e2e system bench release; then
        # Debian's python3 package lacks these two modules.
        python3 -c 'import ensurepip, venv' 2>/dev/null || echo python3-venv
    fi
    if wants e2e system guided bench; then lacking openssl openvpn /usr/share/easy-rsa/easyrsa:easy-rsa; fi
    if wants e2e system bench; then lacking curl setfacl:acl strace /usr/bin/time:time; fi
    if wants e2e system; then
        lacking wget aria2c:aria2 axel lftp haproxy faketime ip:iproute2 prometheus xz:xz-utils
        lacking chromium zbarimg:zbar-tools node:nodejs npm
    fi
    if wants e2e; then lacking nginx:nginx-core caddy valgrind WebKitWebDriver:webkit2gtk-driver Xvfb:xvfb; fi
    if wants system; then lacking_for_lemonldap; fi
    if wants system; then
        lacking iptables lintian mmdebstrap rpmbuild:rpm pgrep:procps nbdkit nbdfuse:libnbd-bin
        lacking certutil:libnss3-tools mkfs.ext4:e2fsprogs mkfs.xfs:xfsprogs ping:iputils-ping setfacl:acl
    fi
    if wants long; then lacking valgrind g++; fi
    if wants release; then
        lacking mmdebstrap qemu-aarch64-static:qemu-user-static musl-gcc:musl-tools
        [ -e /usr/aarch64-linux-gnu/lib/libc.so.6 ] || echo libc6-arm64-cross
    fi
    if wants bench; then
        lacking haproxy nginx:nginx-core redis-server etcd:etcd-server protoc:protobuf-compiler cfssl:golang-cfssl
        compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || echo postgresql
        [ -d /usr/include/google/protobuf ] || echo libprotobuf-dev
    fi
}

# Each tool has two functions. A list is copied into its directory last, so an interrupted
# installation does not count.
has_packages() { [ -z "$(missing_packages)" ]; }
install_packages() {
    local packages as_root=()
    mapfile -t packages < <(missing_packages)
    [ "$(id -u)" = 0 ] || as_root=(sudo)
    # Old lists may still do.
    "${as_root[@]}" apt-get update -qq || true
    "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive \
        apt-get install -qq -y --no-install-recommends "${packages[@]}"
}

has_venv() { cmp -s requirements.txt .venv/installed-from; }
install_venv() {
    rm -rf .venv
    python3 -m venv .venv
    .venv/bin/pip install -q --no-deps -r requirements.txt
    cp requirements.txt .venv/installed-from
}

has_playwright() { cmp -s browser/package-lock.json browser/node_modules/installed-from; }
install_playwright() {
    [ "$(node -p 'parseInt(process.versions.node)')" -ge 26 ] || give_up 'Node.js 26' 'install it from https://nodejs.org'
    (cd browser && npm ci --loglevel=error)
    cp browser/package-lock.json browser/node_modules/installed-from
}

has_deny() { command -v cargo-deny >/dev/null; }
install_deny() {
    if command -v micromamba >/dev/null; then
        micromamba create -q -y -p "$PWD/.tools/deny" -c conda-forge cargo-deny=0.19.0
    else
        cargo install --locked --root .tools/deny cargo-deny@0.19.0
    fi
}

has_mailpit() { [ -x .tools/mailpit/bin/mailpit ]; }
install_mailpit() {
    command -v micromamba >/dev/null || give_up micromamba 'install it, for mailpit from conda-forge'
    micromamba create -q -y -p "$PWD/.tools/mailpit" -c conda-forge mailpit=1.30.1
}

has_actionlint() { [ -x .tools/actionlint/bin/actionlint ]; }
install_actionlint() {
    command -v micromamba >/dev/null || give_up micromamba 'install it, for actionlint from conda-forge'
    micromamba create -q -y -p "$PWD/.tools/actionlint" -c conda-forge actionlint=1.7.12
}

has_pebble() { [ -x .tools/pebble/usr/bin/pebble ]; }
# Debian 12's has neither renewal information nor profiles. The machine's own lists stay as they are.
install_pebble() {
    local apt options keyring=/usr/share/keyrings/debian-archive-keyring.gpg
    apt=$(mktemp -d)
    mkdir -p "$apt/lists/partial" "$apt/cache" "$apt/empty" .tools
    touch "$apt/status"
    echo "deb [signed-by=$keyring] http://deb.debian.org/debian sid main" >"$apt/sid.list"
    options=(-qq -o "Dir::Etc::sourcelist=$apt/sid.list" -o "Dir::Etc::sourceparts=$apt/empty")
    options+=(-o "Dir::State::lists=$apt/lists" -o "Dir::State::status=$apt/status")
    options+=(-o "Dir::Cache=$apt/cache" -o "APT::Sandbox::User=$(id -un)" -o Acquire::Languages=none)
    (cd "$apt" && apt-get "${options[@]}" update && apt-get "${options[@]}" download pebble/sid)
    dpkg-deb --extract "$apt"/pebble_*.deb .tools/pebble
    rm -rf "$apt"
}

rust_targets=("$(uname -m)-unknown-linux-musl" aarch64-unknown-linux-gnu x86_64-pc-windows-msvc aarch64-apple-darwin)
has_targets() {
    local target
    for target in "${rust_targets[@]}"; do
        [ -d "$(rustc --print target-libdir --target "$target")" ] || return 1
    done
}
install_targets() { rustup target add "${rust_targets[@]}"; }

has_traefik() { [ -x .tools/traefik/bin/traefik ]; }
install_traefik() {
    command -v micromamba >/dev/null || give_up micromamba 'install it, for traefik from conda-forge'
    micromamba create -q -y -p "$PWD/.tools/traefik" -c conda-forge traefik=3.7.1
}

# unpack TOOL PACKAGE...: extracts Debian's packages into .tools/TOOL, without installing them.
unpack() (
    mkdir -p ".tools/$1"
    cd ".tools/$1"
    apt-get download -qq "${@:2}"
    for package in ./*.deb; do dpkg-deb -x "$package" .; done
    touch made
)

# Only unpacked: installing the plug-in would have NetworkManager manage this machine's network.
has_importer() { [ -e .tools/importer/made ]; }
install_importer() { unpack importer libnm0 network-manager-openvpn; }

# Only unpacked: installing the packages would start a web server and two timers.
has_lemonldap() { [ -e .tools/lemonldap/made ]; }
install_lemonldap() { unpack lemonldap liblemonldap-ng-{common,handler,portal}-perl; }

# Only unpacked: installing the package would start banning this machine's SSH clients.
has_fail2ban() { [ -e .tools/fail2ban/made ]; }
install_fail2ban() { unpack fail2ban fail2ban; }

has_zig() { cmp -s ../../packaging/requirements.txt .tools/zig/installed-from; }
install_zig() {
    python3 -m venv --clear .tools/zig
    .tools/zig/bin/pip install -q -r ../../packaging/requirements.txt
    cp ../../packaging/requirements.txt .tools/zig/installed-from
}

has_about() { [ -x .tools/about/bin/cargo-about ]; }
install_about() { cargo install --locked --features cli --root .tools/about cargo-about@0.9.3; }

has_cyclonedx() { [ -x .tools/cyclonedx/bin/cargo-cyclonedx ]; }
install_cyclonedx() { cargo install --locked --root .tools/cyclonedx cargo-cyclonedx@0.5.9; }

has_kubernetes() { [ -x .tools/kubernetes/bin/kube-apiserver ]; }
install_kubernetes() {
    command -v micromamba >/dev/null || give_up micromamba 'install it, for Kubernetes from conda-forge'
    micromamba create -q -y -p "$PWD/.tools/kubernetes" -c conda-forge \
        kubernetes-server=1.34.3 kubernetes-client=1.34.3 kubernetes-helm=4.2.0 etcd=3.4.16
}

has_podman() { [ -e .tools/podman/made ]; }
install_podman() { harness/podman.sh make "$PWD/.tools/podman"; }

has_systems() { [ -e .clients/made ] && [ -e .machine/made ]; }
install_systems() {
    harness/clients.sh make
    harness/machine.sh make
}

# give_up MISSING HINT
give_up() {
    printf 'error: missing: %s\nhint: %s\n' "$1" "$2" >&2
    exit 1
}

# provide TOOL DESCRIPTION
provide() {
    ! "has_$1" || return 0
    local tier=test group
    for group in guided release bench; do
        if wants "$group"; then tier=$group; fi
    done
    ! "$is_check" || give_up "$2" "make $tier-deps"
    echo "installing: $2" >&2
    "install_$1"
    "has_$1" || give_up "$2" 'see the output above'
}

provide packages "$(missing_packages | paste -sd ' ')"
if wants python lint e2e system bench; then provide venv 'the packages of tests/e2e/requirements.txt'; fi
if wants e2e system; then provide playwright 'the packages of tests/e2e/browser/package-lock.json'; fi
if wants e2e; then provide mailpit mailpit; fi
if wants e2e system; then provide pebble 'Pebble, an ACME directory'; fi
if wants system; then
    provide lemonldap 'LemonLDAP::NG, an OpenID provider'
    provide fail2ban fail2ban
fi
if wants lint; then
    provide deny cargo-deny
    provide actionlint actionlint
fi
if wants e2e; then
    provide traefik traefik
    provide importer "NetworkManager's importer of profiles"
fi
if wants release; then
    provide zig 'the packages of packaging/requirements.txt'
    provide about cargo-about
    provide cyclonedx cargo-cyclonedx
    provide kubernetes "Kubernetes' API server, etcd, kubectl and helm"
    if [ "$(id -u)" = 0 ]; then provide podman 'a Debian system with podman'; fi
    provide targets "Rust's standard libraries for musl, ARM, Windows and macOS"
fi
if wants system && [ "$(id -u)" = 0 ]; then
    provide systems 'two Debian systems for the tests of clients and packages'
elif wants system; then
    ! "$is_check" || give_up 'the rights of root' 'run this as root'
    echo 'note: for make test-system, run make test-deps as root, too' >&2
fi
