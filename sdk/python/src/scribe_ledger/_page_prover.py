"""Proves that the entries of a page are in the ledger tree."""

from collections.abc import AsyncGenerator

from ._answers import Answers
from ._consistency import LINEARIZABLE
from ._errors import CannotSignError, ServerError
from ._inclusion_prover import InclusionProver
from ._proofs.record import Record
from ._results import Checkpoint, Entry

_TARGET = "/v1/proof/answer?ledger_tree=1"


class PageProver:
    def __init__(self, answers: Answers, inclusions: InclusionProver) -> None:
        self._answers = answers
        self._inclusions = inclusions

    async def prove(self, page: list[Entry]) -> AsyncGenerator[tuple[Entry, Record, Checkpoint]]:
        """Yield each entry with its proven record, with which the caller must compare it.

        The seqs must ascend. A page usually takes one request. If the server has no such proof,
        each entry gets an inclusion proof, which has the same guarantee.
        """
        shown: dict[int, tuple[Record, Checkpoint]] = {}
        is_declined = False
        for i, entry in enumerate(page):
            if entry.seq not in shown and not is_declined:  # A proof can end before the page does.
                shown = await self._fetch(page[i:])
                is_declined = entry.seq not in shown
            if is_declined:
                proof = await self._inclusions.prove(entry.key_bytes, entry.seq, LINEARIZABLE)
            else:
                proof = shown[entry.seq]
            yield entry, *proof

    async def _fetch(self, entries: list[Entry]) -> dict[int, tuple[Record, Checkpoint]]:
        """Return the records that one response proves in the ledger tree, by seq."""
        try:
            shown = await self._answers.fetch([entry.seq for entry in entries], _TARGET)
        except CannotSignError:  # no endpoint has the signing key
            return {}
        except ServerError as error:
            if error.code == "proof_unavailable":  # an archive reader
                return {}
            raise
        if shown.proof.parts:
            # Only an audit compares sorted trees with the ledger, so their parts prove too little.
            return {}
        return {seq: (record, shown.checkpoint) for seq, record in shown.records.items()}
