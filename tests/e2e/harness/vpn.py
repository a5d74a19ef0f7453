"""Real OpenVPN connections, made with the functions of openvpn.sh."""

import shlex

from processes import HARNESS, TIMEOUT_S, must, require, run

SOURCE = f". {shlex.quote(str(HARNESS / 'openvpn.sh'))}; "


def require_tunnel():
    """Skips the test if no tunnel can be opened here; on CI, fails it."""
    done = run(["bash", "-c", SOURCE + "openvpn_possible"])
    require(done.returncode == 0, done.stderr.strip())


def with_server(case, directory, server, command):
    """Starts the server of `directory`/`server`.conf and runs a shell command in
    `directory`."""
    script = f"{SOURCE} trap server_stop EXIT; server_start {shlex.quote(str(directory))} {server}"
    done = run(["bash", "-c", f"{script} && {command}"], cwd=directory, timeout=5 * TIMEOUT_S)
    case.assertEqual(done.returncode, 0, done.stderr)


def connects(profile, *options):
    """Returns the shell command that asserts that the real client connects without
    other input."""
    return shlex.join(["client_connects", str(profile), *map(str, options)])


def connects_with_newer(profile):
    """Returns the same for OpenVPN 2.7, which has a root of its own. It tries each address of
    `localhost` for a while."""
    command = connects(profile, "--hand-window", 10)
    return f"OPENVPN={shlex.quote(f'{HARNESS}/clients.sh run openvpn')} {command}"


def fails(profile, pattern, *options):
    """Returns the shell command that asserts that the real client fails and logs a
    line that matches `pattern`."""
    return shlex.join(["client_fails", str(profile), pattern, *map(str, options)])


def crl_text(file):
    """Returns the text of all lists of revoked certificates in a file."""
    return must(["openssl", "storeutl", "-crls", "-text", "-noout", file])
