"""Schemathesis hooks: a generator for the `ip-network` format, a filter for
limits on user names and bodies that the schema cannot express, and short waits.
"""

import ipaddress
import json
import re
import unicodedata

import schemathesis
from hypothesis import strategies as st

NAME_BYTES_MAX = 128
BODY_BYTES_MAX = 16 * 1024
WAIT_MAX_S = 30
NAME_FIELDS = {"user", "username", "users", "staff", "disabled", "addresses", "keep"}
ADDRESS_FIELDS = {"email", "mailed_to", "corrects"}
INVISIBLE = re.compile("[\U0001bca0-\U0001bca3\U0001d173-\U0001d17a\U000e0000-\U000e0fff]")


@st.composite
def networks(draw):
    version = draw(st.sampled_from([4, 6]))
    address = draw(st.ip_addresses(v=version))
    prefix = draw(st.integers(0, address.max_prefixlen))
    return str(ipaddress.ip_network((address, prefix), strict=False))


def is_not_mapped(network):
    """Rejects ::ffff:0:0/96: jeton accepts IPv4 networks only in IPv4 notation."""
    address = ipaddress.ip_network(network).network_address
    return getattr(address, "ipv4_mapped", None) is None


schemathesis.openapi.format("ip-network", networks().filter(is_not_mapped))


@schemathesis.hook
def filter_case(context, case):
    """Skips names that are too long only in bytes, because the schema limits characters
    and jeton limits bytes, and names and mail addresses with invisible characters that a
    pattern cannot name. Skips bodies that are too large: schemathesis does not count
    their 413 as a rejection."""
    for field, text in texts([case.path_parameters, case.query, case.body]):
        if field in NAME_FIELDS and is_beyond_the_schema(text):
            return False
        if field in ADDRESS_FIELDS and INVISIBLE.search(text):
            return False
    return not is_too_large(case.body)


@schemathesis.hook
def map_case(context, case):
    """Shortens a valid `wait`. The servers that earlier cases added never report, so jeton
    would wait for all of it, and schemathesis gives up after ten seconds."""
    if isinstance(case.body, dict) and case.body.get("wait") in range(2, WAIT_MAX_S + 1):
        case.body["wait"] = 1
    return case


def texts(value, field=None):
    """Yields each string in `value`, at any depth, with the name of its field."""
    if isinstance(value, str):
        yield field, value
    elif isinstance(value, list):
        for item in value:
            yield from texts(item, field)
    elif isinstance(value, dict):
        for name, item in value.items():
            yield from texts(item, name)


def is_beyond_the_schema(name):
    spellings = (name, unicodedata.normalize("NFC", name))
    length = max(len(spelling.encode("utf-8", "surrogatepass")) for spelling in spellings)
    return len(name) <= NAME_BYTES_MAX < length or bool(INVISIBLE.search(name))


def is_too_large(body):
    is_json = isinstance(body, (dict, list, str))
    return is_json and len(json.dumps(body)) > BODY_BYTES_MAX
