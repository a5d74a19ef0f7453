#!/usr/bin/env bash
# Creates the directory tree that the packages install: packaging/tree.sh PROGRAM ROOT
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
program=$(realpath "$1") root=$2
share=$root/usr/share

install -D -m 755 "$program" "$root/usr/bin/jeton"
ln -s jeton "$root/usr/bin/sacli"

install -d "$share/man/man1" "$share/man/man5" "$root/etc/jeton"
"$program" man --dir "$share/man/man1"
mv "$share/man/man1/jeton.toml.5" "$share/man/man5/"
echo '.so man1/jeton-sacli.1' > "$share/man/man1/sacli.1"
gzip --no-name --best "$share"/man/man?/*

install -d "$share/bash-completion/completions" "$share/zsh/site-functions" \
    "$share/fish/vendor_completions.d"
"$program" completions bash > "$share/bash-completion/completions/jeton"
"$program" completions zsh > "$share/zsh/site-functions/_jeton"
"$program" completions fish > "$share/fish/vendor_completions.d/jeton.fish"

"$program" config example | install -D -m 644 /dev/stdin "$share/doc/jeton/jeton.toml"
install -m 644 "$here"/../{README.md,CHANGELOG.md,CONTACTS,SECURITY.md,LICENSE-MIT,LICENSE-APACHE} \
    "$share/doc/jeton/"
# The program contains this list, whose license asks for its notice.
sed -n 's/^# \{0,1\}//p' "$here/../crates/jeton-service/src/listeners/public/bots.txt" |
    install -m 644 /dev/stdin "$share/doc/jeton/LICENSE-crawler-user-agents"
install -m 644 "$here"/../{ARCHITECTURE.md,CONTRIBUTING.md} "$share/doc/jeton/"
cp -r "$here/../docs" "$share/doc/jeton/"

install -D -m 644 -t "$root/usr/lib/systemd/system" "$here"/system/jeton*.{service,socket,timer}
install -D -m 644 "$here/system/apparmor" "$share/jeton/apparmor/openvpn"
install -D -m 644 "$here/system/sysusers.conf" "$root/usr/lib/sysusers.d/jeton.conf"
install -D -m 644 "$here/system/tmpfiles.conf" "$root/usr/lib/tmpfiles.d/jeton.conf"
install -D -m 644 "$here/system/logrotate" "$root/etc/logrotate.d/jeton"
