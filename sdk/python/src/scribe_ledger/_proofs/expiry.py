"""Distinguishes an expiry from the erasure of a person, by the `erased_through` of a status.

A period is a block of generations, and no key has one of its last two. An expiry ends on the first
of those if the person was never erased, and otherwise on the second.
"""

_PERIOD_GENERATIONS = 1 << 20
_EXPIRED_ONLY = _PERIOD_GENERATIONS - 2


def is_expiry(erased_through: int) -> bool:
    """Report whether a subject's latest erasure was an expiry, which leaves newer values."""
    return erased_through % _PERIOD_GENERATIONS >= _EXPIRED_ONLY


def was_erased(erased_through: int) -> bool:
    """Report whether the person was ever erased. An expiry does not count."""
    return erased_through > 0 and erased_through % _PERIOD_GENERATIONS != _EXPIRED_ONLY
