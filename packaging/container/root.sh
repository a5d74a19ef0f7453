#!/bin/sh
# Makes the file system of the image in the new directory ROOT, from the static program JETON.
#
#   root.sh JETON ROOT
set -eu
jeton=$1 root=$2
umask 022
mkdir -p "$root/usr/bin" "$root/etc" "$root/var/lib/jeton" "$root/var/cache/jeton"
# A download node keeps its files here.
mkdir -m 1777 "$root/tmp"
install -m 755 "$jeton" "$root/usr/bin/jeton"
ln -s jeton "$root/usr/bin/sacli"
install -D -m 644 -t "$root/usr/share/doc/jeton" "$(dirname "$0")/../THIRD-PARTY-LICENSES.txt"
# Commands that reach a node by its URL check its certificate.
install -D -m 644 /etc/ssl/certs/ca-certificates.crt "$root/etc/ssl/certs/ca-certificates.crt"
echo 'jeton:x:65532:65532::/var/lib/jeton:/usr/sbin/nologin' >"$root/etc/passwd"
echo 'jeton:x:65532:' >"$root/etc/group"
# A new volume gets the owner and mode of the directory that it covers.
chmod 700 "$root/var/lib/jeton"
chown 65532:65532 "$root/var/lib/jeton" "$root/var/cache/jeton"
