"""Proofs in RFC 6962 Merkle trees."""

from bisect import bisect_left
from collections.abc import Sequence
from hashlib import sha256
from itertools import pairwise

from .._errors import VerificationError, require

EMPTY_HASH = sha256().digest()


def leaf_hash(record: bytes) -> bytes:
    return sha256(b"\x00" + record).digest()


def node_hash(left: bytes, right: bytes) -> bytes:
    return sha256(b"\x01" + left + right).digest()


def split(size: int) -> int:
    """Return the number of leaves in the left subtree: the largest power of two below size."""
    return 1 << (size - 1).bit_length() - 1


def root_of(hashes: Sequence[bytes]) -> bytes:
    """Return the root of the tree with one or more leaf hashes."""
    while len(hashes) > 1:
        unpaired = hashes[len(hashes) & ~1 :]
        hashes = [*map(node_hash, hashes[::2], hashes[1::2], strict=False), *unpaired]
    return hashes[0]


def check_inclusion(leaf: bytes, index: int, size: int, path: list[bytes], root: bytes) -> None:
    require(index < size, "the leaf is outside the tree")
    last = size - 1
    for sibling in path:
        require(last > 0, "the path is too long")
        if index & 1 or index == last:
            leaf = sha256(b"\x01" + sibling + leaf).digest()
            while index and not index & 1:
                index, last = index >> 1, last >> 1
        else:
            leaf = sha256(b"\x01" + leaf + sibling).digest()
        index, last = index >> 1, last >> 1
    require(last == 0, "the path is too short")
    require(leaf == root, "the path does not lead to the root")


def check_run(
    leaves: list[bytes], first: int, size: int, paths: tuple[list[bytes], list[bytes]], root: bytes
) -> None:
    """Check consecutive leaves, given the paths of the first and the last one."""
    end = first + len(leaves)
    check_inclusion(leaves[0], first, size, paths[0], root)
    check_inclusion(leaves[-1], end - 1, size, paths[1], root)

    def subtree(low: int, width: int, depth: int) -> bytes:
        if low + width <= first:
            return paths[0][-depth]
        if low >= end:
            return paths[1][-depth]
        if first <= low and low + width <= end:
            return root_of(leaves[low - first : low - first + width])
        k = split(width)
        return node_hash(subtree(low, k, depth + 1), subtree(low + k, width - k, depth + 1))

    require(subtree(0, size, 0) == root, "the records do not lead to the root")


def check_multi(
    leaves: list[bytes], ordinals: list[int], size: int, hashes: list[bytes], root: bytes
) -> None:
    """Check leaves at any ordinals, given the hashes of the subtrees around them, if any."""
    require(len(leaves) == len(ordinals), "the numbers of records and ordinals differ")
    if not leaves:
        return require(not hashes, "a hash is left over")
    require(all(a < b for a, b in pairwise(ordinals)), "the ordinals do not ascend")
    require(ordinals[-1] < size, "an ordinal is outside the tree")
    unused = hashes[::-1]

    def subtree(low: int, width: int, i: int, j: int) -> bytes:
        """Return the hash of the subtree that has the leaves from i to before j."""
        if i == j:
            return unused.pop()
        if width == 1:
            return leaves[i]
        if j - i == width:  # The entries of a list of writes fill whole subtrees.
            return root_of(leaves[i:j])
        k = 1 << (width - 1).bit_length() - 1  # `split` and `node_hash` are inlined for speed.
        middle = bisect_left(ordinals, low + k, i, j)
        left = subtree(low, k, i, middle)
        return sha256(b"\x01" + left + subtree(low + k, width - k, middle, j)).digest()

    try:
        computed = subtree(0, size, 0, len(leaves))
    except IndexError:
        raise VerificationError("invalid proof: a hash is missing") from None
    require(computed == root, "the records do not lead to the root")
    require(not unused, "a hash is left over")


def list_gaps(ordinals: list[int], size: int) -> list[tuple[int, int]]:
    """Return the first leaf and the width of each subtree whose hash `check_multi` takes."""
    gaps, pending = [], [(0, size)]
    while pending:
        low, width = pending.pop()
        count = bisect_left(ordinals, low + width) - bisect_left(ordinals, low)
        if count == 0:
            gaps.append((low, width))
        elif count < width:
            k = split(width)
            pending += (low + k, width - k), (low, k)
    return gaps


def list_consistency_subtrees(old_size: int, size: int) -> list[tuple[int, int]]:
    """Like `list_gaps`, for the path of `check_consistency`. The old tree must not be empty."""
    subtrees, low, width = [], 0, size
    while low + width != old_size:
        k = split(width)
        if old_size <= low + k:
            subtrees.append((low + k, width - k))
            width = k
        else:
            subtrees.append((low, k))
            low, width = low + k, width - k
    if low > 0:  # Otherwise the subtree is the old tree, whose root the verifier has.
        subtrees.append((low, width))
    return subtrees[::-1]


def check_consistency(
    old_size: int, old_root: bytes, size: int, root: bytes, path: list[bytes]
) -> None:
    """Check that a tree is a prefix of another, as in RFC 9162, section 2.1.4.2."""
    require(old_size <= size, "the older checkpoint is the larger one")
    if old_size in (0, size):
        require(not path, "the consistency proof must be empty")
        require(old_size > 0 or old_root == EMPTY_HASH, "the empty tree has another root")
        require(old_size < size or old_root == root, "two trees of one size have different roots")
        return
    if old_size.bit_count() == 1:
        path = [old_root, *path]
    require(path, "the consistency proof is empty")
    index, last = old_size - 1, size - 1
    while index & 1:
        index, last = index >> 1, last >> 1
    old = new = path[0]
    for sibling in path[1:]:
        require(last > 0, "the consistency proof is too long")
        if index & 1 or index == last:
            old, new = node_hash(sibling, old), node_hash(sibling, new)
            while index and not index & 1:
                index, last = index >> 1, last >> 1
        else:
            new = node_hash(new, sibling)
        index, last = index >> 1, last >> 1
    require(last == 0, "the consistency proof is too short")
    require(old == old_root, "the consistency proof does not lead to the older root")
    require(new == root, "the consistency proof does not lead to the newer root")
