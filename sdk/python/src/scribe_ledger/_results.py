"""The values that calls return."""

import json
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Literal, NamedTuple

from ._cursor import Cursor
from ._errors import ScribeError, erased_error, server_error
from ._serializable import Serializable

FieldType = Literal["text", "number", "time"]


@dataclass(frozen=True, slots=True)
class Checkpoint(Serializable):
    """The root of the ledger's first `size` entries. `note` is its text, with the signatures."""

    origin: str
    size: int
    root: bytes = field(repr=False)
    note: str = field(repr=False, compare=False)


@dataclass(frozen=True, slots=True)
class Proven(Serializable):
    """What a signed checkpoint proves about a result.

    "inclusion" means that the entry is in the ledger. "current" means that, among the first `as_of`
    entries, it is also the version that the request selects, or that the list omits nothing.
    If `signed` is set, the entry is proven, but that selection rests on a member's signature.
    """

    guarantee: Literal["current", "inclusion"]
    checkpoint: Checkpoint
    as_of: int | None = None
    signed: bool = False


@dataclass(frozen=True, slots=True)
class Confirmation(Serializable):
    """A checkpoint that an auditor has cosigned. `auditor` is its key's name without "auditor/"."""

    auditor: str
    checkpoint: Checkpoint
    time: datetime


@dataclass(frozen=True, slots=True)
class Audited(Serializable):
    """Whether an auditor has confirmed a result's `entries`, and also that it is `complete`.

    The latter is never true of a signed answer. `newest` is the auditor's newest confirmation.
    """

    entries: bool
    complete: bool
    newest: Confirmation | None


@dataclass(frozen=True, slots=True)
class Batch(Serializable):
    """The `count` entries that one batch or transaction appended. No proof covers this."""

    first_seq: int
    count: int

    @property
    def end_seq(self) -> int:
        """The seq after the last entry."""
        return self.first_seq + self.count


@dataclass(frozen=True, slots=True)
class Entry(Serializable):
    """One version of a key.

    A key that is not UTF-8 has surrogate escapes, like a file name, and every call accepts it in
    that form. `value` is None for a tombstone, and if values were not requested. `position` is the
    point after the entry, from which `entries` and `watch` can resume. An unverified `get` reports
    neither `position` nor `principal`. `proven` is None unless the client verifies, and
    `value_sha256` is None unless the entry comes from a proof. Lists and watches report the
    `batch` that wrote the entry, if any.

    An encrypted value has a `subject_id`, and its `value_sha256` is that of the ciphertext. The
    name `subject` is known only together with the value. An `erased` entry has neither, and nor
    has one with `key_missing`, whose encryption key the server lacks. `lost` is also set once an
    operator has given up that key. Neither flag is proven. `expired` is set with `erased` if the
    subject's latest erasure was an expiry, and not that of the person.
    """

    key: str
    seq: int
    time: datetime
    value: bytes | None
    size: int
    deleted: bool = False
    content_type: str = ""
    principal: str = ""
    position: str | None = None
    proven: Proven | None = field(default=None, repr=False, compare=False)
    value_sha256: bytes | None = field(default=None, repr=False, compare=False)
    subject: str | None = field(default=None, repr=False)
    subject_id: str | None = None
    erased: bool = False
    _salt: bytes | None = field(default=None, repr=False, compare=False)
    key_missing: bool = False
    lost: bool = False
    batch: Batch | None = field(default=None, repr=False, compare=False)
    _cursor: Cursor | None = field(default=None, repr=False, compare=False)
    expired: bool = False

    @property
    def cursor(self) -> str | None:
        """The place after this result of a query, range or history. It is safe in a URL.

        Any client can pass it as `after` to the same call, which continues in the same state.
        """
        return self._cursor.encode() if self._cursor else None

    @property
    def key_bytes(self) -> bytes:
        """The key as the ledger stores it."""
        return self.key.encode(errors="surrogateescape")

    @property
    def text(self) -> str:
        """The value, decoded as UTF-8."""
        check_readable(self)
        if self.value is None:
            cause = "it is a tombstone" if self.deleted else "its value was not read"
            raise ValueError(f"entry {self.seq} of {self.key!r} has no text: {cause}")
        return self.value.decode()

    def json(self, **options: Any) -> Any:
        """Parse the value as JSON. The options are those of `json.loads`."""
        return json.loads(self.text, **options)


