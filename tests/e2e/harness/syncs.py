"""What a command leaves to chance: files and names that it wrote and did not sync.

A power failure may take back everything that was not synced: the bytes of a file, and the
names in a directory. strace shows both.
"""

import os
import re
from pathlib import Path

CALLS = (
    "open,openat,creat,write,writev,pwrite64,pwritev,ftruncate,truncate,fallocate,"
    "mkdir,mkdirat,rename,renameat,renameat2,link,linkat,symlink,symlinkat,"
    "unlink,unlinkat,rmdir,fsync,fdatasync"
)
WRITES = ("write", "writev", "pwrite64", "pwritev", "ftruncate", "fallocate")
LINE = re.compile(r"(?P<pid>\d+) +(?:<\.\.\. \w+ resumed>(?P<rest>.*)|(?P<call>\w+\(.*))")


def strace(log, *options):
    """Returns the strace command that writes the trace which `unsynced` reads."""
    return ["strace", "-f", "-y", "-s", "0", "-e", f"trace={CALLS}", "-o", str(log), *options]


def successful_calls(trace):
    """Returns the name, the text and the first and last line of each call."""
    begun = {}
    for number, line in enumerate(trace.splitlines()):
        found = LINE.fullmatch(line)
        if not found:
            continue
        pid, text, start = found["pid"], found["call"], number
        if text is None:
            text, start = begun.pop(pid)
            text += found["rest"]
        if text.endswith("<unfinished ...>"):
            begun[pid] = text.removesuffix("<unfinished ...>"), start
        elif not re.search(r"\) += -1 ", text):
            yield text.partition("(")[0], text, start, number


class Unsynced:
    """Files and names that were changed, with the line of the last change."""

    def __init__(self, cwd, existing, written):
        self.cwd, self.seen = Path(cwd), set(existing)
        self.files, self.names = dict.fromkeys(written, -1), dict.fromkeys(written, -1)

    def paths(self, text):
        """Returns the absolute paths that a call names."""
        named = re.findall(r'(?:(?:AT_FDCWD|\d+)<([^>]*)>, )?"([^"]*)"', text)
        return [Path(os.path.normpath(self.cwd / base / name)) for base, name in named]

    def take(self, call, text, start, end):
        if call in WRITES:
            self.files[self.descriptor(text)] = end
        elif call in ("fsync", "fdatasync"):
            self.sync(self.descriptor(text), start)
        elif call in ("open", "openat", "creat"):
            path = Path(re.search(r"= \d+<(.*)>$", text)[1])
            if "O_CREAT" in text and path not in self.seen:
                self.name(path, end)
            if "O_TRUNC" in text:
                self.files[path] = end
        elif call in ("unlink", "unlinkat", "rmdir"):
            self.forget(self.paths(text)[-1])
        elif call.startswith("rename"):
            self.move(*self.paths(text), end)
        else:
            self.name(self.paths(text)[-1], end)

    def descriptor(self, text):
        return Path(re.search(r"\(\d+<([^>]*)>", text)[1])

    def name(self, path, end):
        self.names[path] = end
        self.seen.add(path)

    def sync(self, path, start):
        """A sync covers what was complete when it began."""
        if self.files.get(path, start) < start:
            del self.files[path]
        for name in [one for one, end in self.names.items() if one.parent == path]:
            if self.names[name] < start:
                del self.names[name]

    def forget(self, path):
        for changed in self.files, self.names:
            changed.pop(path, None)
        self.seen.discard(path)

    def move(self, old, new, end):
        for changed in self.files, self.names:
            for path in [one for one in changed if one.is_relative_to(old)]:
                changed[new / path.relative_to(old)] = changed.pop(path)
        self.name(new, end)

    def left(self):
        """Returns what still exists and may be lost."""
        lost = [f"bytes of {path}" for path in self.files if path.is_file()]
        lost += [f"name {path}" for path in self.names if os.path.lexists(path)]
        # ufw takes its lock even to list the rules, and /run does not outlive a power failure.
        return [one for one in lost if not one.endswith(" /run/ufw.lock")]


def unsynced(log, cwd, existing, written=()):
    """Returns what a power failure may take back of what a traced command wrote.
    `existing` are the paths that existed before. Of these, another program has written
    `written`, and the command is to sync them."""
    state = Unsynced(cwd, existing, written)
    for call in successful_calls(log.read_text()):
        state.take(*call)
    return state.left()
