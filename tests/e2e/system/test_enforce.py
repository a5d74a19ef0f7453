"""Revoked means out: real servers, real tunnels, and what `revoke` says of them.

Exit code 0 with a server configured must mean that the client is refused.
"""

import json
import re
import shutil
import socket
from collections.abc import Callable
from functools import partial
from pathlib import Path

import sites
from fixtures import Case
from processes import must, wait_until
from sites import Process, Site, Word, said

STORIES: dict[str, Callable[[Site], object]] = {}
# The server also logs the refusals of jeton's own test device.
REFUSAL = "(?m)^(?!.*doctor).*(?:error=certificate revoked|is revoked)"
AS_SERVICE = ("setpriv", "--reuid=65532", "--regid=65532", "--clear-groups")


def story(*variants: str) -> Callable[[Callable[..., object]], None]:
    def add(function: Callable[..., object]) -> None:
        named = {f"{function.__name__} {one}": partial(function, variant=one) for one in variants}
        STORIES.update(named or {function.__name__: function})

    return add


def add_socket(site: Site, name: str = "server") -> Path:
    (site.dir / "run").mkdir(mode=0o700, exist_ok=True)
    path = site.dir / "run" / f"{name}.sock"
    site.add(f"management {path} unix", to=f"{name}.conf")
    return path


def revoke(site: Site, code: int, *words: Word, user: str = "mira") -> str:
    """A loaded machine may need long, so only a failure that lasts gets a short wait."""
    wait = [] if "--wait" in words else ["--wait", 60]
    return said(site.jeton("revoke", "--downloads", "--user", user, *wait, *words), code)


def is_refused(site: Site, profile: Path, name: str = "server") -> bool:
    """Silence proves nothing, so this waits for the server to say why."""
    server = site.servers[name]
    before = len(re.findall(REFUSAL, server.log))
    quiet = ["--dev", "null", "--dev-type", "null", "--ifconfig-noexec", "--route-noexec"]
    client = site.start("attempt", "openvpn", "--config", profile, *quiet)

    def has_refused() -> bool:
        return len(re.findall(REFUSAL, server.log)) > before

    wait_until("the server's answer", lambda: has_refused() or client.has_logged("Peer Connection"))
    client.kill()
    return not client.has_logged("Peer Connection")


def answers(pings: Process) -> list[int]:
    return [int(number) for number in re.findall(r"bytes from .* icmp_seq=(\d+)", pings.log)]


def assert_cut(cut: Process, other: Process) -> None:
    """Call it when `revoke` has returned. The pings of the other user are the clock: 50 a second."""

    def wait(count: int) -> None:
        until = len(answers(other)) + count
        wait_until("pings of the other user", lambda: len(answers(other)) >= until)

    wait(50)
    last = answers(cut)
    wait(50)
    assert answers(cut) == last, "the tunnel is still up"
    kept = answers(other)
    assert kept == list(range(kept[0], kept[-1] + 1)), "the other user has lost a packet"


def two_tunnels(site: Site, node: Site) -> tuple[Path, Process, Process]:
    profiles = [node.download(user) for user in ("mira", "noor")]
    cut, other = (site.dial(profile).keep_pinging() for profile in profiles)
    return profiles[0], cut, other


def confirms(site: Site) -> bool:
    servers = json.loads(site.jeton("cluster", "status", "--format", "json").stdout)["servers"]
    return {server["state"] for server in servers} == {"confirmed"}


def serve_without_rights(site: Site) -> None:
    """As the packages do: the node's user can write no file of the server."""
    site.edit("crl = ", "", of=site.config)
    said(site.run("chown", "-R", "65532:65532", site.config.parent), 0)
    said(site.run("setfacl", "-m", "u:65532:r", site.vpn / "tc.key"), 0)
    site.program = site.public_program()
    site.serve(*AS_SERVICE)


def enforce(site: Site) -> Process:
    return site.start("enforce", site.program, "enforce", "--config", site.config)


