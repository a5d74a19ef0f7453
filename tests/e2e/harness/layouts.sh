#!/usr/bin/env bash
# Sets up the default server of a popular install script on a machine with systemd, with the same
# paths, owners, modes and units. It uses Debian's easy-rsa, because the scripts download theirs.
#
#   layouts.sh LAYOUT install HOST ADDRESS
#   layouts.sh LAYOUT add USER          writes /root/USER.ovpn
#   layouts.sh LAYOUT revoke USER
#
# The layouts follow pivpn/pivpn aa96de7, angristan/openvpn-install 63448d5,
# Nyr/openvpn-install 2fdf0e2 and hwdsl2/openvpn-install ab52560.
set -euo pipefail
layout=$1 action=$2
dir=/etc/openvpn/server
[ "$layout" != pivpn ] || dir=/etc/openvpn
pki=$dir/easy-rsa/pki
listed_keys=/etc/pivpn/openvpn/tc-v2-metadata.txt
key_check=/opt/pivpn/openvpn/TLSCryptV2Verify.sh

easyrsa() {
    EASYRSA_PKI=$pki EASYRSA_ALGO=ec EASYRSA_CURVE=prime256v1 EASYRSA_CRL_DAYS=3650 \
        /usr/share/easy-rsa/easyrsa --batch "$@" >/dev/null 2>&1
}

# lines FILE LINE...: appends to a file.
lines() { printf '%s\n' "${@:2}" >>"$1"; }

# inline OPTION FILE
inline() { printf '<%s>\n%s\n</%s>\n' "$1" "$(sed -n '/^-----BEGIN/,/^-----END/p' "$2")" "$1"; }

template() {
    case $layout in
    pivpn) echo "$pki/Default.txt" ;;
    angristan) echo "$dir/client-template.txt" ;;
    *) echo "$dir/client-common.txt" ;;
    esac
}

install_pivpn() {
    # LimitNPROC also counts this user's tasks on other test machines, so its id is unique.
    useradd --system --uid $(($(id -u nobody) + 100000)) openvpn 2>/dev/null
    mkdir -p "$dir/ccd" "$pki/tc-v2" "${listed_keys%/*}" "${key_check%/*}"
    openvpn --genkey tls-crypt-v2-server "$pki/tc-v2/server.key"
    install -m 600 -o openvpn -g openvpn "$pki/crl.pem" "$dir"
    touch "$listed_keys"
    cat >"$key_check" <<EOF
#!/bin/bash
[ "\$metadata_type" = 0 ] && grep -q " \$(head -c 22 "\$metadata_file")\$" $listed_keys
EOF
    chmod 755 "$key_check"
    lines "$dir/server.conf" "ca $pki/ca.crt" "cert $pki/issued/server.crt" \
        "key $pki/private/server.key" "client-config-dir $dir/ccd" 'keepalive 15 120' \
        'remote-cert-tls client' 'tls-version-min 1.3' "tls-crypt-v2 $pki/tc-v2/server.key" \
        "tls-crypt-v2-verify $key_check" 'script-security 2' 'user openvpn' 'group openvpn' \
        "crl-verify $dir/crl.pem" 'status /var/log/openvpn-status.log 20' 'status-version 3' syslog
    # Debian's generator starts each *.conf in the directory.
    systemctl daemon-reload
    systemctl enable --now --quiet openvpn
}

# install_in_server_directory LINE...
install_in_server_directory() {
    cp "$pki"/{ca.crt,private/ca.key,issued/server.crt,private/server.key,crl.pem} "$dir"
    lines "$dir/server.conf" 'ca ca.crt' 'cert server.crt' 'key server.key' 'crl-verify crl.pem' \
        'ifconfig-pool-persist ipp.txt' 'keepalive 10 120' 'user nobody' 'group nogroup' "$@"
}

