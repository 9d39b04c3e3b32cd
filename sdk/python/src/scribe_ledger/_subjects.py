"""Erases subjects, places legal holds, and proves that values are erased."""

import json
import re
from collections.abc import AsyncGenerator, Iterable, Mapping
from contextlib import aclosing
from dataclasses import replace
from typing import Any

from ._consistency import LINEARIZABLE, Consistency
from ._encoding import check_subject
from ._erasure_prover import ErasureProver
from ._errors import (
    ErasedError,
    RollbackError,
    ServerError,
    UnprovableError,
    VerificationError,
    require,
)
from ._log import warn
from ._proof_fetcher import ProofFetcher
from ._proofs.envelope import SubjectClaim
from ._proofs.expiry import is_expiry, was_erased
from ._proofs.record import Record
from ._results import Entry, Erasure, ErasureReceipt, Namesake, Namesakes, SubjectStatus
from ._retired import repeat_if_retired
from ._transport import Transport
from ._trust import Trust
from ._wire import Request, parse_uint, parsing
lazy from ._admin import fetch_pages, parse_optional_time, parse_remains
lazy from ._plaintext import finish_plaintext_search
lazy from ._proofs.erasure import check_erased, check_receipt

_SUBJECTS = "/v1/admin/subjects"
_MAX_RECEIPT_BYTES = 1 << 20
_ID = re.compile("[0-9a-f]{32}")


class Subjects:
    """Without trust, a receipt is checked under the key that it names."""

    def __init__(self, transport: Transport, fetcher: ProofFetcher, trust: Trust | None) -> None:
        self._transport = transport
        self._fetcher = fetcher
        self._trust = trust
        self.erasures = ErasureProver(transport, trust)

    async def manage(
        self, action: str, name: str | None, subject_id: str | None, tenant: str | None
    ) -> SubjectStatus:
        return _parse_status(await self._post(action, to_target(name, subject_id, tenant)))

    async def iterate(self, held: bool) -> AsyncGenerator[SubjectStatus]:
        async with aclosing(fetch_pages(self._transport, _SUBJECTS, {"held": held})) as pages:
            async for page in pages:
                with parsing("list of subjects"):
                    statuses = [_parse_status(fields) for fields in page["subjects"]]
                for status in statuses:
                    yield status

    @repeat_if_retired
    async def erase(
        self,
        name: str | None,
        subject_id: str | None,
        tenant: str | None,
        known_size: int,
        all_prefixes: bool,
    ) -> ErasureReceipt:
        target: dict[str, object] = {**to_target(name, subject_id, tenant)}
        if all_prefixes:
            target["all_prefixes"] = True
        fields = await self._post("erase", target)
        status = _parse_status(fields)
        document = fields.get("receipt", fields.get("pending_receipt"))
        if document is None:
            raise UnprovableError(
                f"the server reports subject {status.subject_id} as erased, but no member can sign "
                "a receipt; erase it again later"
            )
        receipt = await self._accept(json.dumps(document, indent=2) + "\n", LINEARIZABLE)
        is_requested = receipt.subject == name if name else receipt.subject_id == subject_id
        require(is_requested, "the receipt is that of another subject")
        # Every erasure adds a status, and an older one need not cover the newest values.
        is_new = receipt.destroyed_through >= status.destroyed_through and receipt.seq >= known_size
        require(is_new, "the receipt is not that of this erasure")
        require(receipt.was_erased, "the receipt shows only an expiry")
        with parsing("status of a subject"):
            destroy_at = parse_optional_time(fields, "destroy_at")
            remains = parse_remains(fields)
            left = _parse_namesakes(fields["left"]) if "left" in fields else None
        if left:
            leaves = "leaves" if left.subjects else "may leave"
            warn(
                f"the erasure of subject {receipt.subject_id} {leaves} readable values of the same "
                "name; see `left`"
            )
        return replace(
            receipt,
            pending_reason=fields.get("pending_reason"),
            destroy_at=destroy_at,
            left=left,
            remains=remains,
            plaintext=await finish_plaintext_search(self._transport, fields),
        )

    async def fetch_receipt(self, subject_id: str, consistency: Consistency) -> ErasureReceipt:
        receipt, _ = await self._fetch_receipt(subject_id, consistency)
        return receipt

    @repeat_if_retired
    async def _fetch_receipt(
        self, subject_id: str, consistency: Consistency
    ) -> tuple[ErasureReceipt, bool]:
        """Return a receipt, and whether its server has stated its size because it may lag."""
        target = f"/v1/proof/erasure/{_check_id(subject_id)}"
        request = Request("GET", target, limit=_MAX_RECEIPT_BYTES)
        send = self._fetcher.send if self._trust else self._transport.send
        response = await send(request, consistency)
        receipt = await self._accept(response.body.decode(errors="replace"), consistency)
        require(receipt.subject_id == subject_id, "the receipt is that of another subject")
        return receipt, bool(response.headers.get("X-Scribe-Applied"))

    async def _require_receipt(
        self, subject_id: str, generation: int, consistency: Consistency
    ) -> ErasureReceipt:
        """Return the receipt for a generation that a server has called erased.

        Raise RollbackError if an archive reader lacks that erasure. The caller must check that the
        receipt of a node covers it.
        """
        # A node that serves stale reads may lag behind the one that has reported the erasure. In a
        # linearizable read, only an archive reader states its size.
        current = consistency._replace(is_stale=False, max_staleness=None, least_size=None)
        try:
            receipt, is_from_archive = await self._fetch_receipt(subject_id, current)
        except ServerError as error:
            if error.code == "subject_not_found" and error._states_size:
                raise _archive_lacks_erasure(subject_id) from error
            if error.code not in ("subject_not_found", "no_route"):
                raise
            problem = f"the server has no receipt for the erasure of subject {subject_id}"
            raise VerificationError(f"invalid proof: {problem}") from error
        self.erasures.remember(receipt.checkpoint, subject_id, receipt.erased_through, receipt.seq)
        if is_from_archive and receipt.erased_through < generation:
            raise _archive_lacks_erasure(subject_id)
        return receipt

    async def prove_erased(
        self,
        record: Record,
        claim: Entry | ErasedError,
        consistency: Consistency,
        upcoming: Iterable[Record] = (),
    ) -> SubjectClaim:
        """Prove that the value of a proven record is erased. The server must name its subject.

        The proven status decides whether the value has expired. A claim that differs is no
        violation, because the status can advance between two requests. A request also covers the
        subjects of the `upcoming` records.
        """
        if not (envelope := record.check_subject_id(claim.subject_id)):
            raise VerificationError("invalid proof: a value without a subject is called erased")
        subject_id, generation = envelope.subject_id, envelope.generation

        def is_proven() -> bool:
            erased_through = self.erasures.recall(subject_id)
            return generation <= erased_through and is_expiry(erased_through) == claim.expired

        if not is_proven():
            envelopes = filter(None, (other.envelope for other in upcoming))
            await self.erasures.refresh(subject_id, (e.subject_id for e in envelopes), consistency)
        if is_proven():
            return SubjectClaim(erased=True, expired=claim.expired)
        # A proxy blocks that route, or the erasure is newer than the pin.
        receipt = await self._require_receipt(subject_id, generation, consistency)
        check_erased(record, subject_id, receipt.erased_through)
        return SubjectClaim(erased=True, expired=receipt.expired)

    async def prove_event(
        self, claimed: Erasure, upcoming: Iterable[str], consistency: Consistency
    ) -> None:
        """Prove an erasure that a watch reports, and an upper bound of its seq.

        `upcoming` has the subject ids of the erasures that have arrived after it.
        """
        subject_id = claimed.subject_id
        require(_ID.fullmatch(subject_id), "the id of a subject is malformed")

        def is_shown_by(erased_through: int) -> bool:
            # The status may be that of a later expiry, which still shows an earlier erasure.
            has_kind = claimed.expired or was_erased(erased_through)
            return has_kind and erased_through >= claimed.erased_through

        if not is_shown_by(self.erasures.recall(subject_id)):
            await self.erasures.refresh(subject_id, upcoming, consistency)
        erased_through, seq = self.erasures.recall_with_seq(subject_id)
        if not is_shown_by(erased_through):
            receipt = await self._require_receipt(subject_id, claimed.erased_through, consistency)
            require(is_shown_by(receipt.erased_through), "no receipt has the erasure")
            seq = receipt.seq

        # A true event is the first status that erases its generation. A replay at a later seq would
        # make the watcher drop the values that were written in between.
        require(claimed.seq <= seq, "the proven status precedes the reported erasure")

    async def _accept(self, text: str, consistency: Consistency) -> ErasureReceipt:
        receipt = check_receipt(text)
        if self._trust:
            await self._trust.accept(receipt.checkpoint, consistency)
        return receipt

    async def _post(self, action: str, target: Mapping[str, object]) -> dict[str, Any]:
        headers, body = {"Content-Type": "application/json"}, json.dumps(target).encode()
        request = Request("POST", f"{_SUBJECTS}/{action}", headers, body, _MAX_RECEIPT_BYTES)
        response = await self._transport.send(request)
        with parsing("status of a subject"):
            return dict(json.loads(response.body))


