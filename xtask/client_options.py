"""Writes crates/jeton-core/src/profile/client_options.txt: what each client does with each option, read from
the sources of OpenVPN.

    client_options.py OPENVPN OPENVPN3     two git checkouts

`test_clients.py` compares the table with the real clients."""

import re
import subprocess
import sys
from pathlib import Path

TABLE = Path(__file__).parents[1] / "crates/jeton-core/src/profile/client_options.txt"
BRANCHES = {"2.6": "release/2.6", "2.7": "release/2.7"}
HEAD = """\
# What clients do with the options of a profile. Written by xtask/client_options.py from
# {sources}.
#
# 2.6, 2.7: how many arguments OpenVPN takes, `1+` without a limit. `server`: not in a client's
# configuration. With `c`, also in <connection>; with `w`, on Windows only; with `x`, it starts a
# program. `-`: unknown, or no longer supported.
# 3: `yes` if the core of OpenVPN Connect accepts it, or else why not.
#
"""

# What distributions leave out when they build OpenVPN, and what only Windows has.
NOT_BUILT = ("ENABLE_IPROUTE", "ENABLE_SELINUX", "ENABLE_PREDICTION_RESISTANCE")
WINDOWS = r"ifdef _WIN32|if defined\((_WIN32\)( \|\| defined\(TARGET_ANDROID\))?$|ENABLE_CRYPTOAPI)"

# Options that openvpn3 accepts, but that OpenVPN 2 has removed or never had.
ONLY_IN_CORE = {"allow-password-save", "block-ipv4", "key-method", "remote-cache-lifetime", "sni", "tls-remote"}

# In openvpn3, the sets of options that stop a client, and what the table calls them.
REFUSALS = {
    "removedOptions": "removed",
    "serverOnlyOptions": "server",
    "standalone_options": "command",
    "pushonlyoptions": "push",
}


def git(checkout, *words):
    done = subprocess.run(["git", "-C", checkout, *words], capture_output=True, check=True)
    return done.stdout.decode(errors="replace")


def lines_with_conditions(text):
    """Yields each line of C, and the `#if` conditions around it."""
    conditions = ()
    for line in text.splitlines():
        match = re.match(r"\s*#\s*(if\w*|el\w+|endif)\b(.*)", line)
        if not match:
            yield line, conditions
        elif match[1].startswith("if"):
            conditions = (*conditions, match[1] + match[2])
        elif match[1] == "endif":
            conditions = conditions[:-1]
        else:
            conditions = (*conditions[:-1], "else")


def handlers(text):
    """Yields the condition and the unconditional body of each option in `add_option`, and
    whether it is for Windows only."""
    lines = list(lines_with_conditions(text[text.index("\nadd_option(") :]))
    starts = [at for at, (line, _) in enumerate(lines) if re.match(r"    (else )?if \(", line)]
    for start, end in zip(starts, [*starts[1:], len(lines)]):
        at, (condition, around) = start, lines[start]
        while condition.count("(") != condition.count(")"):
            at += 1
            condition += lines[at][0]
        body = [line for line, inside in lines[at + 1 : end] if inside == around]
        if not any(word in " ".join(around) for word in NOT_BUILT):
            is_windows = any(re.match(WINDOWS, condition) for condition in around)
            yield condition, body, is_windows


