# packaging/rpm.sh names the program and the directory with these files.
Name: jeton
Version: %{version}
Release: 1
Summary: Hand out OpenVPN profiles by counted, signed links
License: MIT OR Apache-2.0
%{?maintainer:Packager: %{maintainer}}
Requires: acl, ca-certificates, procps-ng, systemd
Recommends: logrotate

# The program has no debug information to split off.
%global debug_package %{nil}
%global _build_id_links none
%global __os_install_post %{nil}
%global _binary_payload w9.zstdio

%description
An administrator sends a colleague a link that imports an OpenVPN profile. It is good for a number
of uses and for some time. Each device can get its own certificate, and jeton has the VPN server
refuse the devices that you revoke.

%install
%{packaging}/tree.sh %{program} %{buildroot}

%files
# Other packages own the directories, some with other modes.
/usr/bin/*
/usr/lib/systemd/system/*
/usr/lib/*.d/jeton.conf
/usr/share/bash-completion/completions/*
/usr/share/doc/jeton
/usr/share/fish/vendor_completions.d/*
/usr/share/jeton
/usr/share/man/man?/*
/usr/share/zsh/site-functions/*
%dir /etc/jeton
%config(noreplace) /etc/logrotate.d/jeton

%post
systemd-sysusers jeton.conf
systemd-tmpfiles --create jeton.conf
# A later system upgrade may bring a profile for OpenVPN, which has to allow jeton's lines.
[ ! -f /etc/jeton/jeton.toml ] || [ ! -d /etc/apparmor.d ] || jeton setup --only-apparmor || true
[ ! -d /run/systemd/system ] || systemctl daemon-reload

%preun
# $1 is how many versions remain.
[ "$1" != 0 ] || jeton setup --undo --only-warn || true
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
    systemctl disable --now jeton-alerts.timer jeton-backup.timer jeton-renew.timer jeton-staff.timer || true
    systemctl disable --now jeton.socket jeton.service jeton-enforce.service || true
    systemctl stop 'jeton-crl@*.service' || true
    systemctl disable jeton-crl@.service || true
fi

%postun
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload
    [ "$1" = 0 ] || systemctl try-restart jeton.service jeton-enforce.service 'jeton-crl@*.service' ||
        echo "warning: jeton did not start again. 'jeton config check' or 'journalctl -u jeton' says why." >&2
fi
