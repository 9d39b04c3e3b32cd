"""State proofs whose parts are extracts: see docs/reference/format/extract.md."""

from collections.abc import Iterator

from .._errors import require
from . import merkle
from .binary import Part, Proof
from .chain import Segment
from .extract import QUERY, Extract, has_key
from .record import Record
from .shown import Run
from .stateproof import ShownState, View

_MAX_VIEW_EXTRACTS = 64


class ExtractState(ShownState):
    """Shows only the keys within the prefixes. The caller must check that they cover a range."""

    def __init__(self, proof: Proof, view: View, kind: int) -> None:
        require(proof.parts and proof.size <= proof.sorted, "no extract covers the state")
        self._kind = kind
        self._extracts: list[Extract] = []
        super().__init__(proof, view)

    @property
    def extract(self) -> Extract:
        """The newest extract."""
        return self._extracts[0]

    def find_selected(self) -> list[Record]:
        """Return all records of the only extract, in its order."""
        shown = len(self._extracts), self.size, len(self.leaves.records)
        is_whole = shown == (1, self.extract.size, self.extract.count)
        require(is_whole, "the proof is not one whole extract")
        return self.leaves.records

    def _walk_versions(self, key: bytes) -> Iterator[Record | None]:
        require(has_key(self.extract.prefixes, key), "the extract does not cover the key")
        return super()._walk_versions(key)

    def _take_part(self, part: Part) -> Run:
        x = Extract(self._get_known(part.record_seq).record, self._kind)
        self._extracts.append(x)
        require(x.prefixes == self.extract.prefixes, "the extracts have different prefixes")
        require(x.size == self._rest, "the extracts are not contiguous")
        require(not part.blocks, "an extract has a filter")
        self._rest = x.first
        tree = Segment(x.first, x.size - 1, x.count, x.root, x.record)
        records, ordinals = list(part.leaves.values()), list(part.leaves)
        x.check_candidates(records)
        if x.kind != QUERY:
            tree.check_records(records)
        merkle.check_multi([r.leaf for r in records], ordinals, x.count, part.hashes, x.root)
        return Run(tree, records, ordinals)

    def _prune(self) -> View:
        """Keep the parts' records, and earlier ones if the chain continues before the parts."""
        used = {part.record_seq for part in self.proof.parts}
        end = min(used) if self._rest else 0
        seqs = sorted(seq for seq in self._known if seq in used or seq < end)
        return View({seq: self._known[seq] for seq in seqs[-_MAX_VIEW_EXTRACTS:]})
