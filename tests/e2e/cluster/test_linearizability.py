"""The rule that judges the histories of the chaos test agrees with a search of all orders."""

import math
import random
import unittest

from linearizability import Operation, fits, forbidden, violation

OUTCOMES = ["granted", "used up", "unknown"]
HISTORIES = 50_000


def random_history(rng):
    operations = []
    for _ in range(rng.randrange(1, 8)):
        requested = rng.randrange(12)
        answered = requested + rng.randrange(6)
        operations.append(Operation(requested, answered, rng.choice(OUTCOMES)))
    return operations


class Rule(unittest.TestCase):
    def test_agrees_with_a_search_of_all_orders(self):
        rng = random.Random(1)
        bad = 0
        for _ in range(HISTORIES):
            limit, history = rng.randrange(1, 5), random_history(rng)
            found = violation(limit, history)
            self.assertEqual(found is None, fits(limit, history), (limit, history, found))
            bad += found is not None
        self.assertTrue(HISTORIES / 5 < bad < HISTORIES * 4 / 5, bad)

    def test_names_what_is_wrong(self):
        granted = Operation(0, 1, "granted")
        late = Operation(5, 6, "granted")
        refused = Operation(2, 3, "used up")
        for limit, history, expected in (
            (1, [granted, late], "2 uses were granted"),
            (2, [granted, refused, late], "a use was granted after the link was used up"),
            (2, [granted, refused], "the link was used up after 1 uses"),
            (2, [granted, refused, Operation(0, 9, "unknown")], None),
            (1, [granted, refused], None),
        ):
            self.assertEqual(violation(limit, history), expected)

    def test_finds_a_grant_after_a_denial_and_a_refusal_before_it(self):
        changes = [Operation(1, 2, "allowed"), Operation(10, 12, "denied")]
        for operation, more, grace_s, is_forbidden in (
            (Operation(0, 0.5, "granted"), [], 0, True),
            (Operation(11, 20, "granted"), [], 0, False),
            (Operation(13, 14, "granted"), [], 0, True),
            (Operation(13, 14, "granted"), [], 2, False),
            (Operation(13, 14, "granted"), [Operation(9, 11, "allowed")], 0, False),
            (Operation(13, 14, "granted"), [Operation(15, 16, "allowed")], 0, True),
            (Operation(8, 9, "granted"), [Operation(3, math.inf, "denied")], 0, False),
            (Operation(8, 9, "revoked"), [], 0, True),
            (Operation(8, 11, "revoked"), [], 0, False),
        ):
            found = forbidden([operation], changes + more, grace_s)
            self.assertEqual(bool(found), is_forbidden, (operation, more))
