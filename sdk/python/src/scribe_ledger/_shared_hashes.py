"""The tree hashes that the processes which share a state file have seen in their proofs.

A response links its checkpoint only to the pin of its request, but another process has usually
stored another pin by then. The proofs of all processes together tend to have the hashes that link
those two, which saves a request. See "Shared hashes" in docs/reference/format/trust.md.

The hashes are only hints. A path is used only if it leads to the roots of both checkpoints, so a
missing, corrupt or forged file costs a request and nothing else.
"""

import os
import struct
from contextlib import suppress
from io import FileIO
from pathlib import Path

from ._errors import VerificationError
from ._proofs import merkle
from ._proofs.binary import Proof
from ._results import Checkpoint
from ._state_target import resolve_target

_NODE = struct.Struct(">QQ32s")  # the first leaf of a subtree, its number of leaves, and its hash
_READ_BYTES = 2048 * _NODE.size
_MAX_BYTES = 1 << 20


class SharedHashes:
    """Safe for concurrent use. It neither locks nor syncs its file, so no call waits for long."""

    def __init__(self, state_path: Path) -> None:
        self._state_path = state_path

    def publish(self, proof: Proof) -> None:
        """Append the hashes of a proof, which need not be verified."""
        leaves = {record.seq: record.leaf for record, _ in proof.entries}
        gaps = merkle.list_gaps(sorted(leaves), proof.checkpoint.size) if leaves else []
        nodes = [_NODE.pack(*gap, digest) for gap, digest in zip(gaps, proof.hashes, strict=False)]
        nodes += (_NODE.pack(seq, 1, leaf) for seq, leaf in leaves.items())
        self.append(b"".join(nodes))

    def append(self, nodes: bytes) -> None:
        """Append encoded hashes, unless the file cannot be written."""
        with suppress(OSError), self._open("a") as file:
            size = file.tell()
            is_torn = size % _NODE.size != 0
            if size > _MAX_BYTES or is_torn:
                file.truncate(0)
            file.write(nodes[-_READ_BYTES:])

    def find_path(self, old: Checkpoint, new: Checkpoint) -> list[bytes] | None:
        """Return a valid consistency proof, if the recent hashes have one."""
        try:
            known = self._read_recent()
            subtrees = merkle.list_consistency_subtrees(old.size, new.size)
            path = [_compute_hash(known, low, width) for low, width in subtrees]
            merkle.check_consistency(old.size, old.root, new.size, new.root, path)
        except OSError, KeyError, VerificationError:
            return None
        return path

    def _open(self, mode: str) -> FileIO:
        target = resolve_target(self._state_path)
        return FileIO(f"{target.path}.hashes", mode, opener=target.open_sibling)

    def _read_recent(self) -> dict[tuple[int, int], bytes]:
        with self._open("r") as file:
            size = file.seek(0, os.SEEK_END)
            file.seek(max(0, size - size % _NODE.size - _READ_BYTES))
            data = file.read(_READ_BYTES)
        whole = data[: len(data) - len(data) % _NODE.size]
        return {(low, width): digest for low, width, digest in _NODE.iter_unpack(whole)}


def _compute_hash(known: dict[tuple[int, int], bytes], low: int, width: int) -> bytes:
    """Return the hash of a subtree. Raise KeyError if a leaf of it is not covered."""
    if width == 1 or (low, width) in known:
        return known[low, width]
    k = merkle.split(width)
    return merkle.node_hash(_compute_hash(known, low, k), _compute_hash(known, low + k, width - k))
