#!/usr/bin/env bash
# Creates the directory tree that the packages install: packaging/tree.sh PROGRAM ROOT
# PROGRAM is the binary jeton, and jeton-mint is taken from the same directory.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
program=$(realpath "$1") root=$2
share=$root/usr/share
umask 022
jeton() { "$here/cross.sh" run "$program" "$@"; }

install -D -m 755 "$program" "$root/usr/bin/jeton"
ln -s jeton "$root/usr/bin/sacli"
minter=$(dirname "$program")/jeton-mint
if [ -e "$minter" ]; then
    install -m 755 "$minter" "$root/usr/bin/"
else
    echo "warning: $minter does not exist, so the package will not contain it" >&2
fi

install -d "$share/man/man1" "$share/man/man5" "$root/etc/jeton"
jeton man --dir "$share/man/man1"
mv "$share/man/man1/jeton.toml.5" "$share/man/man5/"
echo '.so man1/jeton-sacli.1' > "$share/man/man1/sacli.1"
gzip --no-name --best "$share"/man/man?/*

install -d "$share/bash-completion/completions" "$share/zsh/site-functions" \
    "$share/fish/vendor_completions.d"
jeton completions bash > "$share/bash-completion/completions/jeton"
jeton completions zsh > "$share/zsh/site-functions/_jeton"
jeton completions fish > "$share/fish/vendor_completions.d/jeton.fish"

jeton config example | install -D -m 644 /dev/stdin "$share/doc/jeton/jeton.toml"
install -m 644 "$here"/../{README.md,CHANGELOG.md,SECURITY.md,LICENSE-MIT,LICENSE-APACHE} \
    "$here/THIRD-PARTY-LICENSES.txt" "$share/doc/jeton/"
for role in maintainer security; do
    echo "$role: $("$here/contact.sh" "$role")"
done > "$share/doc/jeton/CONTACTS"
install -m 644 "$here"/../{ARCHITECTURE.md,CONTRIBUTING.md} "$share/doc/jeton/"
cp -r --dereference --no-preserve=mode "$here"/../{contributing,docs} "$share/doc/jeton/"

install -D -m 644 -t "$root/usr/lib/systemd/system" "$here"/system/jeton*.{service,socket,timer}
install -D -m 644 "$here/system/apparmor" "$share/jeton/apparmor/openvpn"
install -D -m 644 "$here/system/sysusers.conf" "$root/usr/lib/sysusers.d/jeton.conf"
install -D -m 644 "$here/system/tmpfiles.conf" "$root/usr/lib/tmpfiles.d/jeton.conf"
install -D -m 644 "$here/system/logrotate" "$root/etc/logrotate.d/jeton"
