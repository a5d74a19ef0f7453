"""Clocks that libfaketime sets while real nodes run."""

from pathlib import Path

from processes import require_dynamic

LIBRARY = "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1"


class Clock:
    """The clock of one machine. Programs that run with its environment see it, and see
    at once when it is set. Their monotonic clocks stay right."""

    def __init__(self, world):
        require_dynamic()
        self.file = world.dir / "clock"
        self.set("+0")
        # The loader would ignore a missing library, and the program would see the right time.
        assert Path(LIBRARY).exists(), f"{LIBRARY} is missing: make test-deps"
        self.environment = {
            "LD_PRELOAD": LIBRARY,
            "FAKETIME_TIMESTAMP_FILE": str(self.file),
            "FAKETIME_NO_CACHE": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        }

    def set(self, time):
        """Sets the clock, relative to the right time or to an absolute one."""
        # Replaced as a whole: a program must not read half of it.
        new = self.file.with_suffix(".new")
        new.write_text(f"{time}\n")
        new.replace(self.file)


def shifted(offset):
    """Returns the start of a command whose clock is off by `offset`, such as "-1d". The program `faketime`
    would fail if a killed process with its ID has left a semaphore behind."""
    assert Path(LIBRARY).exists(), f"{LIBRARY} is missing: make test-deps"
    return ["env", f"LD_PRELOAD={LIBRARY}", f"FAKETIME={offset}"]


def remove_shared_memory():
    """Removes what libfaketime has left behind of processes that were killed."""
    for file in Path("/dev/shm").glob("*faketime_s?m_*"):
        if not Path("/proc", file.name.rpartition("_")[2]).exists():
            file.unlink(missing_ok=True)
