#!/usr/bin/env bash
# Compares the time to mint a link with the time to sign a small file. No key is encrypted.
#
#   minter.sh JETON_MINT
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp "$1" "$work/jeton-mint"
cd "$work"

./jeton-mint keygen key.pem >/dev/null 2>&1
minisign -G -W -s minisign.key -p minisign.pub >/dev/null
head -c 64 /dev/urandom >message
wc --bytes jeton-mint
hyperfine --shell none --warmup 50 --runs 1000 \
    './jeton-mint --key key.pem --public-url https://vpn.example.com --user alice' \
    'minisign -S -s minisign.key -m message' \
    'openssl pkeyutl -sign -rawin -inkey key.pem -in message'
