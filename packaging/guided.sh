#!/usr/bin/env bash
# Builds jeton and jeton-mint with profile-guided optimization, into DIRECTORY: it builds a binary that
# counts its branches, uses that as training.py describes, and builds again with the counts.
#
#   guided.sh DIRECTORY                  for this machine
#   guided.sh DIRECTORY portable CPU     as cross.sh builds, for glibc 2.28
#   guided.sh DIRECTORY static TARGET    as static.sh builds
#
# TRAINING_USERS shortens the training for a trial.
# A profile names functions by symbols that depend on the target, so each kind of binary has its own.
set -euo pipefail
cd "$(dirname "$0")/.."
kind=${2:-native}

# give_up ERROR HINT
give_up() {
    printf 'error: %s\nhint: %s\n' "$1" "$2" >&2
    exit 1
}

case $kind in
native) target=$(rustc --print host-tuple) ;;
portable) target=$3-unknown-linux-gnu ;;
static) target=$3 ;;
*) give_up "there is no build of the kind $kind" 'see the top of packaging/guided.sh' ;;
esac
[[ $target == "$(uname -m)"-* ]] ||
    give_up "the training cannot run a binary for $target on this machine" 'use PROFILE=dist'
# Only the version from Rust's own LLVM can read the counts.
profdata=${LLVM_PROFDATA:-$(rustc --print target-libdir)/../bin/llvm-profdata}
command -v "$profdata" >/dev/null || give_up 'llvm-profdata is missing' 'rustup component add llvm-tools'

result=$(realpath --canonicalize-missing "$1")
trained=$result/training
# In a directory of its own, the counting binary cannot be taken for a finished one.
export CARGO_TARGET_DIR=$result/build
built=$CARGO_TARGET_DIR/$target/dist

# build FLAG
build() (
    export RUSTFLAGS="${RUSTFLAGS:-} $1" LLVM_PROFILE_FILE=/dev/null
    case $kind in
    native) "${CARGO:-cargo}" build --profile dist --locked --bin jeton --bin jeton-mint --target "$target" ;;
    portable) packaging/cross.sh build "$(uname -m)" dist ;;
    static) packaging/static.sh "$target" "$CARGO_TARGET_DIR" ;;
    esac
)

rm -f "$result"/{jeton,jeton-mint}
build -Cprofile-generate
# No two trainings count the same, so a needless one would compile everything again.
inputs="$(cat "$built/jeton" packaging/training.py | sha256sum) ${TRAINING_USERS:-}"
if [ ! -e "$trained/inputs" ] || [ "$(cat "$trained/inputs")" != "$inputs" ]; then
    rm -rf "$trained"
    install -D -t "$trained" "$built"/{jeton,jeton-mint}
    JETON=$trained/jeton PATH=$PATH:/usr/sbin PYTHONPATH=tests/e2e/harness:xtask:benches \
        python3 -B packaging/training.py "$trained/counts" ${TRAINING_USERS:+--users "$TRAINING_USERS"}
    "$profdata" merge --output "$trained/jeton.profdata" "$trained/counts"
    echo "$inputs" >"$trained/inputs"
fi
build "-Cprofile-use=$trained/jeton.profdata"
install -t "$result" "$built"/{jeton,jeton-mint}
echo "built $result/jeton"
