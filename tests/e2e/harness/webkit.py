"""WebKitGTK, which has the engine of Safari, driven over WebDriver on a virtual screen."""

import contextlib
import http.client
import json
import os
import signal
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from processes import TIMEOUT_S, free_port, wait_until

# Source: W3C WebDriver, section 12, "web element identifier".
ELEMENT = "element-6066-11e4-a52e-4f735466cecf"


class WebDriverError(AssertionError):
    """The driver has refused a command."""


class WebKit:
    """One browser window, without cookies or history. It accepts every HTTPS certificate."""

    def __init__(self, port: int) -> None:
        self.port, self.path = port, "/session"
        capabilities = {"alwaysMatch": {"acceptInsecureCerts": True}}
        self.path += "/" + self.command("", capabilities=capabilities)["sessionId"]

    def command(self, path: str, method: str = "POST", **parameters: Any) -> Any:
        """Sends a command of the session, and returns its value."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=2 * TIMEOUT_S)
        with contextlib.closing(connection):
            connection.request(method, self.path + path, json.dumps(parameters))
            response = connection.getresponse()
            value = json.load(response)["value"]
        if response.status != 200:
            raise WebDriverError(f"{path}: {value}")
        return value

    def visit(self, url: str) -> None:
        self.command("/url", url=url)
        # The driver answers before the page's modules have run.
        self.wait_for("document.readyState === 'complete'")

    def evaluate(self, expression: str) -> Any:
        """Returns the value of a JavaScript expression, whatever the page's policy for scripts."""
        return self.command("/execute/sync", script=f"return {expression}", args=[])

    def wait_for(self, expression: str) -> Any:
        """Returns the value of `expression` as soon as it is true."""

        def value() -> Any:
            # The driver refuses scripts while one page gives way to the next.
            with contextlib.suppress(WebDriverError):
                return self.evaluate(expression)
            return None

        return wait_until(expression, value)

    def wait_for_text(self, text: str) -> None:
        """Waits until a page that shows `text` has loaded, with its modules."""
        has_text = f"document.body.innerText.includes({json.dumps(text)})"
        self.wait_for(f"document.readyState === 'complete' && {has_text}")

    def click(self, selector: str) -> None:
        """Clicks with the pointer, and fails if something covers the element."""
        element = self.command("/element", using="css selector", value=selector)
        self.command(f"/element/{element[ELEMENT]}/click")


@contextlib.contextmanager
def process_group(command: list[str], **options: Any) -> Iterator[subprocess.Popen[str]]:
    """Runs `command` until the block ends, and then ends it with its children."""
    with subprocess.Popen(command, start_new_session=True, text=True, **options) as process:
        try:
            yield process
        finally:
            os.killpg(process.pid, signal.SIGTERM)


def is_listening(port: int) -> bool:
    with contextlib.suppress(ConnectionRefusedError), socket.create_connection(("127.0.0.1", port)):
        return True
    return False


@contextlib.contextmanager
def open_webkit(home: Path) -> Iterator[WebKit]:
    """Starts a browser that keeps its files and its log in `home`."""
    with contextlib.ExitStack() as stack:
        log = stack.enter_context((home / "webkit.log").open("w"))
        # Xvfb prints the number of a free display when it is ready.
        xvfb = "Xvfb -displayfd 1 -screen 0 1280x900x24 -nolisten tcp -nolisten unix".split()
        screen = stack.enter_context(process_group(xvfb, stdout=subprocess.PIPE, stderr=log))
        display = screen.stdout.readline().strip()
        assert display, (home / "webkit.log").read_text()

        port = free_port()
        environment = {"PATH": os.environ["PATH"], "HOME": str(home), "DISPLAY": f":{display}"}
        driver = ["WebKitWebDriver", f"--port={port}"]
        stack.enter_context(process_group(driver, env=environment, stdout=log, stderr=log))
        wait_until("WebKit's driver", lambda: is_listening(port))
        yield WebKit(port)
