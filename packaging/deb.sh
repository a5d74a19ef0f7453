#!/usr/bin/env bash
# Builds the Debian package from a program: packaging/deb.sh PROGRAM DIRECTORY
# With --check instead, it only checks for its tools.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
for tool in dpkg-deb:dpkg readelf:binutils; do
    command -v "${tool%:*}" >/dev/null || {
        printf 'error: %s is missing\nhint: sudo apt-get install %s, or the same with dnf\n' "${tool%:*}" "${tool#*:}" >&2
        exit 1
    }
done
[ "$1" != --check ] || exit 0
program=$(realpath "$1") to=$2
version=$("$here/cross.sh" run "$program" --version | cut -d' ' -f2)
case $("$here/cross.sh" cpu "$program") in
aarch64) architecture=arm64 ;;
x86_64) architecture=amd64 ;;
*) architecture=$(dpkg --print-architecture) ;;
esac
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
chmod 755 "$root"
umask 022

"$here/tree.sh" "$program" "$root"
# Debian's zsh looks there.
mv "$root/usr/share/zsh/site-functions" "$root/usr/share/zsh/vendor-completions"

maintainer=$("$here/contact.sh" maintainer)
if [ -z "$maintainer" ]; then
    maintainer='nobody <nobody@invalid>'
    install -D -m 644 "$here/deb/no-maintainer.lintian" "$root/usr/share/lintian/overrides/jeton"
fi
doc=$root/usr/share/doc/jeton
# Debian wants a reference to its own copy of the Apache license.
rm "$doc/LICENSE-APACHE"
cat "$here/deb/copyright" "$doc/LICENSE-MIT" > "$doc/copyright"
built=${SOURCE_DATE_EPOCH:-$(git --git-dir="$here/../.git" log -1 --format=%ct 2>/dev/null || date +%s)}
printf 'jeton (%s) unstable; urgency=medium\n\n  * See CHANGELOG.md in this directory.\n\n -- %s  %s\n' \
    "$version" "$maintainer" "$(date --utc --rfc-email --date "@$built")" |
    gzip --no-name --best > "$doc/changelog.gz"

install -d "$root/DEBIAN"
install -m 755 "$here"/deb/{postinst,prerm,postrm} "$root/DEBIAN/"
echo /etc/logrotate.d/jeton > "$root/DEBIAN/conffiles"
size=$(du --summarize --block-size=1K --exclude=DEBIAN "$root" | cut -f1)
needs=$(LC_ALL=C readelf --dynamic --version-info "$program")
# The newest version of the C library whose symbols the program names.
glibc=$(sed -n 's/.* Name: GLIBC_\([0-9.]*\) .*/\1/p' <<< "$needs" | sort -V | tail -n 1)
libraries=${glibc:+"libc6 (>= $glibc), "}
[[ $needs != *libgcc_s.so* ]] || libraries+='libgcc-s1, '
sed -e "s/VERSION/$version/" -e "s/ARCHITECTURE/$architecture/" -e "s/SIZE/$size/" \
    -e "s/LIBRARIES, /$libraries/" "$here/deb/control" > "$root/DEBIAN/control"
echo "Maintainer: $maintainer" >> "$root/DEBIAN/control"
mkdir -p "$to"
# The dpkg of Debian 11 cannot unpack zstd.
dpkg-deb --root-owner-group "-Z${DPKG_DEB_COMPRESSOR_TYPE:-xz}" --build "$root" "$to/jeton_${version}_$architecture.deb"