def check_readable(entry: Entry | None) -> None:
    if entry and entry.erased:
        raise erased_error(entry.seq, entry.subject_id or "", entry.expired)
    if entry and entry.key_missing:
        code = "subject_key_lost" if entry.lost else "subject_key_missing"
        message = f"500 {code}: the key store lacks the key of entry {entry.seq}"
        error = server_error(message, 500, code)
        error.seq = entry.seq
        raise error


@dataclass(frozen=True, slots=True)
class Receipt(Serializable):
    """The `count` entries that a write appended, starting at `seq`.

    A batch of only checks has a count of 0, no time, and the size of the ledger as its seq.
    `repeated` indicates that a verifying client knew the entries before it sent the write. A
    proven put or delete has a portable `proof` for `check_proof`. `balances` has the result of
    each add, in order.

    `committed` indicates that the proven record of every add commits to this request. Proven adds
    without a commitment are `repeated`.

    `replayed` is the server's claim that an earlier request with the idempotency key appended the
    entries. That request may have been a lost attempt of this call. No proof covers the claim.
    """

    seq: int
    time: datetime | None
    count: int = 1
    repeated: bool = False
    proof: str | None = field(default=None, repr=False)
    proven: Proven | None = field(default=None, repr=False)
    balances: tuple[int, ...] = ()
    committed: bool = False
    replayed: bool = field(default=False, compare=False)

    @property
    def balance(self) -> int:
        """The result of the only add."""
        if len(self.balances) != 1:
            raise ValueError(f"the write had {len(self.balances)} adds; use balances")
        return self.balances[0]


@dataclass(frozen=True, slots=True)
class TransactionResult[T](Serializable):
    """The return `value` of a transaction's function, and the `receipt` of its writes, if any.

    If `repeated` is set, an earlier call with the same idempotency key was applied. The receipt is
    then that call's, and the value is None.
    """

    value: T | None
    receipt: Receipt | None
    repeated: bool = False


@dataclass(frozen=True, slots=True)
class DeclineReason(Serializable):
    """Why the add to `key` has failed. `balance` is the balance before it, if there was one.

    With "voided", a hold was voided before its reservation arrived, and `key` is empty. It is also
    empty with "hold_captured", "hold_expired" and "hold_voided", which explain a conflict.

    With "bound_violated", the `source` of the `bound` is "request", "terms" for the account's own,
    or "rules" for the book's. The records of 0.10.0 have neither.
    """

    code: Literal[
        "account_closed",
        "account_frozen",
        "bound_violated",
        "hold_captured",
        "hold_expired",
        "hold_voided",
        "integer_overflow",
        "key_not_found",
        "voided",
    ]
    key: str
    balance: int | None = None
    bound: int | None = None
    source: str | None = None


@dataclass(frozen=True, slots=True)
class TransferResult(Serializable):
    """The outcome of a transfer.

    Attributes:
        outcome: With "applied", this call has moved the money, and with "applied_before" another
            call with the same content. "declined" is permanent. With "conflict", the key holds
            something else. Only `transfer_many` returns "unknown"; repeat such a transfer.
        seq: The entry that is stored under the transfer's key, unless the outcome is unknown.
        proven: What is proven about that entry. It is None unless the client verifies.
        receipt: Only if the outcome is "applied". It has the new balances.
        reason: Only for a decline, and for a conflict with the closing of a hold.
        existing: Only for a conflict: the stored entry, unless it is erased or unreadable.
        error: Only if the outcome is unknown: what `transfer` would have raised. Unless that is
            an OutcomeUnknownError, this call has certainly not made the transfer.
        amounts_unproven: Only for "applied_before" in a verifying client: the record is proven,
            but not that the balances have changed by its amounts and within its bounds.
        swept: Only for a sweep that is "applied" or "applied_before": the amount that it has moved.
    """

    outcome: Literal["applied", "applied_before", "declined", "conflict", "unknown"]
    seq: int | None = None
    proven: Proven | None = field(default=None, repr=False)
    receipt: Receipt | None = None
    reason: DeclineReason | None = None
    existing: Entry | None = None
    error: ScribeError | None = None
    amounts_unproven: bool = False
    swept: int | None = None


