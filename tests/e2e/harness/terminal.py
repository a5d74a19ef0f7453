"""A person at a terminal, who answers the questions of a command."""

import os
import pty
import re
import select
import subprocess
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress

from processes import TIMEOUT_S


def converse(
    command: Sequence[str | os.PathLike[str]],
    environment: Mapping[str, str],
    dialogue: Iterable[tuple[str, str]],
) -> tuple[int, str]:
    """Waits for the end of each question, and types its answer. Returns the exit code and the screen."""
    ours, theirs = pty.openpty()
    process = subprocess.Popen(command, env=environment, stdin=theirs, stdout=theirs, stderr=theirs)
    screen = ""
    try:
        for awaited, answer in dialogue:
            new = ""
            while not new.endswith(awaited):
                assert select.select([ours], [], [], TIMEOUT_S)[0], screen + new
                new += os.read(ours, 4096).decode()
            screen += new
            os.write(ours, answer.encode())
        return process.wait(TIMEOUT_S), screen
    finally:
        process.kill()
        os.close(ours)
        os.close(theirs)


def press_enter(
    command: Sequence[str | os.PathLike[str]], environment: Mapping[str, str]
) -> tuple[int, str]:
    """Presses Enter at every question. Returns the exit code and the screen."""
    ours, theirs = pty.openpty()
    process = subprocess.Popen(command, env=environment, stdin=theirs, stdout=theirs, stderr=theirs)
    os.close(theirs)
    screen = b""
    try:
        # Reading fails once the command has closed the terminal.
        with suppress(OSError):
            while True:
                assert select.select([ours], [], [], TIMEOUT_S)[0], screen.decode()
                screen += os.read(ours, 4096)
                if screen.endswith((b"]: ", b"] ")):
                    os.write(ours, b"\n")
        return process.wait(TIMEOUT_S), screen.decode()
    finally:
        process.kill()
        os.close(ours)


def paste(
    in_shell: Callable[[str], Sequence[str]],
    environment: Mapping[str, str],
    commands: Sequence[str],
    answers: Mapping[str, str],
) -> tuple[int, str]:
    """Pastes all `commands` at once into an interactive bash, which `in_shell` starts, and answers
    each question that matches a key of `answers`. Returns the last exit code and the screen."""
    # Without line editing, bash leaves the later lines on the terminal, where a question reads them.
    bash = in_shell("PS1='<exit code $?>' exec setsid --ctty --wait bash --norc --noediting -i")
    ours, theirs = pty.openpty()
    process = subprocess.Popen(bash, env=environment, stdin=theirs, stdout=theirs, stderr=theirs)
    screen = ""
    codes: list[str] = []
    try:
        os.write(ours, "".join(f"{command}\n" for command in commands).encode())
        while len(codes) <= len(commands):
            assert select.select([ours], [], [], TIMEOUT_S)[0], screen
            screen += os.read(ours, 4096).decode()
            codes = re.findall(r"<exit code (\d+)>", screen)
            for question, answer in answers.items():
                if re.search(rf"(?:{question})\Z", screen):
                    os.write(ours, f"{answer}\n".encode())
        os.write(ours, b"exit\n")
        process.wait(TIMEOUT_S)
        return int(codes[-1]), screen
    finally:
        process.kill()
        os.close(ours)
        os.close(theirs)


def rows(screen: str) -> int:
    """Returns how many rows of 100 columns the text takes."""
    return sum(len(line) // 100 + 1 for line in screen.splitlines())