@story("certificate", "user's name", "tls key")
def a_tunnel_is_cut_and_stays_out(site: Site, variant: str) -> None:
    if variant == "tls key":
        site.use_tls_crypt_v2()
        site.add(f"management 127.0.0.1 21505 {site.write('password', 'sesame', 0o600)}")
    else:
        add_socket(site)
    site.add(*["duplicate-cn"] * (variant == "user's name"))
    site.start_vpn()
    site.init(*["--issue"] * (variant != "tls key"))
    site.serve()
    profile, cut, other = two_tunnels(site, site)
    assert re.match(r"the devices of mira are out: .*1 connection closed\.", revoke(site, 0))
    assert_cut(cut, other)
    assert is_refused(site, profile)
    site.node.stop()
    site.serve()
    assert is_refused(site, profile)
    site.node.kill()
    site.start_vpn()
    assert is_refused(site, profile)
    site.serve()
    assert re.match(r"the devices of mira are out(: 1 device revoked)?\.", revoke(site, 0))
    assert is_refused(site, profile)


@story()
def the_other_device_of_the_user_comes_back(site: Site) -> None:
    add_socket(site)
    site.add("duplicate-cn")
    site.start_vpn()
    site.init("--issue")
    site.serve()
    lost, kept = site.download("mira"), site.download("mira")
    null = ["--dev", "null", "--dev-type", "null", "--ifconfig-noexec", "--route-noexec"]
    client = site.start("kept", "openvpn", "--config", kept, *null)
    assert client.logs(sites.UP)
    (name,) = re.findall(r"[\w-]{22}/1", lost.read_text().splitlines()[0])
    said(site.run(site.program, "revoke", "--config", site.config, "--downloads", "--", name), 0)
    assert client.logs(f"(?s){sites.UP}.*{sites.UP}") and is_refused(site, lost)


@story()
def enforce_follows_each_edit_of_the_configuration(site: Site) -> None:
    site.init("--issue")
    serve_without_rights(site)
    writer, text = enforce(site), site.config.read_text()
    assert writer.logs("all revocations are written")
    for name in "second", "third":
        shutil.copy(site.vpn / "server.conf", site.vpn / f"{name}.conf")
        site.config.write_text(text.replace("/server.conf", f"/{name}.conf"))
        assert writer.logs(f"{name}.conf")


@story()
def a_node_without_rights_needs_enforce(site: Site) -> None:
    path = add_socket(site)
    site.start_vpn()
    site.init("--issue")
    serve_without_rights(site)
    for secret in path, site.vpn / "gateway.key":
        assert site.run(*AS_SERVICE, "test", "-r", secret).returncode == 1
    profile, cut, other = two_tunnels(site, site)
    wait_until("the alarm", lambda: "jeton-enforce" in site.jeton("cluster", "status").stderr)
    assert re.search("(?s)not in effect at server.conf: .*jeton-enforce", revoke(site, 1, "--wait", 1))
    writer = enforce(site)
    assert writer.logs("1 client disconnected")
    revoke(site, 0)
    assert_cut(cut, other)
    # The installer revokes someone while no node answers and no writer runs.
    site.node.stop()
    writer.kill()
    site.copy("crl.pem")
    enforce(site)
    wait_until("the list", lambda: (site.vpn / "crl.pem").read_text().count("BEGIN") == 2)
    site.start_vpn()
    assert is_refused(site, profile)


@story()
def a_socket_that_another_program_holds(site: Site) -> None:
    path = add_socket(site)
    site.start_vpn()
    site.init("--issue")
    site.serve()
    _, cut, other = two_tunnels(site, site)
    with socket.socket(socket.AF_UNIX) as holder:
        holder.connect(str(path))
        assert holder.recv(6) == b">INFO:"
        wait_until("the cause", lambda: "another program holds" in revoke(site, 1, "--wait", 3))
    wait_until("the confirmation", lambda: confirms(site))
    assert_cut(cut, other)


