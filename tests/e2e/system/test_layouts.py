"""Servers as people run them, and as they decay, with the real server and the real client.

If a profile can be made that connects, it connects. Otherwise no use is spent, and the message names
the cause. `jeton doctor` agrees with the client. ONLY=PATTERN selects cases by name.
"""

import json
import re
import shutil
from concurrent.futures import ThreadPoolExecutor

import sites
from fixtures import Case
from processes import must, wait_until
from sites import TEMPLATE, URL, said
from tiers import long_story

ISSUE = ("--issue",)
TEMPLATE_FILE = "client-common.txt"
LAYOUTS, DECAYS, STORIES = {}, {}, {}
# How long a client that must fail waits for an answer, in seconds.
SILENCE_S = 3


def assert_matches(pattern, text):
    assert re.search(pattern, str(text)), f"nothing matches {pattern}:\n{text}"


def assert_works(site, profile, *options):
    """The client connects, and neither `config check` nor `doctor` finds a fault."""
    assert site.connects(profile, *options), "the client does not connect"
    said(site.jeton("config", "check"), 0)
    diagnosis = site.doctor()
    assert not diagnosis.has_fault, diagnosis
    return diagnosis


def assert_refused(site, cause, user="mira"):
    """A link spends no use, and `config check` and `doctor` name the cause."""
    assert_matches(cause, said(site.jeton("config", "check"), 1))
    link = site.mint(user)
    wait_until("the node to notice", lambda: site.get(link, "--head") == 503, 20)
    assert site.get(link) == 503
    listed = json.loads(site.jeton("list", "--state", "all", "--format", "json").stdout)
    assert sum(token["used"] for token in listed) <= 1, "only the earlier download spent a use"
    diagnosis = site.doctor()
    assert diagnosis.has_fault, diagnosis
    assert_matches(cause, diagnosis)


def layout(*init, options=(), handshake="ok"):
    """Adds a server whose profiles connect. The function changes the usual server before `init`. It
    may return more options for `init`."""

    def add(change, name=None):
        def story(site):
            more = change(site) or ()
            site.start_vpn()
            site.init(*init, *more)
            site.serve()
            diagnosis = assert_works(site, site.download("mira"), *options)
            assert handshake in diagnosis.results("handshake"), diagnosis

        LAYOUTS[name or change.__name__] = story

    return add


def lines(*added, without=(), template=None):
    """Returns the change that adds lines to the server. Without lines for it, there is no template."""

    def change(site):
        for option in without:
            site.edit(f"{option} ", "")
        site.add(*added)
        if template is None:
            (site.vpn / TEMPLATE_FILE).unlink()
        else:
            site.add(*template, to=TEMPLATE_FILE)

    return change


def decay(cause, init=ISSUE, before=lambda _: None):
    """Adds a change after which no profile connects. It is made while the node runs."""

    def add(change, name=None):
        def story(site):
            before(site)
            site.init(*init)
            site.serve()
            earlier = site.download("mira")
            change(site)
            site.start_vpn()
            with ThreadPoolExecutor(1) as pool:
                connects = pool.submit(site.connects, earlier, wait_s=SILENCE_S)
                diagnosis = pool.submit(site.doctor, earlier)
                assert_refused(site, cause)
            assert not connects.result(), "the client connects"
            assert diagnosis.result().has_fault, diagnosis.result()

        DECAYS[name or change.__name__] = story

    return add


def story(function):
    STORIES[function.__name__] = function


def running(site, *init):
    site.start_vpn()
    text = site.init(*init)
    site.serve()
    return text


def new_server_certificate(site, *options, days_ago=0):
    site.easy_rsa(*options, "build-server-full", "portal", "nopass", days_ago=days_ago)
    site.copy("issued/portal.crt", "private/portal.key")
    site.edit("cert ", "cert portal.crt")
    site.edit("key ", "key portal.key")


def new_pki(site, *options):
    shutil.rmtree(site.pki)
    site.easy_rsa("init-pki")
    site.easy_rsa(*options, "build-ca", "nopass")
    new_server_certificate(site)
    site.easy_rsa("gen-crl")
    site.copy("ca.crt", "crl.pem")


def script(site, option, body, *words):
    site.write("check.sh", f"#!/bin/sh\n{body}\n", 0o755)
    site.add("script-security 2", " ".join([option, "check.sh", *words]))


def inline(site, option, file):
    site.edit(f"{option} ", f"<{option}>\n{(site.vpn / file).read_text()}</{option}>")
    (site.vpn / file).unlink()


