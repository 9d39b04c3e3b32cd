"""Checks that two signed checkpoints belong to one history, or names the fork or the loss."""

from collections.abc import Mapping, Sequence

from ._consistency import Consistency
from ._errors import (
    ForkError,
    InconclusiveError,
    LostTailError,
    RollbackError,
    ServerError,
    VerificationError,
)
from ._proof_fetcher import ProofFetcher
from ._proofs import merkle
from ._proofs.inclusion import parse_consistency
from ._proofs.keys import Change, Keys
from ._results import Checkpoint
from ._trust_rules import Failover, find_lost_seqs, relate_origins
from ._wire import Params

# Consistency proofs that arrived with another response, by their two sizes.
type Paths = Mapping[tuple[int, int], list[bytes]]


def link_sizes(since: int, seen: Checkpoint, path: list[bytes]) -> Paths:
    """Return the consistency proof of a response to a request that named the size since."""
    return {(min(since, seen.size), max(since, seen.size)): path}


async def check_same_tree(
    fetcher: ProofFetcher,
    pin: Checkpoint,
    seen: Checkpoint,
    consistency: Consistency,
    paths: Paths | None = None,
) -> None:
    """Check that the smaller of two trees is a prefix of the other."""
    old, new = sorted((pin, seen), key=lambda checkpoint: checkpoint.size)
    path = paths.get((old.size, new.size), []) if paths else []
    needs_proof = 0 < old.size < new.size
    if needs_proof and not path:
        params: Params = {"from": old.size, "to": new.size}
        try:
            body = await fetcher.fetch("/v1/proof/consistency", consistency, params=params)
        except ServerError as error:
            lacks_pinned_entries = error.code == "bad_request" and new is not seen
            if not lacks_pinned_entries:
                raise
            raise RollbackError(
                f"the pinned checkpoint has {pin.size} entries, but the server has only "
                f"{seen.size}; retry once it has caught up, or use another node"
            ) from error
        path = parse_consistency(body, old.size, new.size)
    try:
        merkle.check_consistency(old.size, old.root, new.size, new.root, path)
    except VerificationError as error:
        raise _fork(pin, seen, str(error)) from None


async def check_across_origins(
    fetcher: ProofFetcher,
    keys: Keys,
    listed: Sequence[Change],
    pin: Checkpoint,
    seen: Checkpoint,
    consistency: Consistency,
) -> None:
    """Check checkpoints that a failover or a restore separates.

    `listed` has the ledger's key changes, which no trusted key needs to have signed.
    """
    relation = relate_origins(keys, pin, seen)
    if isinstance(relation, Failover):
        # The new cluster must have kept what the failover promises, whatever else it has lost.
        await check_same_tree(fetcher, relation.end, relation.newer, consistency)
        if relation.has_lost_entries:
            raise _lost_tail(relation.older, relation.newer, relation.end.size, is_failover=True)
        await check_same_tree(fetcher, pin, seen, consistency)
    elif relation == "restore":
        await _check_restore(fetcher, [*listed, *keys.changes], pin, seen, consistency)
    elif relation == "former_origin":
        raise former_origin(seen)
    else:
        raise _fork(pin, seen, "the origins differ")


async def _check_restore(
    fetcher: ProofFetcher,
    changes: Sequence[Change],
    pin: Checkpoint,
    seen: Checkpoint,
    consistency: Consistency,
) -> None:
    """Check that a restored ledger has all pinned entries."""
    try:
        if seen.size < pin.size:
            raise _fork(pin, seen, "the origins differ, and pinned entries are missing")
        await check_same_tree(fetcher, pin, seen, consistency)
    except ForkError:
        lost = find_lost_seqs(changes, pin, seen.origin)
        if not lost:
            raise
        raise _lost_tail(pin, seen, lost.start, is_failover=False) from None


def _lost_tail(pin: Checkpoint, seen: Checkpoint, kept: int, *, is_failover: bool) -> LostTailError:
    cause = "was restored and has lost some or all of the"
    recovery = "write them again if you need them"
    if is_failover:
        cause = "has failed over and has lost"
        recovery = "ask the operator to recover them with scribe reconcile"
    return LostTailError(
        f"the ledger {cause} entries {kept} to {pin.size - 1} of {pin.origin}, which "
        f"the pinned checkpoint covers; {recovery}, and accept the loss with accept_loss()",
        range(kept, pin.size),
        pin.note,
        seen.note,
    )


def former_origin(seen: Checkpoint) -> InconclusiveError:
    return InconclusiveError(
        f"the origin {seen.origin} predates a failover or restore; use a member of the new cluster"
    )


def _fork(pin: Checkpoint, seen: Checkpoint, cause: str) -> ForkError:
    return ForkError(
        f"the ledger is not the one seen before: pinned {pin.size} entries of {pin.origin}, now "
        f"{seen.size} of {seen.origin}: {cause}",
        pin.note,
        seen.note,
    )
