#!/bin/sh
# A RUSTC_WRAPPER for `smoke.sh --quick`. It has jeton and the fuzz targets tell libFuzzer which
# branches they take. The dependencies stay as they are, and so build and run faster.
case ${CARGO_PKG_NAME:-}/${CARGO_CRATE_NAME:-} in
*/build_script_*) ;;
jeton-*/*)
    set -- "$@" --cfg fuzzing -C passes=sancov-module \
        -C llvm-args=-sanitizer-coverage-level=4 \
        -C llvm-args=-sanitizer-coverage-inline-8bit-counters \
        -C llvm-args=-sanitizer-coverage-pc-table \
        -C llvm-args=-sanitizer-coverage-trace-compares
    ;;
esac
exec "$@"