@story()
def two_instances_share_a_list(site: Site) -> None:
    shutil.copy(site.vpn / "server.conf", site.vpn / "second.conf")
    site.edit("port ", "port 21195", of="second.conf")
    site.edit("server ", "server 10.78.0.0 255.255.255.0", of="second.conf")
    add_socket(site)
    site.start_vpn()
    site.start_vpn("second")
    site.init("--issue", "--openvpn", site.vpn / "server.conf")
    files = json.dumps([str(site.vpn / f"{name}.conf") for name in ("server", "second")])
    site.edit("config = ", f"config = {files}", of=site.config)
    site.serve()
    profile = site.download("mira")
    text = revoke(site, 0)
    assert re.search(r"everything:\n  second.conf: .* can last 2 hours.*`management /run/.*\n(?! )", text), text
    profile.write_text(profile.read_text().replace(" 21194", " 21195"))
    assert is_refused(site, profile, "second")
    typo = json.loads(site.jeton("revoke", "--downloads", "--user", "mria", "--format", "json").stdout)
    assert (typo["matched"], typo["did_you_mean"], len(typo["servers"])) == (False, "mira", 2), typo
    assert "did you mean mira?" in said(site.jeton("revoke", "--user", "mria"), 1)
    assert "second.conf: a tunnel" in said(site.jeton("user", "block", "nora", "--wait", 60), 0)


def link(near: Site, far: Site) -> None:
    """Connects two sites: 192.0.2.11 and 192.0.2.12."""
    must(f"ip link add wire netns {near.pid} type veth peer wire netns {far.pid}".split())
    for site, address in (near, "192.0.2.11/24"), (far, "192.0.2.12/24"):
        said(site.run("sh", "-c", f"ip address add {address} dev wire && ip link set wire up"), 0)


@story()
def another_machine_confirms_with_its_credential_only(site: Site) -> None:
    place = ["--dir", site.config.parent, "--public-url", "https://192.0.2.11:21443"]
    said(site.run(site.program, "init", *place, "--openvpn", site.vpn, "--issue"), 0)
    site.edit("(config|crl) = ", "", of=site.config)
    with Site() as far:
        link(site, far)
        site.serve("env", "JETON_ADMIN_LISTEN=192.0.2.11:21444")
        assert "knows no VPN server" in revoke(site, 0, user="noor")
        add_socket(far)
        far.start_vpn()
        profile, cut, other = two_tunnels(far, site)
        viewer = site.jeton("admin-link", "--role", "viewer", "--format", "token").stdout.strip()
        credential = site.jeton("enforce", "add", "far").stdout.strip()

        def status(path: str, bearer: str, body: object = None) -> int:
            post = ["--json", json.dumps(body)] if body else []
            return far.get(f"https://192.0.2.11:21444/{path}", "--oauth2-bearer", bearer, *post)

        report = {"server": "x", "position": 0, "facts": {"cuts": []}}
        for bearer in viewer, "local", credential[:-1]:
            assert status("enforce/v1/report", bearer, report) == 401
        assert status("api/v1/servers", viewer, {"name": "mine"}) == 403
        assert [status("api/v1/servers", bearer) for bearer in (viewer, credential)] == [200, 401]
        assert "not in effect at far: it has never reported" in revoke(site, 1, "--wait", 0, user="x")
        node = site.config.parent
        command: list[Word] = ["env", f"SSL_CERT_FILE={node}/tls/cert.pem", site.program, "enforce"]
        command += ["--node", "https://192.0.2.11:21444", "--ca-cert", node / "ca/ca.crt"]
        command += ["--openvpn", far.vpn / "server.conf", "--token-file"]
        assert "cannot report" in said(far.run(*command, far.write("viewer", viewer)), 1)
        writer = far.start("enforce", *command, far.write("credential", credential))
        assert writer.logs("all revocations are written")
        # The `remote` of these profiles does not lead from the node to that server.
        assert "far/server.conf has the revocation, but was not seen to refuse" in revoke(site, 0)
        assert_cut(cut, other)
        assert is_refused(far, profile)
        writer.kill()
        assert "not in effect at far/server.conf" in revoke(site, 1, "--wait", 1, user="noor")
        said(site.jeton("enforce", "remove", "far"), 0)
        assert status("enforce/v1/orders", credential, {"cut_until": 0}) == 401
        assert "knows no VPN server" in revoke(site, 0)