def as_service(site):
    """Prepares the node to run as another user, and returns the command that starts it so."""
    site.program = site.public_program()
    site.edit("audit = ", "", of=site.config)
    must(["chown", "-R", "daemon:", site.config.parent / "ledger"])
    site.run("chown", "daemon:", "/var/cache/jeton")
    said(site.jeton("config", "grant"), 0)
    return "setpriv", "--reuid", "daemon", "--regid", "daemon", "--clear-groups"


def with_directory(site, profile):
    """Sets up a node that delivers `profile` as mira.ovpn."""
    said(site.run(site.program, "init", "--dir", site.config.parent, "--public-url", URL), 0)
    root = site.write(site.dir / "files" / "mira.ovpn", profile, 0o600).parent
    site.add("[profiles]", 'source = "directory"', f'root = "{root}"', to=site.config)


# Servers whose profiles connect.

for name, change in {
    "later_port": lines("port 21195"),
    "lport": lines("lport 21195", without=["port"]),
    "named_device": lines("dev office1", "dev-type tun", "lport 21194", without=["dev", "port"]),
    "tls_auth_direction_1": lines("tls-auth tc.key 1", "auth SHA512", without=["tls-crypt"]),
    "tcp_on_ipv6": lines("proto tcp6-server"),
    "tap_with_old_cipher": lines("dev tap", "data-ciphers AES-256-CBC", "auth SHA256"),
    "pushed_compression": lines("compress lz4-v2", 'push "compress lz4-v2"', template=()),
    "fragments": lines("fragment 1300"),
    "chroot": lines("chroot .", "tmp-dir /"),
}.items():
    layout(*ISSUE)(change, name)


@layout(*ISSUE)
def key_in_an_included_file(site):
    site.edit("tls-crypt ", "config more.inc")
    site.write("more.inc", "tls-crypt tc.key\n")


@layout(*ISSUE)
def only_p384(site):
    new_server_certificate(site, "--curve=secp384r1")
    lines("tls-groups secp384r1", "tls-version-max 1.2")(site)


@layout(*ISSUE)
def everything_inline(site):
    files = {"ca": "ca.crt", "cert": "gateway.crt", "key": "gateway.key", "tls-crypt": "tc.key"}
    for option, file in files.items():
        inline(site, option, file)


@layout(*ISSUE)
def pki_in_a_home(site):
    home = site.dir / "home" / "admin" / "easy-rsa"
    home.parent.mkdir(parents=True)
    site.pki.parent.rename(home)
    (site.vpn / TEMPLATE_FILE).unlink()
    assert_matches("--pki", said(site.try_init(*ISSUE), 1))
    return "--pki", home / "pki"


@layout(*ISSUE)
def port_share(site):
    for file in "server.conf", TEMPLATE_FILE:
        site.edit("proto ", "proto tcp", of=file)
    site.edit("port ", "port 21443\nport-share 127.0.0.1 21444")
    site.edit("remote ", "remote 127.0.0.1 21443", of=TEMPLATE_FILE)


@layout(*ISSUE, options=["--auth-user-pass", "login"])
def login_must_match_certificate(site):
    script(site, "auth-user-pass-verify", '[ "$(head -1 "$1")" = "$common_name" ]', "via-file")
    site.write(site.dir / "login", "mira\nword\n")


@layout(*ISSUE, handshake="not_tested")
def script_admits_listed_names(site):
    script(site, "tls-verify", '[ "$1" != 0 ] || [ "$2" = CN=mira ]')


@layout(*ISSUE)
def ccd_exclusive(site):
    site.write("ccd/mira", "")
    site.add("client-config-dir ccd", "ccd-exclusive")


@layout()
def existing_users(_):
    pass


@layout()
def existing_users_with_the_gate(site):
    site.use_tls_crypt_v2()


@layout(*ISSUE)
def first_remote_is_down(site):
    site.edit("remote ", "remote 127.0.0.1 21199 tcp\nremote 127.0.0.1 21194", of=TEMPLATE_FILE)


# Changes after which no profile connects.

for name, (cause, added) in {
    "moved_to_tcp": ("protocol-differs", ["port 21195", "proto tcp"]),
    "moved_to_tap": ("device-differs", ["dev tap"]),
    "other_ciphers": ("cipher-differs", ["data-ciphers AES-256-CBC"]),
    "fragments": ("framing-differs", ["fragment 1300"]),
}.items():
    decay(cause)(lines(*added, template=()), name)


@decay("groups-differ", init=())
def groups_exclude_existing_keys(site):
    new_server_certificate(site, "--curve=secp384r1")
    site.add("tls-groups secp384r1", "tls-version-max 1.2")


@decay("control-key-differs")
def new_tls_key(site):
    must(["openvpn", "--genkey", "secret", site.vpn / "new.key"])
    site.edit("tls-crypt ", "tls-crypt new.key")