def openvpn2(text):
    """Returns the column of OpenVPN 2 by option."""
    found = {}
    for condition, body, is_windows in handlers(text):
        # `setenv opt` is a prefix of other options.
        if 'streq(p[1], "opt")' in condition:
            continue
        names = re.findall(r'streq\(p\[0\], "([^"]+)"\)', condition)
        plain = re.sub(r"streq\([^)]*\)", "", condition)
        needed = [int(at) for at in re.findall(r"(?<!!)p\[([1-9])\]", plain)]
        excluded = [int(at) - 1 for at in re.findall(r"!p\[(\d+)\]", plain)]
        least, most = max(needed, default=0), min(excluded, default=None)
        if most is not None and most < least:
            least, most = most, least
        permission = " ".join(re.findall(r"VERIFY_PERMISSION\((.*?)\);", " ".join(body)))
        # Servers push these, or set them for one client.
        is_for_servers = set(re.findall("OPT_P_(\\w+)", permission)) in ({"INSTANCE"}, {"PULL_MODE"})
        flags = "c" * ("OPT_P_CONNECTION" in permission)
        flags += "x" * (least > 0 and bool(re.search("OPT_P_(SCRIPT|PLUGIN)", permission)))
        stops = any(re.match(r"        (goto err|msg\(M_(FATAL|USAGE))", line) for line in body)
        for name in names:
            if is_for_servers:
                found.setdefault(name, []).append(None)
            elif not stops:
                found.setdefault(name, []).append((least, most, flags, is_windows))
    columns = {}
    for name, forms in found.items():
        if None in forms:
            columns[name] = "server"
            continue
        # The form for Windows may count its arguments later, in its body.
        forms = [form for form in forms if not form[3]] or forms
        least = min(form[0] for form in forms)
        most = max((99 if form[1] is None else form[1]) for form in forms)
        count = f"{least}+" if most == 99 else f"{least}-{most}" if most > least else str(least)
        windows = "w" * all(form[3] for form in forms)
        columns[name] = count + windows + max(form[2] for form in forms)
    needing = re.findall(r'"([^"]*?) requires (?:--mode server|TCP server mode)', text)
    names = re.findall(r"--([a-z0-9-]+)", " ".join(needing))
    # Since 2.7, macros write these messages.
    _, _, rest = text.partition('"--%s requires --mode server"')
    names += re.findall(r'MUST_BE_\w+\([^;]*?"([a-z0-9-]+)"\)', rest.partition("SSL/TLS mode sanity")[0])
    columns |= {name: "server" for name in names if name in columns}
    return columns


def openvpn3(checkout, names):
    """Returns the column of OpenVPN 3 by option."""
    files = git(checkout, "ls-tree", "-r", "--name-only", "HEAD", "openvpn").split()
    # Phones and macOS refuse options that only Windows reads.
    files = [file for file in files if not re.search("/(server|win)/|continuation", file)]
    sources = {file: git(checkout, "show", f"HEAD:{file}") for file in files}
    rules = sources["openvpn/client/cliopt.hpp"]
    sets = {}
    pattern = r"std::unordered_set<std::string> settings_(\w+) = \{(.*?)\};"
    for match in re.finditer(pattern, rules, re.S):
        sets[match[1]] = set(re.findall(r'"([^"]+)"', re.sub(r"/\*.*?\*/", "", match[2], flags=re.S)))
    sources["openvpn/client/cliopt.hpp"] = re.sub(pattern, "", rules, flags=re.S)
    # A comparison is about the options that a server pushes.
    mentioned = re.findall(r'(?<!== )"([a-z][a-z0-9-]+)"', "\n".join(sources.values()))
    ignored = sets["ignoreWithWarning"] | sets["ignoreSilently"]
    ignored |= sets["feature_not_implemented_warn"] | sets["script_plugin_feature"]
    # These are refused by code of their own.
    unsupported = sets["feature_not_implemented_fatal"] | {"fragment", "push-continuation", "secret"}
    columns = {}
    for name in names | sets["removedOptions"]:
        refused = [word for key, word in REFUSALS.items() if name in sets[key]]
        if name in ignored or name in ("ping", "ping-restart"):
            columns[name] = "yes"
        elif refused:
            columns[name] = refused[0]
        elif name in unsupported or name.startswith("management"):
            columns[name] = "no"
        else:
            columns[name] = "yes" if name in mentioned else "no"
    return columns


def main(openvpn, core):
    columns = {
        version: openvpn2(git(openvpn, "show", f"{branch}:src/openvpn/options.c"))
        for version, branch in BRANCHES.items()
    }
    commits = [
        f"openvpn {branch} {git(openvpn, 'rev-parse', '--short=7', branch).strip()}"
        for branch in BRANCHES.values()
    ]
    commits.append(f"openvpn3 {git(core, 'rev-parse', '--short=7', 'HEAD').strip()}")
    names = {name for column in columns.values() for name in column} - {"connection", "help"}
    columns["3"] = openvpn3(core, names | ONLY_IN_CORE)
    lines = [HEAD.format(sources=",\n# ".join([", ".join(commits[:2]), commits[2]]))]
    row = "{:<40}{:<8}{:<8}{}\n".format
    lines.append(row("option", *columns))
    for name in sorted(columns["3"]):
        lines.append(row(name, *(column.get(name, "-") for column in columns.values())))
    TABLE.write_text("".join(lines))


if __name__ == "__main__":
    main(*sys.argv[1:])
