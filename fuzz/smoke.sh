#!/bin/sh
# Fuzzes every target, or the named ones, for 20 seconds each by default. Runs on the
# stable toolchain, without sanitizers, because jeton has no `unsafe` code.
#
#     fuzz/smoke.sh [SECONDS [TARGET...]]            optimized; needs cargo-fuzz
#     fuzz/smoke.sh --quick [SECONDS [TARGET...]]    one unoptimized build for all; needs only g++
#     fuzz/smoke.sh --build                          only builds that one
#
# With FUZZ_SERVICE=no, the last two leave out the targets that need the feature `server`, whose
# build takes several times as long.
#
# A crash is kept in fuzz/artifacts/TARGET. Copy it to fuzz/seeds/TARGET and name it
# for what it found; tests/fuzz_seeds.rs then replays it in every test run.
set -eu
mode=optimized
case ${1:-} in --quick | --build) mode=${1#--} && shift ;; esac
seconds=${1:-20}
[ $# -eq 0 ] || shift
cd "$(dirname "$0")/.."

# Prints the feature that a target needs, if any.
feature_of() {
    sed -n "/^name = \"$1\"/,/^$/s/^required-features = \[\"\(.*\)\"\]/\1/p" fuzz/Cargo.toml
}
built=server
[ "$mode" = optimized ] || [ "${FUZZ_SERVICE:-}" != no ] || built=''

# Each mode defines: fuzz TARGET CORPUS SEEDS OPTION...
if [ "$mode" = optimized ]; then
    cargo fuzz --version >/dev/null 2>&1 || {
        printf 'error: cargo-fuzz is missing\nhint: cargo install --locked cargo-fuzz\n' >&2
        exit 1
    }
    fuzz() {
        features=$(feature_of "$1")
        name=$1 corpus=$2 seeds=$3
        shift 3
        cargo fuzz run -s none --features="$features" "$name" "$corpus" "$seeds" -- "$@"
    }
else
    RUSTC_WRAPPER=$PWD/fuzz/instrument.sh CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_DEBUG=false \
        cargo build --locked --manifest-path fuzz/Cargo.toml --target-dir fuzz/target --features="$built" \
        --config profile.dev.package.sha2.opt-level=2 \
        --config profile.dev.package.curve25519-dalek.opt-level=2
    [ "$mode" = quick ] || exit 0
    fuzz() {
        name=$1
        shift
        mkdir -p "fuzz/artifacts/$name"
        "fuzz/target/debug/$name" -artifact_prefix="fuzz/artifacts/$name/" "$@"
    }
fi

[ $# -gt 0 ] || set -- fuzz/fuzz_targets/*.rs
for target; do
    target=$(basename "$target" .rs)
    if [ -z "$built" ] && [ -n "$(feature_of "$target")" ]; then
        echo "$target: left out, because FUZZ_SERVICE is no"
        continue
    fi
    mkdir -p "fuzz/corpus/$target"
    log="fuzz/corpus/$target.log"
    # A run of the ledger takes time in proportion to the length of its input.
    case $target in
        ledger_links) len_max=128 ;;
        ledger_replay) len_max=1024 ;;
        *) len_max=4096 ;;
    esac
    # Only a fuzzer that sees the branches of the code reports their number.
    if fuzz "$target" "fuzz/corpus/$target" "fuzz/seeds/$target" \
        -max_total_time="$seconds" -max_len="$len_max" >"$log" 2>&1 &&
        branches=$(grep -E '^#[0-9]+\s+DONE' "$log" | grep -oE 'cov: [1-9][0-9]*')
    then
        echo "$target: $(grep '^Done ' "$log"), $branches"
    else
        tail -n 60 "$log" >&2
        echo "$target: failed; the whole log is in $log" >&2
        exit 1
    fi
done
