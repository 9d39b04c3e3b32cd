"""Measures bulk writes and verified reads against a local node, and prints their targets."""

import asyncio
import random
import statistics
import time
from collections.abc import Callable
from functools import partial

from scribe_ledger import AsyncClient, Client
from scribe_ledger.testing import Node, run_node

ENTRIES, READS, VALUE = 100_000, 2_000, b"v" * 100
MIN_WRITES_PER_SECOND, MAX_READ_RATIO = 20_000, 3


def write(node: Node, verify: str | None, prefix: str) -> None:
    with Client(node.url, verify=verify) as client, client.writer() as writer:
        for i in range(ENTRIES):
            writer.put(f"{prefix}/{i:08}", VALUE)


def write_async(node: Node, verify: str | None, prefix: str) -> None:
    async def main() -> None:
        async with AsyncClient(node.url, verify=verify) as client, client.writer() as writer:
            for i in range(ENTRIES):
                await writer.put(f"{prefix}/{i:08}", VALUE)

    asyncio.run(main())


def measure(work: Callable[[], object]) -> tuple[float, float]:
    """Return the elapsed seconds and the client's CPU seconds."""
    start, cpu = time.perf_counter(), time.process_time()
    work()
    return time.perf_counter() - start, time.process_time() - cpu


def measure_writes(node: Node) -> None:
    for name, run, verify in [
        ("unverified", write, None),
        ("verified", write, node.verifier_key),
        ("verified, asyncio", write_async, node.verifier_key),
    ]:
        elapsed, cpu = measure(partial(run, node, verify, name))
        rate = ENTRIES / elapsed
        print(f"bulk write, {name}: {rate:,.0f} entries/s, {cpu / ENTRIES * 1e6:.1f} µs CPU")


def measure_reads(node: Node, name: str, write_every: int) -> None:
    """Alternate between the clients, so that both see the same load on the machine."""
    with Client(node.url) as plain, Client(node.url, verify=node.verifier_key) as verifying:
        samples: dict[Client, list[tuple[float, float]]] = {plain: [], verifying: []}
        for i in range(READS):
            if i % write_every == 0:
                plain.put("other", VALUE)
            for client, times in samples.items():
                key = f"verified/{random.randrange(ENTRIES):08}"
                times.append(measure(partial(client.get, key)))
    elapsed = [statistics.median(s[0] for s in times) * 1e6 for times in samples.values()]
    cpu = [statistics.mean(s[1] for s in times) * 1e6 for times in samples.values()]
    print(
        f"read, {name}: median {elapsed[0]:.0f} µs unverified, {elapsed[1]:.0f} µs verified, "
        f"ratio {elapsed[1] / elapsed[0]:.2f}; {cpu[0]:.0f} and {cpu[1]:.0f} µs CPU"
    )


def main() -> None:
    with run_node() as node:
        measure_writes(node)
        measure_reads(node, "idle ledger", READS)
        measure_reads(node, "one write per 10 reads", 10)
    print(f"targets: {MIN_WRITES_PER_SECOND:,} entries/s, and a ratio of at most {MAX_READ_RATIO}")


if __name__ == "__main__":
    main()
