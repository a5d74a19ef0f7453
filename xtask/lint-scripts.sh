#!/usr/bin/env bash
# Runs ruff on the Python files, mypy on those that are not tests, shellcheck on the shell scripts,
# and actionlint on the workflows. The programs in tests/compat count as tools. The files of exempt.txt are left out.
set -euo pipefail
cd "$(dirname "$0")/.."
tools=tests/e2e/.venv/bin
status=0 python=() typed=() shell=()

declare -A exempt
while read -r file; do
    exempt[$file]=1
    [ -f "$file" ] || {
        printf 'error: there is no %s\nhint: change or remove its line in xtask/exempt.txt\n' "$file" >&2
        status=1
    }
done < <(grep '^[^#]' xtask/exempt.txt)

files=$(git -c core.quotePath=false ls-files --cached --others --exclude-standard)
while read -r file; do
    [[ -f $file && ! ${exempt[$file]:-} ]] || continue
    first=
    read -r -n 100 first < "$file" || true
    if [[ $file == *.py || $first == '#!'*python* ]]; then
        python+=("$file")
        [[ $file == tests/* && $file != tests/compat/* ]] || typed+=("$file")
    elif [[ $file == *.sh || $first =~ ^#!.*[/\ ](ba)?sh( |$) ]]; then
        shell+=("$file")
    fi
done <<< "$files"

echo "ruff: ${#python[@]} files, mypy: ${#typed[@]}, shellcheck: ${#shell[@]}"
"$tools/ruff" check --no-cache "${python[@]}" || status=1
# The exempt modules have no types, and may be imported.
MYPYPATH=xtask:tests/e2e/harness "$tools/mypy" --strict --follow-imports=silent --allow-untyped-calls \
    --scripts-are-modules --cache-dir target/mypy "${typed[@]}" || status=1
"$tools/shellcheck" "${shell[@]}" || status=1
tests/e2e/.tools/actionlint/bin/actionlint -shellcheck "$tools/shellcheck" .github/workflows/* || status=1
exit "$status"
