"""The server is its process: its command line, its mounts and its network.

Namespaces stand in for a container engine. The container has a root of its own, and OpenVPN's files
only as mounts.
"""

import re
import shlex
import shutil
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path

import sites
from fixtures import Case
from processes import must, wait_until
from sites import Site, Tunnel, Word, said
from test_proof import wait_for_proof

INSIDE = "/etc/openvpn"
ADDRESS = "198.18.0.2"
DISCONNECTED = "server-pushed-connection-reset"
# As the packaged service runs.
WITHOUT_SETNS = ("setpriv", "--bounding-set=-sys_admin")

# Publishes a UDP port of the container.
FORWARDER = f"""
import select, socket
front = socket.socket(type=socket.SOCK_DGRAM)
front.bind(("127.0.0.1", 950))
print("listening", flush=True)
backs = dict()
while True:
    for ready in select.select([front, *backs.values()], [], [])[0]:
        data, peer = ready.recvfrom(65535)
        if ready is front:
            if peer not in backs:
                backs[peer] = socket.socket(type=socket.SOCK_DGRAM)
            backs[peer].sendto(data, ("{ADDRESS}", 21194))
        else:
            front.sendto(data, next(peer for peer in backs if backs[peer] is ready))
"""

# Holds the server's management socket, and passes on the commands of clients with the password.
PASS_THROUGH = r"""
import select, socket
server = socket.create_connection(("127.0.0.1", 21505))
listener = socket.create_server(("127.0.0.1", 21506))
print("listening", flush=True)
while True:
    with listener.accept()[0] as client:
        try:
            client.sendall(b"ENTER PASSWORD:")
            if client.recv(100) != b"sesame\n":
                continue
            client.sendall(b"SUCCESS: password is correct\r\n")
            while data := (ready := select.select([client, server], [], [])[0][0]).recv(65535):
                (server if ready is client else client).sendall(data)
        except ConnectionError:
            pass
"""


class Container:
    """Its port is published as 950. `mounts` are names in the server's directory, and `copies` are
    part of its image."""

    def __init__(self, site: Site, mounts: list[str], copies: tuple[str, ...] = ()) -> None:
        self.site = site
        self.pid, network = site.namespace()
        link = f"ip link add box type veth peer eth0 netns {self.pid} && ip link set box up"
        said(site.run("sh", "-c", f"{link} && ip address add 198.18.0.1/24 dev box"), 0)
        address = f"ip address add {ADDRESS}/24 dev eth0 && ip link set eth0 up"
        must([*map(str, network), "sh", "-c", address])
        assert site.start("forwarder", sys.executable, "-c", FORWARDER).logs("listening")
        site.edit("remote ", "remote 127.0.0.1 950", of="client-common.txt")

        root = site.dir / "root"
        root.mkdir()
        self.steps = [
            f"mount -t tmpfs -o mode=755 none {root} && cd {root}",
            f"mkdir -p usr dev tmp run old .{INSIDE}",
            "mount --rbind /usr usr && mount --rbind /dev dev",
            "cp -P /lib* . && cp /etc/passwd /etc/group etc",
            *(f"cp -p {site.vpn / name} .{INSIDE}" for name in copies),
        ]
        for name in mounts:
            create = "mkdir -p" if (site.vpn / name).is_dir() else "touch"
            target = f".{INSIDE}/{name}"
            self.steps.append(f"{create} {target} && mount --bind {site.vpn / name} {target}")
        self.steps.append("mkdir proc && mount -t proc none proc && pivot_root . old")
        self.steps.append(f"umount --lazy /old && cd {INSIDE}")

    def start(self, *options: str) -> None:
        if "server" in self.site.servers:
            self.site.servers["server"].kill()
        command = shlex.join(["openvpn", "--config", f"{INSIDE}/server.conf", *options])
        script = " && ".join([*self.steps, f"exec {command}"])
        enter: list[Word] = ["nsenter", "--target", self.pid, "--net", "unshare", "--mount"]
        server = self.site.start("server", *enter, "sh", "-c", script)
        assert server.logs(sites.UP), server.log
        self.site.servers["server"] = server


KEYS = ("ca.crt", "gateway.crt", "gateway.key", "tc.key")


def setup(site: Site, code: int, *options: Word) -> str:
    place: list[Word] = ["--dir", site.config.parent, "--openvpn", site.vpn]
    quiet = ["--yes", "--no-acme", "--public-url", sites.URL]
    return said(site.run(site.program, "setup", *place, *quiet, *options), code)