@dataclass(frozen=True, slots=True)
class SubjectStatus(Serializable):
    """A subject, as the server describes it. Each erasure starts a new generation of its keys.

    `erased_through` is the last generation whose erasure was ordered, and `destroyed_through` the
    last whose keys were then destroyed. Only `describe_subject` counts the encryption keys.

    Attributes:
        expired: The latest erasure was an expiry, which leaves newer values readable.
        was_erased: The person was erased at some time. An expiry does not count.
        tenant_hold: The subject's tenant is on legal hold. `describe_subject` sets it with `hold`.
        tenant: In the list of `subjects`, the tenant of a hold, if the server knows it.
        marker: Set if a listed status is no person's: "tenant" for a tenant's hold, or "periods"
            for the count of months.
    """

    subject_id: str
    erased_through: int
    destroyed_through: int
    hold: bool
    live_keys: int | None
    expired: bool = False
    was_erased: bool = field(default=False, compare=False)
    tenant_hold: bool = False
    tenant: str | None = None
    marker: str | None = None


@dataclass(frozen=True, slots=True)
class Erasure(Serializable):
    """Tells a watcher to drop the values with this `subject_id` that it has received so far.

    Entry `seq` records the erasure. A watch can resume after its `position`. With `expired`, it
    covers only older values: read the subject's values again, and drop those that are erased.
    """

    subject_id: str
    erased_through: int
    seq: int
    position: str
    expired: bool = False


@dataclass(frozen=True, slots=True)
class Remains(Serializable):
    """What stays readable after an erasure, a closing or an expiry. It is not proven.

    Attributes:
        summary: Full sentences for people.
        clear_fields: The fields that indexes keep in clear, by the name of the index.
        dropped_indexes: The ids of dropped indexes, whose rows remain in the ledger.
        incomplete: Why more may remain.
    """

    summary: str
    clear_fields: dict[str, tuple[str, ...]] = field(hash=False)
    dropped_indexes: tuple[int, ...]
    incomplete: str | None


@dataclass(frozen=True, slots=True)
class PlaintextVersion(Serializable):
    """A put that no erasure affects. `subject_id` is a subject that its key has had."""

    seq: int
    key: str
    subject_id: str


@dataclass(frozen=True, slots=True)
class Plaintext(Serializable):
    """The versions that an erasure or a closing leaves readable. It is not proven.

    Attributes:
        count: The puts without a subject, under the keys that have had an erased subject.
        examples: Up to 10 of them, of keys that the caller may list.
        searched_from: The subject's values before this seq predate feature level 7, and were
            skipped. `plaintext_versions` searches them too.
        incomplete: Why the search has failed. `count` is then a lower bound.
    """

    count: int = 0
    examples: tuple[PlaintextVersion, ...] = ()
    searched_from: int = 0
    incomplete: str | None = None


@dataclass(frozen=True, slots=True)
class Namesake(Serializable):
    """Another subject of the same name, with `count` readable values, such as entry `seq`."""

    subject_id: str
    tenant: str | None
    count: int
    seq: int
    key: str


@dataclass(frozen=True, slots=True)
class Namesakes(Serializable):
    """Other subjects of the same name. `incomplete` states why there may be more."""

    subjects: tuple[Namesake, ...]
    incomplete: str | None


@dataclass(frozen=True, slots=True)
class ErasureReceipt(Serializable):
    """A verified receipt. It proves that entry `seq` recorded an erasure, not that no copy remains.

    Only the receipt that `erase` returns for a name proves the name `subject`. `json` is the
    content of a receipt file. If that receipt is not `complete`, `pending_reason` states why, and
    `destroy_at` when the keys will be destroyed, if that is known. `left` is set if the erasure
    leaves, or may leave, readable values under the same name. `erase` also reports what `remains`
    readable besides values, and the `plaintext` that it leaves. None of these five is proven.

    With `expired`, the subject's latest erasure was an expiry, which leaves newer values readable.
    `was_erased` states whether the person was erased at some time. Both are proven.
    """

    subject_id: str
    erased_through: int
    destroyed_through: int
    hold: bool
    subject: str | None = field(repr=False)
    seq: int
    time: datetime
    checkpoint: Checkpoint
    json: str = field(repr=False, compare=False)
    pending_reason: str | None = field(default=None, compare=False)
    destroy_at: datetime | None = field(default=None, compare=False)
    left: Namesakes | None = field(default=None, compare=False)
    remains: Remains | None = field(default=None, compare=False)
    expired: bool = False
    was_erased: bool = True
    plaintext: Plaintext | None = field(default=None, compare=False)

    @property
    def complete(self) -> bool:
        """Whether the destruction of the keys is recorded too, and not only the order."""
        return self.destroyed_through == self.erased_through


