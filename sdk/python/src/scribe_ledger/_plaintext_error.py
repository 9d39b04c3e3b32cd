"""Fails an erasure or a closing that leaves versions in plaintext."""

from ._errors import ScribeError
from ._lazy import public
from ._results import ErasureReceipt, Plaintext
from ._tenants import TenantClosure


@public
class PlaintextError(ScribeError):
    """An erasure or a closing has taken effect, but leaves versions in plaintext, or may.

    `plaintext` counts them. An erasure has its verified `receipt`, and a closing its `closure`.
    `accept_plaintext=True` accepts such a result.
    """

    plaintext: Plaintext
    receipt: ErasureReceipt | None = None
    closure: TenantClosure | None = None


def require_no_plaintext(
    plaintext: Plaintext,
    *,
    receipt: ErasureReceipt | None = None,
    closure: TenantClosure | None = None,
) -> None:
    """Raise PlaintextError if the search has found plaintext, or could not rule it out."""
    if not plaintext.count and not plaintext.incomplete:
        return

    done = "the tenant was closed" if closure else "the subject was erased"
    error = PlaintextError(f"{done}, but {_describe(plaintext)}")
    error.plaintext = plaintext
    error.receipt = receipt
    error.closure = closure
    raise error


def _describe(plaintext: Plaintext) -> str:
    if not plaintext.count:
        return (
            f"the search for versions in plaintext failed: {plaintext.incomplete}; "
            "try again, or pass accept_plaintext=True"
        )
    versions = "version" if plaintext.count == 1 else "versions"
    return (
        f"keys that had a subject still have {plaintext.count} {versions} in plaintext, "
        "which nothing can remove; to accept that, pass accept_plaintext=True"
    )