def revoke(site: Site, code: int = 0) -> str:
    wait = 60 if code == 0 else 3
    return said(site.jeton("revoke", "--downloads", "--user", "ines", "--wait", wait), code)


def assert_revocation_works(site: Site, *options: Word) -> Tunnel:
    profile = site.download("ines")
    tunnel = site.dial(profile, *options)
    assert tunnel.is_up and tunnel.passes_ping(), tunnel.client.log
    answer = revoke(site)
    assert answer.startswith("the devices of ines are out: 1 device revoked, 1 connection closed."), answer
    assert tunnel.client.logs(DISCONNECTED)

    site.start("attempt", "openvpn", "--config", profile, "--ifconfig-noexec", *options)
    assert site.servers["server"].logs("certificate revoked: CN=ines")
    return tunnel


def options_on_the_command_line(site: Site) -> None:
    site.edit("crl-verify ", "")
    site.write("ccd/ines", "ifconfig-push 10.77.0.200 255.255.255.0\n")
    site.write("ccd/noor", "disable\n")
    site.write("ovpn_env.sh", "declare -x OVPN_PORT=950\n")
    (site.vpn / "link.pem").symlink_to(f"{INSIDE}/crl.pem")
    # The server's user cannot enter /var/lib/docker either.
    site.vpn.parent.chmod(0o700)
    container = Container(site, ["."])
    (site.vpn / "client-common.txt").unlink()
    options = ["--client-config-dir", f"{INSIDE}/ccd", "--crl-verify", f"{INSIDE}/link.pem"]
    container.start(*options)

    assert "connect to 127.0.0.1, UDP 950" in setup(site, 0)
    container.start(*options)
    site.serve(*WITHOUT_SETNS)
    assert site.dial(site.download("noor")).client.logs("AUTH_FAILED")
    assert assert_revocation_works(site).address == "10.77.0.200"
    diagnosis = site.doctor()
    assert not diagnosis.has_fault and set(diagnosis.results("handshake")) == {"ok"}, diagnosis


def unknown_port_and_no_crl(site: Site) -> None:
    site.edit("crl-verify ", "")
    container = Container(site, ["."])
    (site.vpn / "client-common.txt").unlink()
    container.start()
    assert "--vpn-port" in setup(site, 1)
    assert not site.config.exists()

    assert f"crl-verify {INSIDE}/jeton-crl.pem" in setup(site, 0, "--vpn-port", 950, "--verbose")
    container.start()
    site.serve()
    assert "port-differs" not in said(site.jeton("config", "check"), 0)
    assert_revocation_works(site)


def a_mount_for_each_file(site: Site, management: str, under: tuple[str, ...]) -> None:
    site.add(f"management {management}")
    Container(site, ["server.conf", "crl.pem", *KEYS]).start()
    setup(site, 0)
    site.serve(*under)
    assert_revocation_works(site)


def configuration_in_the_image(site: Site) -> None:
    site.add(f"# {site.dir}")
    Container(site, [], ("server.conf", "crl.pem", *KEYS)).start()
    before = (site.vpn / "server.conf").read_text()
    shown = in_order(site)
    assert re.search("(?s)The plan.*is a copy.*cannot write", shown), shown
    setup(site, 0)
    assert (site.vpn / "server.conf").read_text() == before


def in_order(site: Site) -> str:
    """Returns the remarks and the plan of a dry run, as a terminal shows them."""
    words: list[Word] = ["--dir", site.config.parent, "--openvpn", site.vpn, "--dry-run"]
    merged = ["sh", "-c", 'exec "$@" 2>&1', "sh"]
    return said(site.run(*merged, site.program, "setup", *words, "--public-url", sites.URL), 0)


def crl_in_the_image(site: Site) -> None:
    Container(site, ["server.conf", *KEYS], ("crl.pem",)).start()
    shown = in_order(site)
    assert re.search(f"(?s)The plan.*{INSIDE}/crl.pem exists only", shown), shown
    setup(site, 0)
    site.serve()
    site.download("ines")
    wait_until("the remedy", lambda: "move that file to the volume" in revoke(site, 1))