@dataclass(frozen=True, slots=True)
class Evidence(Serializable):
    """What a saved proof shows about the ledger's first `as_of` entries.

    `entries` includes tombstones. A page of a history omits the versions before `from_seq`, and a
    page of a range omits the keys from `next_start` on.
    """

    entries: list[Entry]
    checkpoint: Checkpoint
    as_of: int
    from_seq: int = 0
    next_start: bytes | None = None


@dataclass(frozen=True, slots=True)
class EvidenceClaim(Serializable):
    """The keys and the period for which an evidence file is complete.

    `prefix`, `start` and `end` are empty unless they restrict the keys. With `history`, the records
    are all puts and deletes of the period, and otherwise the newest version of each live key. The
    period starts at `from_time` or with the ledger. It ends before `to_time` or at `as_of_time`.
    """

    prefix: str
    start: str
    end: str
    history: bool
    values: bool
    from_time: datetime | None
    to_time: datetime | None
    as_of_time: datetime | None


class IndexField(NamedTuple):
    """An indexed field. `path` has member names or array indexes, separated by dots."""

    path: str
    type: FieldType = "text"


@dataclass(frozen=True, slots=True)
class Index(Serializable):
    """An index, as the server describes it. It answers queries once it is ready.

    `progress` is from 0 to 1. `documents` counts indexed versions, and `skipped` the others by
    cause: not_json, missing_field, wrong_type, too_long and encrypted. An access key with prefixes
    sees no counts.

    With a ready `supplement`, a query finds or counts the skipped versions. Without one, it omits
    them; see `rebuild_index`. `clear` has the fields that are indexed for encrypted values.
    """

    name: str
    id: int
    prefix: str
    fields: tuple[IndexField, ...]
    state: Literal["building", "ready"]
    progress: float
    documents: int | None
    rows: int | None
    skipped: dict[str, int] | None
    supplement: Literal["building", "ready"] | None = None
    clear: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class IndexCoverage(Serializable):
    """States whether the answer to a query may omit documents.

    `uncovered` counts the documents that may match, but that the index cannot evaluate: they are
    encrypted or not JSON, or a queried field has another type or is too long. Unless `exact` is
    set, there may be more. That is always so for an index without a supplement.

    `erased` is an unproven count of the uncovered documents that are erased or have expired.
    `only_erased` indicates that all are, so that no readable document is omitted. A verifying
    client sets it only if the ledger has signed or recorded that claim, which an audit checks.
    """

    uncovered: int = 0
    exact: bool = False
    erased: int = 0
    only_erased: bool = False

    @property
    def complete(self) -> bool:
        return self.exact and self.uncovered == 0


@dataclass(frozen=True, slots=True)
class IndexClaim(Serializable):
    """The query that an evidence file answers. `coverage` states whether the answer is complete.

    The index covers `fields` of the JSON values under `index_prefix`. `eq` has the
    values of the leading fields, and `from_` and `to` bound the next unless they are empty. The
    records are the matching current versions, or with `history` all matching puts, among the
    ledger's first `size` entries. Those include every entry from before `complete_before`. Unless
    `limited_to` is empty, the answer has only the keys with those prefixes.
    """

    index: str
    index_prefix: str
    fields: tuple[IndexField, ...]
    eq: tuple[str, ...]
    from_: str
    to: str
    history: bool
    values: bool
    size: int
    complete_before: datetime | None
    coverage: IndexCoverage = field(default_factory=IndexCoverage)
    limited_to: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class EvidenceFile(Serializable):
    """A verified evidence file.

    Attributes:
        id: Names the claim and its checkpoint. It is not a signature.
        records: All records that the claim selects: in the index's order, by seq with history, or
            by key.
        verifier_key: The trusted key that signed the checkpoint. `fingerprint` is its fingerprint.
        cosigners: The names of other signers, such as witnesses. Their signatures are not verified.
        neighbor_keys: The keys outside the claim whose names and metadata the file reveals.
        other_records: The number of further versions of the claimed keys whose metadata it reveals.
        other_rows: The number of index rows outside the query, whose field values it reveals.
        totals: The JSON fields that the page adds up. They are not a part of the claim.
        confirmed: Set if the given auditor has confirmed it. Otherwise only its issuer states it.
        json: The JSON form of the file.
    """

    id: str
    claim: EvidenceClaim | IndexClaim
    records: list[Entry] = field(repr=False)
    checkpoint: Checkpoint
    verifier_key: str
    fingerprint: str
    cosigners: list[str]
    neighbor_keys: list[str]
    other_records: int
    json: str = field(repr=False)
    other_rows: int = 0
    totals: tuple[str, ...] = ()
    confirmed: Confirmation | None = None
