"""Decides whether a verified receipt shows the erasure of a person."""

from ._errors import ScribeError
from ._lazy import public
from ._results import ErasureReceipt


@public
class NotErasedError(ScribeError):
    """A receipt is genuine, but shows only an expiry or a pending erasure.

    A caller that accepts those uses `receipt`, which is verified.
    """

    receipt: ErasureReceipt


def require_erasure(receipt: ErasureReceipt) -> ErasureReceipt:
    """Return a receipt that shows a complete erasure, or raise NotErasedError."""
    if receipt.complete and not receipt.expired:
        return receipt

    error = NotErasedError(_describe_shortfall(receipt))
    error.receipt = receipt
    raise error


def _describe_shortfall(receipt: ErasureReceipt) -> str:
    if not receipt.expired:
        return (
            "the receipt is for a pending erasure, whose keys are not destroyed yet; "
            "fetch a new receipt once they are"
        )

    expiry = "the receipt is for an expiry, which leaves newer values readable"
    if not receipt.was_erased:
        return f"{expiry}; the subject was not erased"
    # That erasure does not count, because the receipt shows neither its time nor what it covered.
    return (
        f"{expiry}; the subject was erased earlier, but may have been written to since: "
        "use the receipt of that erasure, or erase the subject again"
    )
