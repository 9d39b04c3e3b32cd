"""Decides which proof a verified read uses, and therefore what its result guarantees.

docs/internals/proofs.md explains why each proof exists. sdk/testdata/proof_choice.json lists the
decisions, which the Go and TypeScript clients share. `ProofDriver` gathers the facts for
`choose_proof`, and asks again when the server declines a proof.
"""

from collections.abc import Container
from datetime import datetime
from typing import Literal, NamedTuple

from ._encoding import AsOf
from ._results import Checkpoint, Proven

type ProofKind = Literal[
    # Shows that an entry is in the ledger, and nothing about other entries.
    "inclusion",
    # Shows that the results are in the ledger. A member signs that they are complete and current,
    # because a proof of that would show other tenants' keys.
    "answer",
    # Shows the results and their neighbors in every segment, in one request.
    "state",
    # Shows the same in JSON. It is larger and can take several requests, but archive readers and
    # replicas can make it, and it can select by time.
    "segments",
    # The records of all entries in seq order, which the client searches itself.
    "bundles",
]

ReadKind = Literal[
    "key",  # one version of each of some keys: get, get_many, a transaction, a write's conditions
    "history",  # the versions of a key
    "range",  # the live keys of a range
    "query",  # the documents that an index selects
    "query_page",  # a page of a query that did not begin with a signed answer
    "changes",  # the puts and deletes in seq order: entries, watch
    "records",  # like changes, with the ledger's own records if the access key can see them
    "size_at_time",  # the number of entries up to a time
    "comparison",  # a read that only checks another proof, such as a new evidence file
]

# How a read selects the state. "version" selects exactly one version, as in get(key, seq=...).
ReadPoint = Literal["newest", "seq", "time", "version"]


class ProofRequest(NamedTuple):
    """What the choice of a proof needs to know about a read."""

    read: ReadKind
    at: ReadPoint = "newest"


class AccessScope(NamedTuple):
    """What the ledger has proven about the client's access key. By default it has no limits."""

    has_prefixes: bool = False
    has_neighbor_proofs: bool = False  # It may fetch segment proofs despite its prefixes.


class ProofOptions(NamedTuple):
    """The caller's consent to a weaker guarantee."""

    signed_answers: bool = False  # the client's argument of that name


class Choice(NamedTuple):
    """A proof, and the guarantee that it gives a result. See `Proven`."""

    proof: ProofKind
    guarantee: Literal["current", "inclusion"]
    is_signed: bool = False
    # The signed answer is acceptable whatever the access key. Otherwise the choice holds only as
    # long as the access key has prefixes.
    has_consent: bool = False

    def to_proven(self, checkpoint: Checkpoint, as_of: int | None = None) -> Proven:
        """Return what the proof shows about a result, once the caller has verified it."""
        return Proven(self.guarantee, checkpoint, as_of, self.is_signed)


INCLUSION = Choice("inclusion", "inclusion")
TENANT_ANSWER = Choice("answer", "current", is_signed=True)
CONSENTED_ANSWER = Choice("answer", "current", is_signed=True, has_consent=True)
STATE = Choice("state", "current")
SEGMENTS = Choice("segments", "current")
BUNDLES = Choice("bundles", "current")


def choose_proof(
    request: ProofRequest,
    scope: AccessScope,
    options: ProofOptions,
    declined: Container[ProofKind],
) -> Choice | None:
    """Return the proof that a read must use and its guarantee, or None if the read must fail.

    `declined` has the proofs that the server has already declined for this read.

    A server can decline any proof, so declining must gain it nothing. The two weaker proofs
    therefore come first, and only the request, the proven scope and the caller's options select
    them. For one scope, every fallback gives a guarantee that is at least as strong.

    A 403 does not change the scope, but makes the client prove it again. The read continues with a
    signed answer only if the ledger then proves that the client's own credential has prefixes.
    """
    read = request.read
    is_key_or_history = read in ("key", "history")
    needs_bundles = read in ("changes", "records", "size_at_time")

    # An exact version never changes, so inclusion is all there is to prove.
    # The server declines by reporting "not found", which inclusion cannot prove.
    if is_key_or_history and request.at == "version" and "inclusion" not in declined:
        return INCLUSION

    # An access key with prefixes may not see the neighbors that a full proof shows. Any other
    # needs the caller's consent, unless the answer only checks another proof and is not returned.
    # The server declines if no member that it can reach has the signing key.
    has_consent = options.signed_answers or read == "comparison"
    accepts_answer = scope.has_prefixes or has_consent
    if accepts_answer and _can_answer(read, scope) and "answer" not in declined:
        return CONSENTED_ANSWER if has_consent else TENANT_ANSWER

    if read == "comparison":
        # It exists to check a proof against a member's own read, and has no substitute.
        return None
    shows_other_tenants = scope.has_prefixes and (needs_bundles or not scope.has_neighbor_proofs)
    if "answer" in declined and shows_other_tenants:
        # The remaining proofs show keys that this access key may not see. A read that no answer
        # can hold continues with any access key: the server denies what that may not see.
        return None
    if needs_bundles:
        # Segments are sorted by key, so only the bundles show that no seq was left out.
        return None if "bundles" in declined else BUNDLES

    # A state proof shows other tenants' records, and cannot select by time.
    # The server declines if it cannot cover the newest entries, as at the end of an archive.
    can_use_state = not scope.has_prefixes and request.at != "time"
    if can_use_state and "state" not in declined:
        return STATE

    # The server declines if the proof needs a segment that it cannot record or sign.
    if "segments" not in declined:
        return SEGMENTS

    # The versions of one key could still be found in the entries after the last segment. This
    # client has no such search, so it never counts a segment proof as declined.
    if is_key_or_history and "bundles" not in declined:
        return BUNDLES
    return None


def _can_answer(read: ReadKind, scope: AccessScope) -> bool:
    """Report whether a signed answer can hold the result of a read."""
    if read == "records":
        # An answer has only puts and deletes, which is all that an access key with prefixes sees.
        return scope.has_prefixes
    # The pages of answers and of the other proofs have different cursors.
    return read != "query_page"


def point_of(as_of: AsOf) -> ReadPoint:
    if as_of is None:
        return "newest"
    return "time" if isinstance(as_of, datetime) else "seq"
