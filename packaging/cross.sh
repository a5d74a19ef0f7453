#!/usr/bin/env bash
# Builds and runs jeton for other systems. CPU is x86_64 or aarch64.
#
#   cross.sh check CPU              lists the tools that a package for CPU needs and that are missing
#   cross.sh build CPU PROFILE      builds a binary that needs only glibc 2.28
#   cross.sh cpu BINARY             prints the CPU of a binary; nothing if it is neither of the two
#   cross.sh run BINARY ARGUMENT... runs a binary, under emulation if it is for the other CPU
set -euo pipefail
# The version in Debian 10 and RHEL 8.
glibc=2.28
status=0

# missing WHAT HINT
missing() {
    printf 'error: %s is missing\nhint: %s\n' "$1" "$2" >&2
    status=1
}

# Prints the emulator for a CPU, if one is installed.
emulator() { command -v "qemu-$1-static" || command -v "qemu-$1"; }

# Prints the directory with the C library of a CPU.
libraries() { echo "${QEMU_LD_PREFIX:-/usr/$1-linux-gnu}"; }

# The manual pages and completions of a package are output of its binary.
check_emulator() {
    local debian=arm64
    [ "$1" != "$(uname -m)" ] || return 0
    [ "$1" = aarch64 ] || debian=amd64
    emulator "$1" >/dev/null || missing "qemu-$1" 'sudo apt-get install qemu-user'
    [ -d "$(libraries "$1")/lib" ] || missing "the C library for $1" \
        "sudo apt-get install libc6-$debian-cross, or set QEMU_LD_PREFIX to a root file system for $1"
}

check_compiler() {
    local target=$1-unknown-linux-gnu zigbuild python
    if ! command -v rustc >/dev/null; then
        missing Rust 'install it with rustup: https://rustup.rs'
    elif [ ! -d "$(rustc --print target-libdir --target "$target")" ]; then
        missing "Rust's standard library for $target" "rustup target add $target"
    fi

    if ! zigbuild=$(command -v cargo-zigbuild); then
        missing cargo-zigbuild 'pipx install cargo-zigbuild && pipx ensurepath'
        return
    fi
    # pipx installs Zig into the virtual environment of cargo-zigbuild, which is not on the PATH.
    python=$(dirname "$(realpath "$zigbuild")")/python3
    [ ! -x "$python" ] || export CARGO_ZIGBUILD_PYTHON_PATH=${CARGO_ZIGBUILD_PYTHON_PATH:-$python}
    command -v "${CARGO_ZIGBUILD_ZIG_PATH:-zig}" >/dev/null ||
        "${CARGO_ZIGBUILD_PYTHON_PATH:-python3}" -c 'import ziglang' 2>/dev/null ||
        missing Zig 'pipx install --force cargo-zigbuild'
}

cpu_of() {
    case $(LC_ALL=C readelf --file-header "$1" | sed -n 's/^ *Machine: *//p') in
    AArch64) echo aarch64 ;;
    *X86-64) echo x86_64 ;;
    esac
}

case ${1:-} in
check)
    check_compiler "$2"
    check_emulator "$2"
    exit "$status"
    ;;
build)
    check_compiler "$2"
    [ "$status" = 0 ] || exit "$status"
    exec "${CARGO:-cargo}" zigbuild --locked --profile "$3" --bin jeton --bin jeton-mint \
        --target "$2-unknown-linux-gnu.$glibc"
    ;;
cpu) cpu_of "$2" ;;
run)
    shift
    cpu=$(cpu_of "$1")
    if [ -z "$cpu" ] || [ "$cpu" = "$(uname -m)" ]; then exec "$@"; fi
    check_emulator "$cpu"
    [ "$status" = 0 ] || exit "$status"
    # Otherwise the loader may take the libraries of another glibc from this machine's directories.
    exec "$(emulator "$cpu")" -L "$(libraries "$cpu")" -E "LD_LIBRARY_PATH=$(libraries "$cpu")/lib" "$@"
    ;;
*)
    echo 'usage: cross.sh check CPU | build CPU PROFILE | cpu BINARY | run BINARY ARGUMENT...' >&2
    exit 2
    ;;
esac