@story()
def three_nodes_of_which_one_is_down(site: Site) -> None:
    add_socket(site)
    site.start_vpn()
    site.init("--issue")
    site.serve("env", "JETON_CLUSTER_LISTEN=127.0.0.1:27441", "JETON_CLUSTER_ADDRESS=127.0.0.1:27441")
    profile, cut, other = two_tunnels(site, site)
    profiles = re.findall(r"(?ms)^\[profiles\].*?(?=^\[|\Z)", site.config.read_text())[0]
    profiles = re.sub(r'(?m)^(\w+ = ")(?=[^/"]*[./])(?!/)', rf"\1{site.config.parent}/", profiles)
    nodes = []
    for number in 2, 3:
        home, line = site.dir / f"node{number}", site.jeton("cluster", "invite").stdout.strip()
        address = f"127.0.0.1:2744{number}"
        join = ["cluster", "join", "--dir", home, "--address", address, "--listen", address, line]
        said(site.run(site.program, *join), 0)
        config = home / "jeton.toml"
        config.write_text(re.sub(r"(?m)^\[profiles\]$", "", config.read_text()) + profiles)
        ports = [f"JETON_PUBLIC_LISTEN=127.0.0.1:2145{number}", f"JETON_ADMIN_LISTEN=127.0.0.1:2146{number}"]
        serve = [site.program, "serve", "--config", config]
        nodes.append(site.start("node", "env", *ports, *serve))
        assert nodes[-1].logs("ledger ready"), nodes[-1].log
    members = json.loads(site.jeton("cluster", "status", "--format", "json").stdout)["members"]
    learners = [member["node_id"] for member in members if not member["is_this"]]
    wait_until("three voters", lambda: site.jeton("cluster", "promote", *learners).returncode == 0)

    def knows_that_the_third_has_no_server() -> bool:
        listed = json.loads(site.jeton("cluster", "status", "--format", "json").stdout)["members"]
        return not any(member["hosts_vpn"] for member in listed if not member["is_this"])

    wait_until("the report of the third node", knows_that_the_third_has_no_server)
    nodes[1].kill()
    # It has only just joined.
    wait_until("the second node", lambda: site.get("https://127.0.0.1:21452/readyz") == 200)
    text = revoke(site, 0, "--node", "http://127.0.0.1:21462")
    assert text.startswith("the devices of mira are out: 1 device revoked, 1 connection closed."), text
    assert_cut(cut, other)
    assert is_refused(site, profile)


@story("chroot", "cd", "twice", "link", "ca")
def the_list_goes_where_the_server_reads_it(site: Site, variant: str) -> None:
    (site.vpn / "sub" / "tmp").mkdir(parents=True)
    (site.vpn / "sub" / "tmp").chmod(0o1777)
    (site.vpn / "crl.pem").rename(site.vpn / "sub" / "crl.pem")
    if variant == "link":
        (site.vpn / "crl.pem").symlink_to("sub/crl.pem")
    if variant == "ca":
        site.add((site.vpn / "sub" / "crl.pem").read_text(), to="ca.crt")
        (site.vpn / "ca.crt").chmod(0o644)
    if variant == "cd":
        for name in "ca.crt", "gateway.crt", "gateway.key", "tc.key":
            shutil.copy(site.vpn / name, site.vpn / "sub")
    lines = {"chroot": "chroot sub", "cd": f"cd {site.vpn}/sub", "twice": "crl-verify sub/crl.pem"}
    site.add((lines | {"ca": "crl-verify ca.crt"}).get(variant, ""))
    before = (site.vpn / "ca.crt").read_text()
    site.start_vpn()
    site.init("--issue", "--pki", site.pki)
    site.serve()
    profile = site.download("mira")
    assert not is_refused(site, profile)
    revoke(site, 0)
    assert is_refused(site, profile) and (site.vpn / "ca.crt").read_text().startswith(before)


