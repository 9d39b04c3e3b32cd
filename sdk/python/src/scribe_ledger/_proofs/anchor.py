"""Takes a leaf hash from a consistency proof: see "Anchors" in docs/reference/format/cursor.md."""

from .._errors import require
from .._results import Checkpoint
from . import merkle
from .document import parse_document
from .inclusion import parse_consistency


def split_next_to(seq: int, size: int) -> int:
    """Return the size from which a consistency proof has the leaf hash of an entry."""
    return min(seq | 1, size - 1)


def check_leaf(data: bytes | str, seq: int, under: Checkpoint) -> bytes:
    """Return the leaf hash of an entry from the consistency proof that starts at `split_next_to`.

    Such a proof consists of that leaf and its inclusion proof.
    """
    split = split_next_to(seq, under.size)
    nodes = parse_consistency(data, split, under.size)
    if split.bit_count() == 1:  # The proof omits the root that its verifier usually has.
        nodes.insert(0, parse_document(data).take_hash("from_root"))
    require(len(nodes) >= 2, "the consistency proof is too short")
    leaf = nodes.pop(1 if seq == split else 0)
    merkle.check_inclusion(leaf, seq, under.size, nodes, under.root)
    return leaf