@decay("crl-expired")
def expired_crl(site):
    site.expire_crl()


@decay("authority-revoked")
def revoked_authority(site):
    shutil.copy(site.config.parent / "ca" / "ca.crt", site.pki / "issued" / "jeton.crt")
    site.easy_rsa("revoke", "jeton")
    site.easy_rsa("gen-crl")
    site.copy("crl.pem")


@decay("certificate-expired")
def expired_server_certificate(site):
    new_server_certificate(site, days_ago=900)


@decay("server-name-differs", before=lines(template=["verify-x509-name gateway name"]))
def renamed_server(site):
    new_server_certificate(site)


@decay("not-trusted")
def replaced_pki(site):
    new_pki(site)


@decay("password-required")
def passwords_were_added(site):
    script(site, "auth-user-pass-verify", "true", "via-file")


# Others.


@story
def files_of_users_apply(site):
    site.add("client-config-dir ccd")
    site.write("ccd/mira", "ifconfig-push 10.77.0.50 255.255.255.0\n")
    site.write("ccd/noor", "ifconfig-push 10.77.0.2 255.255.255.0\n")
    running(site, *ISSUE)
    noor, profile = site.dial(site.by_hand("noor")), site.download("mira")
    assert site.dial(profile).address == "10.77.0.50"
    assert noor.passes_ping()
    site.write("ccd/mira", "disable\n")
    assert not site.connects(profile)
    diagnosis = site.doctor(profile)
    assert diagnosis.has_fault and "disable" in str(diagnosis), diagnosis


@story
def only_ipv6(site):
    running(site, *ISSUE)
    profile = site.download("mira")
    site.add("proto udp6", "bind ipv6only")
    site.start_vpn()
    assert not site.connects(profile, wait_s=SILENCE_S)
    assert site.doctor(profile).results("remote") == ["fault"]


@story
def named_after_its_vpn_host(site):
    """Without `local`, a UDP server answers packets for 127.0.1.1 from 127.0.0.1, which clients ignore."""
    hosts = site.write("hosts", "127.0.0.1 localhost\n127.0.1.1 vpn.example.org vpn\n")
    assert site.run("mount", "--bind", hosts, "/etc/hosts").returncode == 0
    site.edit("remote ", "remote vpn.example.org 21194", of=TEMPLATE_FILE)
    running(site, *ISSUE)
    diagnosis = site.doctor()
    assert not diagnosis.has_fault, diagnosis
    assert [diagnosis.results(name) for name in ("handshake", "remote")] == [["ok"], ["not_tested"]]
    assert "UDP 21194 (not checked from here)" in said(site.jeton("status"))


@story
def remote_beside_a_connection(site):
    running(site, *ISSUE)
    site.add("<connection>", "remote 127.0.0.1 21195", "</connection>", to=TEMPLATE_FILE)
    assert not site.connects(site.download("mira"), wait_s=SILENCE_S)
    (line,) = re.findall("(?s)port-differs.*?write `(.*?)`", said(site.jeton("config", "check")))
    site.edit("</connection>", f"{line}\n</connection>", of=TEMPLATE_FILE)
    assert site.connects(site.download("mira"))


@story
def revoked_in_a_pki_of_a_git_checkout(site):
    pki = site.pki.parent / "easyrsa3" / "pki"
    pki.parent.mkdir()
    site.pki.rename(pki)
    site.init(*ISSUE)
    site.serve()
    site.download("mira")
    sites.easy_rsa(pki, "revoke", "mira")
    finding = "revoked-user-has-downloads"
    wait_until(finding, lambda: finding in said(site.jeton("config", "check")))


@story
def second_instance(site):
    site.write("second.conf", sites.SERVER.replace("10.77", "10.78"))
    site.add("port 21195", "proto tcp", to="second.conf")
    site.start_vpn("second")
    site.init("--openvpn", site.vpn / "second.conf", *ISSUE)
    site.serve()
    assert_works(site, site.download("mira"))


@story
def pivpn(site):
    site.add("local 127.0.0.7", "remote-cert-tls client", "cipher AES-256-CBC", "auth SHA256")
    site.edit("ca ", f"ca {site.pki}/ca.crt")
    (site.vpn / TEMPLATE_FILE).unlink()
    (site.vpn / "server").mkdir()
    template = TEMPLATE.replace("127.0.0.1", "127.0.0.7")
    site.write(site.pki / "Default.txt", template + "verify-x509-name gateway name\nauth SHA256\n")
    assert_matches("127.0.0.7", running(site, "--openvpn", site.vpn / "server", *ISSUE))
    profile = site.download("mira")
    assert_matches("verify-x509-name gateway", profile.read_text())
    assert site.doctor().results("handshake") == ["ok"]
    assert site.connects(profile)