@story("crl-verify", "tls-crypt-v2-verify")
def a_missing_line_is_named_and_needs_a_restart(site: Site, variant: str) -> None:
    if variant == "crl-verify":
        site.edit("crl-verify ", "")
        lines = ["crl-verify crl.pem"]
        add_socket(site)
    else:
        site.use_tls_crypt_v2(with_gate=False)
        lines = ["script-security 2", f'tls-crypt-v2-verify "{site.public_program()} gate"']
    site.start_vpn()
    site.init(*["--issue"] * (variant == "crl-verify"))
    site.serve()
    profile = site.download("mira")
    assert re.search(f"(?s)not in effect at server.conf: .*{variant}", revoke(site, 1))
    site.add(*lines)
    assert "restart the OpenVPN server" in revoke(site, 1)
    assert not is_refused(site, profile)
    site.start_vpn()
    revoke(site, 0)
    assert is_refused(site, profile)
    # Another edit says nothing against those lines.
    site.add("# a remark")
    revoke(site, 0)


@story("full disk", "closed directory")
def a_file_that_does_not_reach_the_server_fails(site: Site, variant: str) -> None:
    lists = site.vpn / "lists"
    lists.mkdir()
    said(site.run("sh", "-c", f"mount -t tmpfs -o size=64k,mode=755 none {lists}"), 0)
    said(site.run("cp", site.vpn / "crl.pem", lists), 0)
    site.edit("crl-verify ", "crl-verify lists/crl.pem")
    site.start_vpn()
    site.init("--issue")
    site.serve("env", "JETON_ADMIN_LISTEN=127.0.0.1:21444")
    profile = site.download("mira")
    wait_until("the confirmation", lambda: confirms(site))
    harm, cause, remedy = {
        "full disk": (f"cat /dev/zero > {lists}/fill", "No space left", f"rm {lists}/fill"),
        "closed directory": (f"chmod 700 {lists}", "cannot read", f"chmod 755 {lists}"),
    }[variant]
    site.run("sh", "-c", harm)
    wait_until("the cause", lambda: cause in revoke(site, 1, "--wait", 3))
    site.get("http://127.0.0.1:21444/metrics", to=site.dir / "metrics")
    assert 'jeton_vpn_servers{state="failed"} 1' in (site.dir / "metrics").read_text()
    assert not is_refused(site, profile)
    said(site.run("sh", "-c", remedy), 0)
    revoke(site, 0)
    assert is_refused(site, profile)


@story()
def a_follower_puts_its_list_back_without_a_node(site: Site) -> None:
    site.start_vpn()
    site.init("--issue")
    site.edit("(config|crl) = ", "", of=site.config)
    site.serve()
    node, file = site.config.parent, site.vpn / "crl.pem"
    follow = ["crl", "follow", "--to", file, "--url", sites.URL, "--ca-cert", node / "ca/ca.crt"]
    follower = site.start("follow", "env", f"SSL_CERT_FILE={node}/tls/cert.pem", site.program, *follow)
    assert follower.logs("is current")
    profile = site.download("mira")
    assert "knows no VPN server" in revoke(site, 0)
    wait_until("the refusal", lambda: is_refused(site, profile))
    site.node.stop()
    site.copy("crl.pem")
    wait_until("the list", lambda: file.read_text().count("BEGIN") == 2)
    site.start_vpn()
    assert is_refused(site, profile)


@story()
def a_second_init_revives_nothing(site: Site) -> None:
    site.init("--issue")
    site.serve()
    profile = site.download("mira")
    revoke(site, 0)
    site.node.stop()
    shutil.rmtree(site.config.parent)
    site.init("--issue")
    site.serve()
    revoke(site, 0, user="noor")
    site.copy("crl.pem")
    wait_until("both lists", lambda: (site.vpn / "crl.pem").read_text().count("BEGIN") == 3)
    site.start_vpn()
    assert is_refused(site, profile)


class Enforce(Case):
    def test_revoked_means_out(self) -> None:
        sites.each(self, STORIES)
