"""`make bench-revocation`: the time from `jeton revoke --downloads` to its confirmation, with many
revoked certificates and many connections, beside easy-rsa's `revoke` and `gen-crl`, which the
installers run. It needs root.

There, the management socket is a stand-in that lists the connections: OpenVPN itself does not run.
A second part has a real server and the three processes of the packages. It times `jeton user block`
for one user and for 100 until the handshake has confirmed it, while another user pings through a
tunnel. It fails if the median for one user is above 1.2 seconds.
"""

import argparse
import json
import re
import socket
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path
from statistics import median

from idle import UNLIMITED, install
from sites import Site, said

BLOCK_MAX_S = 1.2
HEADER = "HEADER\tCLIENT_LIST\tCommon Name\tConnected Since (time_t)\tClient ID\r\n"


def list_connections(listener: socket.socket, names: list[str]) -> None:
    rows = "".join(f"CLIENT_LIST\t{name}\t1\t{number}\r\n" for number, name in enumerate(names))
    answers = {"status": f"{HEADER}{rows}END", "state": f"{time.time():.0f},CONNECTED\r\nEND"}
    while True:
        connection, _ = listener.accept()
        with suppress(OSError), connection, connection.makefile() as commands:
            connection.sendall(b">INFO:a stand-in\r\n")
            for command in commands:
                connection.sendall(f"{answers.get(command.split()[0], 'SUCCESS: done')}\r\n".encode())


def download(site: Site, user: str, count: int) -> list[str]:
    """Makes `count` downloads, and returns the common names of all that `user` has."""
    urls = site.write(site.dir / "urls", f'url = "{site.mint(user, "--uses", count)}"\n' * count)
    said(site.run("curl", "--noproxy", "*", "-skf", "--parallel", "--config", urls), 0)
    listed = json.loads(site.jeton("downloads", "--user", user, "--format", "json").stdout)
    return [f"{user}.{one['serial'][:8].lower()}" for one in listed]


def by_jeton(site: Site, ended: int, connected: int, rounds: int) -> list[float]:
    listener = site.stack.enter_context(socket.socket(socket.AF_UNIX))
    listener.bind(str(site.dir / "management"))
    listener.listen()
    site.add(f"management {site.dir / 'management'} unix")
    site.init("--issue")
    site.serve(*UNLIMITED, "JETON_OPENVPN_PROBE=false")
    for first in range(0, ended, 500):
        download(site, f"gone{first}", min(500, ended - first))
    leavers = [f"leaver{number}" for number in range(rounds)]
    names = [name for user in leavers for name in download(site, user, 1)]
    names += [f"user{number}.{number:08x}" for number in range(connected - rounds)]
    threading.Thread(target=list_connections, args=(listener, names), daemon=True).start()
    revoke = ("revoke", "--downloads", "--wait", 60, "--user")
    for first in range(0, ended, 500):
        said(site.jeton(*revoke, f"gone{first}"), 0)
    times = []
    for user in leavers:
        began = time.monotonic()
        answer = json.loads(site.jeton(*revoke, user, "--format", "json").stdout)
        assert answer["servers"][0]["tunnels_cut"] == 1, answer
        times.append(time.monotonic() - began)
    return times


def with_handshake(rounds: int) -> float:
    """Returns the median time of a block of one user."""
    with Site() as site:
        install(site)
        site.assign_as_named()
        pings = site.dial(site.download("stays")).keep_pinging()
        times = {}
        for count in 1, 100:
            groups = [[f"u{count}-{turn}-{one}" for one in range(count)] for turn in range(rounds)]
            times[count] = [block(site, users) for users in groups]
            show(f"blocking {count}, with a handshake", times[count])

        assert pings.logs(f"icmp_seq={pings.log.count('icmp_seq=') + 50} "), "the tunnel is down"
        answered = {int(number) for number in re.findall(r"icmp_seq=(\d+) ttl", pings.log)}
        print(f"pings of another user: {max(answered) - len(answered)} of {max(answered)} lost")
    return median(times[1])


def block(site: Site, users: list[str]) -> float:
    """Gives each user a device, and returns how long it takes to block them all."""
    for user in users:
        site.download(user)
    began = time.monotonic()
    answer = said(site.jeton("user", "block", "--wait", 60, *users), 0)
    assert answer.count(" is out") == len(users), answer
    return time.monotonic() - began


def show(name: str, times: list[float]) -> None:
    print(f"{name}: median {median(times):.2f} s, slowest {max(times):.2f} s")


def by_easy_rsa(site: Site, ended: int, rounds: int) -> list[float]:
    with Path(site.pki / "index.txt").open("a") as index:
        dates = "491231000000Z\t260101000000Z"
        index.writelines(f"R\t{dates}\t4{one:031X}\tunknown\t/CN=gone{one}\n" for one in range(ended))
    times = []
    for number in range(rounds):
        site.easy_rsa("build-client-full", f"leaver{number}", "nopass")
        began = time.monotonic()
        site.easy_rsa("revoke", f"leaver{number}")
        site.easy_rsa("gen-crl")
        times.append(time.monotonic() - began)
    return times


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--ended", type=int, default=10_000, help="certificates that are revoked")
    parser.add_argument("--connected", type=int, default=1_000, help="connections that are listed")
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    with Site() as site:
        own = by_jeton(site, options.ended, options.connected, options.rounds)
        site.node.stop()
        peer = by_easy_rsa(site, options.ended, options.rounds)
    show("jeton, written and disconnected", own)
    show("easy-rsa, the CRL only", peer)
    print(f"ratio of the medians: {median(own) / median(peer):.1f}")
    if with_handshake(options.rounds) > BLOCK_MAX_S:
        sys.exit(f"error: blocking one user takes more than {BLOCK_MAX_S} s")


if __name__ == "__main__":
    main()
