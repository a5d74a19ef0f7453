"""`make bench-users`: how the processor time of each job grows from 2,000 to 20,000 users. Fails if
a job about one user takes more than twice as long, or a job that scans all users more than 13 times
the time or 11 times the memory, or if the service then keeps more than 1.3 times the memory that it
needs after a restart. It only prints its table.

A tenth as many certificates as there are users are revoked, and a tenth of the users' certificates
are due for renewal. These certificates are copies of one, each with its own name and serial number,
so their signatures do not hold. With the sources that issue, each user also downloads two profiles.
"""

import argparse
import datetime
import os
import re
import shutil
import ssl
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path
from statistics import median

from fixtures import directory_source, easy_rsa_source, vpn_directory
from pages import table
from processes import JETON, must
from user_jobs import (
    BESIDE_SERVER,
    DIRECTORIES,
    ISSUING,
    JOBS,
    KEYS_RELEASED_WITHIN_S,
    MEMORY_RATIO_MAX,
    NAME,
    RELEASED_WITHIN_S,
    SERIAL,
    SOURCES,
    Company,
    Job,
    Start,
    sign_crl,
)

USERS, SMOKE_USERS = 2_000, 20
KEPT_MEMORY_MAX = 1.3


def write_users(root: Path, count: int) -> None:
    """Writes a PKI, a directory of profiles and a table for `count` users."""
    shutil.copytree(vpn_directory(), root, dirs_exist_ok=True)
    pki, profiles = root / "pki", root / "profiles"
    profiles.mkdir()
    key = (pki / "private/alice.key").read_text()
    request = ["-key", pki / "private/alice.key", "-subj", f"/CN={NAME.format(0)}"]
    issuer = ["-CA", pki / "ca.crt", "-CAkey", pki / "private/ca.key"]
    use = ["-addext", "basicConstraints=CA:FALSE", "-addext", "extendedKeyUsage=clientAuth"]
    serial = ["-set_serial", f"0x{SERIAL.format(0)}"]
    first = ssl.PEM_cert_to_DER_cert(
        must(["openssl", "req", "-new", *request, *issuer, *use, *serial])
    )
    # Backdate the first UTCTime, which is notBefore, because `device renew` skips a certificate that
    # was issued for less than a year. OpenSSL 3.0 has no option for this.
    first = re.sub(rb"(?<=\x17\x0d)\d{12}Z", b"200101000000Z", first, count=1)
    head = (
        f"{(root / 'client-template.txt').read_text()}<ca>\n{(pki / 'ca.crt').read_text()}</ca>\n"
    )
    soon = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=20)
    index = []
    for number in range(count):
        name, digits = NAME.format(number), SERIAL.format(number)
        copy = first.replace(NAME.format(0).encode(), name.encode())
        pem = ssl.DER_cert_to_PEM_cert(
            copy.replace(bytes.fromhex(SERIAL.format(0)), bytes.fromhex(digits))
        )
        (pki / f"issued/{name}.crt").write_text(pem)
        os.link(pki / "private/alice.key", pki / f"private/{name}.key")
        (profiles / f"{name}.ovpn").write_text(f"{head}<cert>\n{pem}</cert>\n<key>\n{key}</key>\n")
        expiry = f"{soon:%y%m%d%H%M%S}Z" if number < count // 10 else "490101000000Z"
        index.append(f"V\t{expiry}\t\t{digits}\tunknown\t/CN={name}\n")
    for number in range(count, count + count // 10):
        digits = SERIAL.format(number)
        index.append(f"R\t490101000000Z\t250101000000Z\t{digits}\tunknown\t/CN=gone{number}\n")
    with (pki / "index.txt").open("a") as file:
        file.writelines(index)
    (root / "ca.cnf").write_text(f"[ca]\ndefault_ca = own\n[own]\ndatabase = {pki}/index.txt\n")
    sign_crl(root)
    names = (NAME.format(number) for number in range(count))
    (root / "people.csv").write_text("\n".join(["user", *names]))


def section(source: str, root: Path) -> str:
    """Returns `[profiles]` for one of `SOURCES`."""
    if source in ISSUING:
        return issuing_sections(root, source in BESIDE_SERVER)
    if source == "easy-rsa":
        return str(easy_rsa_source(root))
    crl = {DIRECTORIES[1]: "crl.pem", DIRECTORIES[2]: "index.txt"}.get(source)
    return str(directory_source(root / "profiles")) + (f'crl = "{root}/pki/{crl}"\n' if crl else "")


def issuing_sections(root: Path, has_server: bool) -> str:
    """Creates jeton's CA, and returns the sections for a certificate for each device."""
    ca = Path(tempfile.mkdtemp(dir=root)) / "ca"
    must([JETON, "ca", "new", "--dir", ca, "--parent", root / "pki"])
    sections = (
        f'[profiles]\nsource = "issue"\ntemplate = "{root}/client-template.txt"\n'
        f'ca_cert = "{ca}/ca.crt"\nca_key = "{ca}/ca.key"\ntls_crypt = "{root}/tls-crypt.key"\n'
        f'[openvpn]\npki = "{root}/pki"\n'
    )
    if not has_server:
        return sections
    shutil.copy(root / "pki/crl.pem", root)
    server = (root / "certificate.conf").read_text().replace(str(vpn_directory()), str(root))
    (root / "server.conf").write_text(server.replace("/pki/crl.pem", "/crl.pem"))
    return f'{sections}config = ["{root}/server.conf"]\nprobe = false\n'


def kept_memory(company: Company) -> tuple[int, int]:
    """Returns the memory of the idle node in MB, now and after a restart."""
    now = company.idle_memory(KEYS_RELEASED_WITHIN_S if company.issues else RELEASED_WITHIN_S)
    company.restart()
    return now >> 10, company.idle_memory(RELEASED_WITHIN_S) >> 10


def compare(job: Job, few: Company, many: Company) -> tuple[list[str], bool]:
    """Returns the cells with the figures of a job, and whether it keeps its limit."""
    for company in few, many:
        company.wait_until_idle()
    # The sizes alternate, because the speed of a shared machine drifts.
    rounds = [(job.measure(few), job.measure(many)) for _ in range(job.rounds)]
    time = median(large.seconds / small.seconds for small, large in rounds)
    memory = median(large.memory / small.memory for small, large in rounds)
    sizes = zip(*rounds, strict=True)
    cells = [f"{1e3 * median(cost.seconds for cost in size):,.1f} ms" for size in sizes]
    cells += [f"{time:.1f}", "" if job.is_about_one else f"{memory:.1f}"]
    cells += [str(job.ratio_max) if job.is_about_one else f"{job.ratio_max} and {MEMORY_RATIO_MAX}"]
    return cells, time <= job.ratio_max and (job.is_about_one or memory <= MEMORY_RATIO_MAX)


def run_jobs(names: list[str], few: Company, many: Company) -> list[str]:
    """Prints a row for each job, and returns those that are above their limit."""
    failed = []
    for name, job in JOBS.items():
        if name not in names or not job.applies_to(few):
            continue
        # This job restarts the node, and is the last.
        if isinstance(job, Start):
            kept, needed = kept_memory(many)
            failed += [] if kept <= KEPT_MEMORY_MAX * needed else ["memory"]
            title = f"idle memory: {kept} MB, and {needed} MB after a restart"
            print(f"| {few.source} | {title} | | | | {kept / needed:.1f} | {KEPT_MEMORY_MAX} |")
        cells, is_kept = compare(job, few, many)
        failed += [] if is_kept else [name]
        print(f"| {' | '.join([few.source, job.title, *cells])} |", flush=True)
    return [f"{name} with {few.source}" for name in failed]


def smoke() -> None:
    """Runs each job for a few users, to check that it works. It does not judge their times."""
    with tempfile.TemporaryDirectory() as directory:
        root = Path(directory)
        write_users(root, SMOKE_USERS)
        for source in SOURCES:
            with ExitStack() as stack:
                company = Company(stack, source, section(source, root), root, SMOKE_USERS)
                for job in JOBS.values():
                    if job.applies_to(company):
                        job.measure(company)
            print(f"measured: users with {source}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--users", type=int, default=USERS, help="the smaller number")
    parser.add_argument("--source", action="append", choices=SOURCES, help="by default, all")
    parser.add_argument("--command", action="append", choices=JOBS, help="by default, all")
    parser.add_argument("--smoke", action="store_true", help="only check that each job works")
    options = parser.parse_args()
    if options.smoke:
        smoke()
        return

    counts = options.users, 10 * options.users
    head = ["source", "job", *(f"{count:,} users" for count in counts)]
    head += ["ratio of the time", "ratio of the memory", "limit"]
    print(table(head, []))

    failed = []
    # In one directory, jeton would take each PKI for a copy of the other.
    with tempfile.TemporaryDirectory() as small, tempfile.TemporaryDirectory() as large:
        roots = dict(zip(counts, (Path(small), Path(large)), strict=True))
        for count, root in roots.items():
            write_users(root, count)
        for source in options.source or SOURCES:
            with ExitStack() as stack:
                few, many = (
                    Company(stack, source, section(source, root), root, count)
                    for count, root in roots.items()
                )
                failed += run_jobs(options.command or list(JOBS), few, many)

    if failed:
        sys.exit(f"error: above the limit: {', '.join(failed)}")


if __name__ == "__main__":
    main()
