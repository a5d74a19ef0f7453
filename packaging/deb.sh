#!/usr/bin/env bash
# Builds the Debian package from a program: packaging/deb.sh PROGRAM DIRECTORY
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
program=$1 to=$2
version=$("$program" --version | cut -d' ' -f2)
architecture=$(dpkg --print-architecture)
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
chmod 755 "$root"

"$here/tree.sh" "$program" "$root"
# Debian's zsh looks there.
mv "$root/usr/share/zsh/site-functions" "$root/usr/share/zsh/vendor-completions"
install -d "$root/DEBIAN"
install -m 755 "$here"/deb/{postinst,prerm,postrm} "$root/DEBIAN/"
echo /etc/logrotate.d/jeton > "$root/DEBIAN/conffiles"
size=$(du --summarize --block-size=1K --exclude=DEBIAN "$root" | cut -f1)
# The newest version of the C library whose symbols the program names.
glibc=$(objdump --private-headers "$program" | sed -n 's/.* GLIBC_\([0-9.]*\)$/\1/p' | sort -V | tail -n 1)
sed -e "s/VERSION/$version/" -e "s/ARCHITECTURE/$architecture/" -e "s/SIZE/$size/" \
    -e "s/GLIBC/${glibc:-2}/" "$here/deb/control" > "$root/DEBIAN/control"
echo "Maintainer: $("$here/contact.sh" maintainer)" >> "$root/DEBIAN/control"
mkdir -p "$to"
dpkg-deb --root-owner-group -Zzstd -z9 --build "$root" "$to/jeton_${version}_$architecture.deb"