@story
def authority_ends_soon(site):
    new_pki(site, "--days=20")
    running(site, *ISSUE)
    assert_matches("certificate-expires", said(site.jeton("config", "check"), 0))
    assert_matches("certificate-expires", said(site.jeton("healthcheck"), 0))
    assert "warning" in assert_works(site, site.download("mira")).results("certificate-expires")


@story
def authority_certifies_no_server(site):
    site.init(*ISSUE)
    ca, key = site.config.parent / "ca" / "ca.crt", site.config.parent / "ca" / "ca.key"
    new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=gateway"
    usage = "keyUsage=digitalSignature,keyEncipherment", "extendedKeyUsage=serverAuth"
    extensions = [word for extension in usage for word in ("-addext", extension)]
    files = ["-keyout", "gateway.key", "-out", "gateway.crt", "-CA", ca, "-CAkey", key]
    must([*new.split(), *extensions, *files], cwd=site.vpn)
    site.add(ca.read_text(), to="gateway.crt")
    site.start_vpn()
    tunnel = site.dial(site.by_hand("noor"))
    assert not tunnel.is_up
    assert_matches("un(suitable|supported) certificate purpose", tunnel.client.log)


@story
def granted_access_is_no_exposure(site):
    """The server's user owns its files, as on Fedora."""
    site.use_tls_crypt_v2()
    must(["chown", "-R", "nobody:", site.vpn])
    site.init(*ISSUE)
    site.edit("crl = ", "", of=site.config)
    site.serve(*as_service(site))
    site.start_vpn()
    assert site.connects(site.download("mira"))
    assert "other users" not in said(site.jeton("config", "check"))


@story
def granted_access_outlasts_a_revocation(site):
    site.init()
    site.serve(*as_service(site))
    site.start("grant", site.program, "config", "grant", "--follow", "--config", site.config)
    link = site.mint("mira")
    site.easy_rsa("revoke", "noor")
    wait_until("the profile", lambda: site.get(link) == 200)
    assert site.get(site.mint("noor")) == 404


@story
def export_with_passwords_only(site):
    script(site, "auth-user-pass-verify", "true", "via-file")
    site.add("verify-client-cert none")
    profile = re.sub("(?s)<cert>.*</key>\n", "", site.by_hand("mira").read_text())
    with_directory(site, profile + "auth-user-pass\nsetenv CLIENT_CERT 0\n")
    site.start_vpn()
    site.serve()
    assert_matches("server-locked", said(site.jeton("mint", "--user", "mira")))
    site.write(site.dir / "login", "mira\nword\n")
    profile = site.download("mira", "--profile-type", "server-locked")
    assert assert_works(site, profile, "--auth-user-pass", "login").results("handshake") == ["ok"]


@story
def export_with_a_placeholder(site):
    with_directory(site, site.by_hand("mira").read_text().replace("127.0.0.1", "YOUR_SERVER_IP"))
    site.serve()
    assert_matches("YOUR_SERVER_IP|placeholder", said(site.jeton("config", "check")))
    assert site.get(site.mint("mira")) != 200


@story
def export_with_a_prefixed_name(site):
    site.easy_rsa("build-client-full", "Staff-gate1-mira", "nopass")
    with_directory(site, site.by_hand("Staff-gate1-mira").read_text())
    site.serve()
    assert_matches(r"rename|profiles\.", said(site.jeton("mint", "--user", "mira"), 1))


# Rust tests cover these cases: crates/jeton-openvpn/src/server/tests, crates/jeton-openvpn/src/findings/tests and
# src/init/openvpn_server/tests.rs.
LONG = [
    "layout later_port",
    "layout lport",
    "layout named_device",
    "layout tcp_on_ipv6",
    "layout tap_with_old_cipher",
    "layout pushed_compression",
    "layout fragments",
    "layout key_in_an_included_file",
    "layout everything_inline",
    "layout ccd_exclusive",
    "decay moved_to_tap",
    "decay other_ciphers",
    "decay fragments",
    "decay groups_exclude_existing_keys",
    "decay new_tls_key",
    "decay revoked_authority",
    "decay expired_server_certificate",
    "decay renamed_server",
    "decay passwords_were_added",
    "story second_instance",
]


class Servers(Case):
    def test_a_spent_link_connects(self):
        kinds = {"layout": LAYOUTS, "decay": DECAYS, "story": STORIES}
        cases = {f"{kind} {name}": case for kind in kinds for name, case in kinds[kind].items()}
        for name in LONG:
            cases[name] = long_story(cases[name])
        sites.each(self, cases)
