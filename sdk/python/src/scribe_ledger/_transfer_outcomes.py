"""Reads the outcomes that other calls have recorded."""

from collections.abc import Sequence
from itertools import chain

from ._consistency import Consistency
from ._errors import ScribeError, VerificationError, require, transfer_unknown
from ._outage import Outage
from ._reads import Reads
from ._results import Entry, TransferResult
from ._shared_read import SharedRead
from ._transfer_amounts import AmountChecks, Amounts
from ._transfer_records import Finding, TransferRequest, get_swept
from ._transfer_wire import Decision
from ._transport import Transport

type _Versions = list[Entry | None]


class Outcomes:
    """Only a verifying client has `amounts`. Safe for concurrent use."""

    def __init__(self, transport: Transport, reads: Reads, amounts: AmountChecks | None) -> None:
        self._reads = reads
        self._amounts = amounts
        self._records = SharedRead(transport, self._read_records)

    async def read(
        self, claims: Sequence[tuple[TransferRequest, Decision]], outage: Outage
    ) -> list[TransferResult]:
        """Return the result of each request, which the node reports as decided by another call.

        A client that does not verify passes only conflicts.
        """
        if not self._amounts:
            return await self._read_conflicts(claims, outage)

        requests = [request for request, _ in claims]
        versions = await self._records.run([request.keys for request in requests], outage)
        findings = list(map(_derive_outcome, requests, versions, strict=True))

        checks = {
            index: Amounts(finding.entry, finding.adds)
            for index, finding in enumerate(findings)
            if isinstance(finding, Finding) and finding.outcome == "applied_before"
        }
        checked = await self._amounts.check(list(checks.values()), outage)
        verdicts = dict(zip(checks, checked, strict=True))
        return [_to_result(finding, verdicts.get(i, True)) for i, finding in enumerate(findings)]

    async def _read_conflicts(
        self, claims: Sequence[tuple[TransferRequest, Decision]], outage: Outage
    ) -> list[TransferResult]:
        keys = [request.deciding_keys for request, _ in claims]
        results = []
        for (_, decision), found in zip(claims, await self._records.run(keys, outage), strict=True):
            if isinstance(found, ScribeError):
                results.append(_to_unknown(found))
                continue

            seq, reason = decision.seq, decision.reason
            existing = next((e for e in found if e and e.seq == seq and e.value is not None), None)
            results.append(TransferResult("conflict", seq, reason=reason, existing=existing))
        return results

    async def _read_records(
        self, wanted: list[list[bytes]], consistency: Consistency
    ) -> list[_Versions]:
        keys = list(dict.fromkeys(chain.from_iterable(wanted)))
        entries, _ = await self._reads.get_many(keys, None, consistency)
        found = dict(zip(keys, entries, strict=True))
        return [[found[key] for key in group] for group in wanted]


def _derive_outcome(
    request: TransferRequest, versions: _Versions | ScribeError
) -> Finding | ScribeError:
    if isinstance(versions, ScribeError):
        return versions

    try:
        finding = request.find_outcome(versions)
        if not finding:
            raise VerificationError("the server has reported an outcome that is not recorded")

        record = finding.record
        if record and record._salt == request.salt:
            # Withholding the record must not spare an altered request or a false decline its check.
            is_exact = request.is_exact(record) and finding.outcome != "conflict"
            require(is_exact, "the transfer's record does not match the request")
            require(record.restored or not record.reason, "the server withholds a decline's proof")
    except ScribeError as error:
        return error
    return finding


def _to_result(finding: Finding | ScribeError, has_amounts: bool | ScribeError) -> TransferResult:
    if isinstance(finding, ScribeError):
        return _to_unknown(finding)
    if isinstance(has_amounts, ScribeError):
        return _to_unknown(has_amounts)

    outcome, entry, record, _, closed = finding
    if outcome == "conflict":
        existing = None if entry.value is None else entry
        return TransferResult(outcome, entry.seq, entry.proven, reason=closed, existing=existing)

    return TransferResult(
        outcome,
        entry.seq,
        entry.proven,
        reason=record.reason if record else None,
        amounts_unproven=not has_amounts,
        swept=get_swept(record),
    )


def _to_unknown(error: ScribeError) -> TransferResult:
    return TransferResult("unknown", error=transfer_unknown(error))
