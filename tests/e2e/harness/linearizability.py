"""Decides whether the responses about one link fit a single counter that grants N uses, one after
the other: whether they are linearizable (Herlihy and Wing, 1990)."""

import collections
import math

# What a client saw: when it asked, when the answer came, and whether that was "granted", "used up"
# or "unknown". A use whose outcome is unknown may still be granted at any later time.
Operation = collections.namedtuple("Operation", "requested answered outcome")


def violation(limit, operations):
    """Returns what does not fit a counter with this limit, or `None`."""
    granted = [one for one in operations if one.outcome == "granted"]
    unknown = [one for one in operations if one.outcome == "unknown"]
    refusals = [one.answered for one in operations if one.outcome == "used up"]
    if len(granted) > limit:
        return f"{len(granted)} uses were granted"
    # By then, all uses were granted.
    over = min(refusals, default=math.inf)
    if any(one.requested > over for one in granted):
        return "a use was granted after the link was used up"
    possible = len(granted) + sum(one.requested <= over for one in unknown)
    if refusals and possible < limit:
        return f"the link was used up after {possible} uses"
    return None


def forbidden(operations, changes, grace_s=0):
    """Returns the operations that these changes of a link do not explain. The outcome of a change is
    "allowed" or "denied", and it has taken effect by the time of its answer, if ever. A node may go
    on granting for `grace_s` after a denial."""
    denials = [one for one in changes if one.outcome == "denied"]
    first_denial = min((one.requested for one in denials), default=math.inf)

    def end(allowed):
        later = (one.answered for one in denials if one.requested > allowed.answered)
        return min(later, default=math.inf) + grace_s

    spans = [(one.requested, end(one)) for one in changes if one.outcome == "allowed"]

    def is_explained(one):
        if one.outcome == "granted":
            return any(begin <= one.answered and one.requested <= end for begin, end in spans)
        return one.outcome == "unknown" or first_denial <= one.answered

    return [one for one in operations if not is_explained(one)]


def fits(limit, operations):
    """Returns `True` if the operations fit the counter in any order. It tries all orders (Wing and
    Gong, 1993; Lowe, 2017), so it is slow."""
    seen = set()

    def search(left, used):
        if all(operations[one].outcome == "unknown" for one in left):
            return True
        if (left, used) in seen:
            return False
        seen.add((left, used))
        ends = [operations[one].answered for one in left if operations[one].outcome != "unknown"]
        for one in left:
            operation = operations[one]
            if operation.requested > min(ends):
                continue
            if operation.outcome == "used up" and used < limit:
                continue
            if operation.outcome != "used up" and used == limit:
                continue
            if search(left - {one}, used + (operation.outcome != "used up")):
                return True
        return False

    return search(frozenset(range(len(operations))), 0)
