"""Recognizes a response that is not a ledger's, such as a gateway's sign-in page with status 200.

Parsed as a proof, such a page would be a violation, and parsed as a receipt, it could be a success.
The check is loose on purpose: a forgery only has to resemble a response to be verified, and then
rejected as a violation. docs/reference/proofs.md describes the forms.
"""

import re
from collections.abc import Callable

from ._errors import ProtocolError
from ._wire import Request, Response

type Form = Callable[[Response], bool]

_NO_CONTENT = 204
_HASH_BYTES = 32
_CONTROL = re.compile(rb"[\x00-\x08]")
_NOTE = r"^.*\n[0-9]+\n[A-Za-z0-9+/]{40}|\n— \S+ [A-Za-z0-9+/]{80}"


def _has_header(name: str) -> Form:
    return lambda response: name in response.headers


def _matches(pattern: str) -> Form:
    compiled = re.compile(pattern.encode())
    return lambda response: bool(compiled.search(response.body))


def _has_field(*names: str) -> Form:
    """Return the form of a JSON object with one of the fields. The object can be malformed."""
    is_object, has_name = _matches(r"^\s*\{"), _matches(f'"(?:{"|".join(names)})"')
    return lambda response: is_object(response) and has_name(response)


def _is_binary(response: Response) -> bool:
    """Report whether a response is neither text nor an image."""
    if response.headers.get("Content-Type", "").startswith(("text/html", "image/")):
        return False
    if _CONTROL.search(response.body):
        return True
    # A tile of a few hashes often has no control character, but is practically never valid UTF-8.
    try:
        response.body.decode()
    except UnicodeDecodeError:
        return len(response.body) % _HASH_BYTES == 0
    return False


# By a prefix of the method and the path, or of the path alone. The first match applies.
_FORMS: dict[str, Form] = {
    "GET /v1/kv/": _has_header("X-Scribe-Seq"),
    "/v1/watch": _has_header("X-Scribe-From"),
    "/v1/proof/answer": _is_binary,
    "/v1/proof/state": _is_binary,
    "POST /v1/proof/erasure": _has_field("erasures"),
    "/tile/": _is_binary,
    "/v1/proof/": _has_field(
        "checkpoint", "segments", "proof", "to_root", "first_proof", "claim", "subject_id"
    ),
    "/verify/": _has_field("record", "ledger", "leaf_hash"),
    "/checkpoint/key/changes": _has_field("changes"),
    "/checkpoint": _matches(_NOTE),
    "/v1/kv/": _has_field("seq"),
    "/v1/erasable/": _has_field("seq"),
    "/v1/batch": _has_field("first_seq", "tree_size"),
    "/v1/transfers": _has_field("results", "outcome"),
    "/v1/terms/": _has_field("terms"),
    "/v1/units/": _has_field("key", "key_b64"),
    "/v1/stream": _has_field("seq", "first_seq", "tree_size", "detail"),
    "/v1/idempotency/": _has_field("first_seq"),
    "/v1/index": _has_field("entries", "indexes"),
    "/v1/audits": _has_field("audits"),
    "DELETE /v1/admin/": _has_field("name"),
    "/v1/admin/subjects/plaintext": _has_field("count"),
    "/v1/admin/subjects": _has_field("subject_id", "subjects"),
    "/v1/admin/expiry": _has_field("tenants", "paused"),
    "/v1/admin/tenants": _has_field("tenants", "prefixes", "erased"),
    "/v1/admin/keys": _has_field("keys", "role"),
    "/v1/admin/indexes": _has_field("fields"),
    "/v1/": _has_field("entries"),  # The remaining routes are lists.
}


def check_form(request: Request, response: Response) -> None:
    """Raise ProtocolError if a success is not a ledger's response to the request."""
    path = request.target.partition("?")[0]
    if response.status >= 300 or _has_ledger_form(request.method, path, response):
        return
    content_type = response.headers.get("Content-Type", "")
    raise ProtocolError(
        f"not a ledger's response (status {response.status}, content type {content_type!r:.100}): "
        "check the endpoint, and whether a gateway wants a sign-in or is in maintenance"
    )


def _has_ledger_form(method: str, path: str, response: Response) -> bool:
    if response.status == _NO_CONTENT:
        return path == "/v1/proof/access"
    if response.headers.get("Content-Type", "").startswith("application/vnd.scribe."):
        return True
    route = f"{method} {path}"
    for prefix, form in _FORMS.items():
        if route.startswith(prefix) or path.startswith(prefix):
            return form(response)
    return True