def a_link_out_of_the_volume(site: Site) -> None:
    Container(site, ["."]).start()
    site.init("--issue")
    outside = Path(shutil.copy(site.vpn / "crl.pem", site.dir))
    before = outside.read_text()
    site.serve()
    site.download("ines")
    wait_until("jeton's CRL", lambda: (site.vpn / "crl.pem").read_text() != before)
    # The first probe replaces the file, and could replace the link.
    wait_for_proof(site)

    (site.vpn / "link").symlink_to(outside)
    (site.vpn / "link").replace(site.vpn / "crl.pem")
    wait_until("the fault", lambda: "container" in revoke(site, 1))
    assert outside.read_text() == before


def the_process_of_another_user(site: Site, user: int) -> None:
    """The process waits for a reader of its log, so it needs no access to the server's keys."""
    site.start_vpn()
    other = site.write(site.dir / "notes.txt", "mine\n")
    must(["mkfifo", "-m", "666", site.dir / "pipe"])
    as_user = ["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups"]
    options: list[Word] = ["--cd", site.vpn, "--config", "server.conf", "--crl-verify", other]
    process = site.start("other", *as_user, "openvpn", *options, "--log", site.dir / "pipe").process
    wait_until("OpenVPN", lambda: Path(f"/proc/{process.pid}/comm").read_text() == "openvpn\n")

    site.init("--issue")
    site.serve()
    site.download("ines")
    revoke(site)
    assert process.poll() is None and other.read_text() == "mine\n"


def socket_in_a_private_tmp(site: Site) -> None:
    tmp = site.dir / "tmp"
    tmp.mkdir()
    site.add(f"management {tmp}/socket unix")
    script = f"mount -t tmpfs none {tmp} && exec openvpn --cd {site.vpn} --config server.conf"
    site.servers["server"] = site.start("server", "unshare", "--mount", "sh", "-c", script)
    assert site.servers["server"].logs(sites.UP)
    site.init("--issue")
    site.serve()
    assert_revocation_works(site)


def begin(site: Site, *lines: str) -> None:
    site.add("management 127.0.0.1 21505", *lines)
    site.start_vpn()
    site.init("--issue")


def name_with_a_serial_number(site: Site, fields: str) -> None:
    begin(site, f"x509-username-field {fields}")
    site.serve()
    assert_revocation_works(site)


def name_of_the_login(site: Site) -> None:
    check = "auth-user-pass-verify /bin/true via-file"
    begin(site, "script-security 2", check, "username-as-common-name")
    site.serve()

    def login(name: str) -> list[Word]:
        return ["--auth-user-pass", site.write(f"{name}.txt", f"{name}\nsesame\n")]

    assert_revocation_works(site, *login("INES"))
    assert site.dial(site.download("ines"), *login("i.keller")).is_up
    assert "cannot tell whose these are: `i.keller`" in revoke(site)


def pass_through_socket(site: Site) -> None:
    begin(site, "management-signal")
    assert site.start("holder", sys.executable, "-c", PASS_THROUGH).logs("listening")
    password = site.write("password", "sesame\n", 0o600)
    settings = f'management = "127.0.0.1:21506"\nmanagement_password_file = "{password}"'
    site.edit(r"\[openvpn\]", f"[openvpn]\n{settings}", of=site.config)
    site.serve()
    assert_revocation_works(site)


CONTAINERS: dict[str, Callable[[Site], object]] = {
    "options on the command line": options_on_the_command_line,
    "unknown port and no CRL": unknown_port_and_no_crl,
    "management on all addresses": partial(
        a_mount_for_each_file, management="0.0.0.0 2080", under=WITHOUT_SETNS
    ),
    "management on loopback": partial(a_mount_for_each_file, management="127.0.0.1 2080", under=()),
    "configuration in the image": configuration_in_the_image,
    "CRL in the image": crl_in_the_image,
    "link out of the volume": a_link_out_of_the_volume,
    "process of another user": partial(the_process_of_another_user, user=65532),
    "process of nobody": partial(the_process_of_another_user, user=65534),
}

TUNNELS: dict[str, Callable[[Site], object]] = {
    "private tmp": socket_in_a_private_tmp,
    "name and serial": partial(name_with_a_serial_number, fields="CN serialNumber"),
    "only serial": partial(name_with_a_serial_number, fields="serialNumber"),
    "login": name_of_the_login,
    "pass-through": pass_through_socket,
}


class ServerProcess(Case):
    def test_works_beside_a_container(self) -> None:
        sites.each(self, CONTAINERS)

    def test_disconnects_under_any_name_and_socket(self) -> None:
        sites.each(self, TUNNELS)