install_angristan() {
    openvpn --genkey tls-crypt-v2-server "$dir/tls-crypt-v2.key"
    mkdir -p "$dir/ccd" /var/log/openvpn
    install_in_server_directory 'tls-crypt-v2 tls-crypt-v2.key' 'remote-cert-tls client' \
        'client-config-dir ccd' 'status /var/log/openvpn/status.log' \
        'management /var/run/openvpn-server/server.sock unix'
    chmod 644 "$dir/crl.pem"
    sed 's/^LimitNPROC/#&/; /^\[Service\]/a RuntimeDirectory=openvpn-server' \
        /lib/systemd/system/openvpn-server@.service >/etc/systemd/system/openvpn-server@.service
    systemctl daemon-reload
    systemctl enable --now --quiet openvpn-server@server
}

# install_nyr ADDRESS [LINE...]
install_nyr() {
    openvpn --genkey secret "$dir/tc.key"
    install_in_server_directory "local $1" 'tls-crypt tc.key' explicit-exit-notify "${@:2}"
    chown nobody:nogroup "$dir/crl.pem"
    systemctl enable --now --quiet openvpn-server@server
}

install_hwdsl2() {
    lines "$(template)" 'cipher AES-128-GCM' 'ignore-unknown-option block-ipv6'
    install_nyr "$1" 'cipher AES-128-GCM' 'push "block-ipv6"'
}

# install_layout HOST ADDRESS
install_layout() {
    mkdir -p "${pki%/*}"
    easyrsa init-pki
    easyrsa build-ca nopass
    easyrsa build-server-full server nopass
    easyrsa gen-crl
    lines "$dir/server.conf" 'port 1194' 'proto udp' 'dev tun' 'dh none' 'topology subnet' \
        'server 10.8.0.0 255.255.255.0' 'push "redirect-gateway def1"' persist-key persist-tun 'verb 3'
    lines "$(template)" client 'dev tun' 'proto udp' "remote $1 1194" 'resolv-retry infinite' \
        nobind 'remote-cert-tls server' 'verb 3'
    "install_$layout" "$2"
}

# tls_key USER: prints the block with the user's TLS key.
tls_key() {
    local key=/root/$1.tls id host=2
    case $layout in
    pivpn)
        id=$(openssl rand -hex 11)
        lines "$listed_keys" "$1 $id"
        while grep -rqF "10.8.0.$host " "$dir/ccd"; do host=$((host + 1)); done
        lines "$dir/ccd/$1" "ifconfig-push 10.8.0.$host 255.255.255.0"
        openvpn --tls-crypt-v2 "$pki/tc-v2/server.key" --genkey tls-crypt-v2-client "$key" \
            "$(printf %s "$id" | base64)" >/dev/null
        inline tls-crypt-v2 "$key"
        ;;
    angristan)
        openvpn --tls-crypt-v2 "$dir/tls-crypt-v2.key" --genkey tls-crypt-v2-client "$key" >/dev/null
        inline tls-crypt-v2 "$key"
        ;;
    *) inline tls-crypt "$dir/tc.key" ;;
    esac
}

add() {
    easyrsa build-client-full "$1" nopass
    {
        cat "$(template)"
        inline ca "$pki/ca.crt"
        inline cert "$pki/issued/$1.crt"
        inline key "$pki/private/$1.key"
        tls_key "$1"
    } >"/root/$1.ovpn"
}

revoke() {
    easyrsa revoke "$1"
    easyrsa gen-crl
    if [ "$layout" = pivpn ]; then
        # This leaves the CRL readable only for root.
        cp -a "$pki/crl.pem" "$dir/crl.pem"
        rm "$dir/ccd/$1"
        sed -i "/^$1 /d" "$listed_keys"
        return
    fi
    rm "$dir/crl.pem"
    cp "$pki/crl.pem" "$dir/crl.pem"
    if [ "$layout" = angristan ]; then
        chmod 644 "$dir/crl.pem"
    else
        chown nobody:nogroup "$dir/crl.pem"
    fi
}

case $action in
install) install_layout "$3" "$4" ;;
add) add "$3" ;;
revoke) revoke "$3" ;;
esac