def to_target(name: str | None, subject_id: str | None, tenant: str | None) -> dict[str, str]:
    """Return the body of a request about one subject."""
    if name is not None and subject_id is None:
        target = {"subject": check_subject(name)}
    elif name is None and subject_id is not None:
        target = {"subject_id": _check_id(subject_id)}
    else:
        raise TypeError("pass either the name of a subject or subject_id=")
    if tenant is not None:
        target["tenant"] = tenant
    return target


def _archive_lacks_erasure(subject_id: str) -> RollbackError:
    """This is no violation, because a server that is further may have reported the erasure."""
    return RollbackError(
        f"subject {subject_id} was reported as erased, but an archive reader lacks that erasure; "
        "repeat the call, or ask a node"
    )


def _check_id(subject_id: str) -> str:
    if not _ID.fullmatch(subject_id):
        raise ValueError("the id of a subject must have 32 lower-case hex digits")
    return subject_id


def _parse_namesakes(fields: Any) -> Namesakes:
    subjects = tuple(
        Namesake(
            n["subject_id"], n.get("tenant"), parse_uint(n["count"]), parse_uint(n["seq"]), n["key"]
        )
        for n in fields["subjects"]
    )
    return Namesakes(subjects, fields.get("incomplete"))


def _parse_status(fields: dict[str, Any]) -> SubjectStatus:
    with parsing("status of a subject"):
        erased_through = parse_uint(fields["erased_through"])
        return SubjectStatus(
            fields["subject_id"],
            erased_through,
            parse_uint(fields["destroyed_through"]),
            fields["hold"],
            fields.get("live_keys"),
            expired=is_expiry(erased_through),
            was_erased=was_erased(erased_through),
            tenant_hold=fields.get("tenant_hold") is True,
            tenant=fields.get("tenant"),
            marker=fields.get("marker"),
        )
