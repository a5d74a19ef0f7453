"""`make bench-idle`: the share of a processor that the service and `jeton enforce` use without a
request, beside a running OpenVPN server. Fails above 1 %. It needs root.

Each user has two devices from jeton and a certificate in the index of the PKI.
"""

import argparse
import json
import sys
import time

from sites import URL, Site, said
from user_jobs import NAME, process_seconds

SHARE_MAX = 0.01
# The first handshakes and the first looks are over after this many seconds.
SETTLED_S = 30
UNLIMITED = ("env", "JETON_LIMITS_RATE_BURST=1000000", "JETON_LIMITS_RATE_PER_SECOND=1000000")


def add_users(site: Site, count: int) -> None:
    names = [NAME.format(number) for number in range(count)]
    lines = [f"V\t490101000000Z\t\t7E57{at:012X}\tunknown\t/CN={it}" for at, it in enumerate(names)]
    site.add(*lines, to=site.pki / "index.txt")

    table = site.write(site.dir / "people.csv", "\n".join(["user", *names]))
    minted = site.jeton("mint", "--csv", table, "--uses", 2, "--unchecked", "--format", "json")
    said(minted, 0)
    tokens = 2 * [json.loads(line)["token"] for line in minted.stdout.splitlines()]
    urls = "".join(f'url = "{URL}/rest/GetProfileViaToken?token={token}"\n' for token in tokens)
    curl = ("curl", "--noproxy", "*", "-skf", "--parallel", "--config")
    said(site.run(*curl, site.write(site.dir / "urls", urls)), 0)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--users", type=int, default=2_000)
    parser.add_argument("--seconds", type=int, default=120, help="how long to measure")
    options = parser.parse_args()

    with Site() as site:
        site.add(f"management {site.dir / 'management'} unix")
        site.start_vpn()
        site.init("--issue")
        node = site.serve(*UNLIMITED)
        enforce = site.start("enforce", site.program, "enforce", "--config", site.config)
        add_users(site, options.users)
        time.sleep(SETTLED_S)

        pids = {"the service": node.process.pid, "jeton enforce": enforce.process.pid}
        before = {name: process_seconds(pid) for name, pid in pids.items()}
        time.sleep(options.seconds)
        used = {name: process_seconds(pid) - before[name] for name, pid in pids.items()}

    total = sum(used.values())
    for name, seconds in [*used.items(), ("together", total)]:
        print(f"{name}: {seconds / options.seconds:.2%} of a processor")
    if total > SHARE_MAX * options.seconds:
        sys.exit(f"error: that is more than {SHARE_MAX:.0%}")


if __name__ == "__main__":
    main()
