"""HTTP as bytes: requests that no client would tidy up, and responses as they arrive."""

import http.client
import re
import ssl

REST = "/rest/GetProfileViaToken"
LINK = r"https://localhost:\d+/rest/GetProfileViaToken\?token=[A-Za-z0-9_-]+"


def request(target, method="GET", headers=()):
    """Returns the bytes of a request that closes its connection."""
    lines = [f"{method} {target} HTTP/1.1", "Host: localhost", "Connection: close", *headers]
    return "".join(f"{line}\r\n" for line in [*lines, ""]).encode()


class Response:
    """The response to one request. Its status is `None` if the connection was
    closed without a response."""

    def __init__(self, status=None, head=b"", body=b"", is_complete=False):
        self.status, self.head, self.body, self.is_complete = status, head, body, is_complete

    @classmethod
    def read(cls, connection, is_head=False):
        reader = http.client.HTTPResponse(connection, method="HEAD" if is_head else None)
        try:
            reader.begin()
            body = reader.read()
            is_complete = True
        except http.client.IncompleteRead as cut:
            body, is_complete = cut.partial, False
        except (http.client.HTTPException, ConnectionError, ssl.SSLError):
            return cls()
        head = "".join(f"{name.lower()}: {value}\n" for name, value in reader.getheaders())
        return cls(reader.status, head, body, is_complete)

    def header(self, name):
        found = re.search(rf"(?m)^{name.lower()}: (.*)$", self.head)
        return found and found[1]

    @property
    def is_profile(self):
        """`True` if a complete profile was received."""
        return self.status == 200 and self.is_complete and b"\nremote " in self.body

    @property
    def comparable(self):
        """Everything that a client can compare, except the date. Header order is
        random in every response, so it is left out."""
        lines = self.head.splitlines()
        return self.status, sorted(line for line in lines if line[:5] != "date:"), self.body

    def __repr__(self):
        return f"Response({self.status}, {self.head!r}, {self.body[:300]!r})"
