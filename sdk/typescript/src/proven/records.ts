import { toByteString, toHex } from "../base/bytes.js";
import type { Hash } from "../base/sha256.js";
import { check } from "../errors.js";
import type { Context, Transport } from "../http/transport.js";
import { type Tree, nodeHash, rootOf, split } from "../verify/merkle.js";
import type { Checkpoint } from "../verify/note.js";
import { ByteReader, type LedgerRecord, parseRecord } from "../verify/record.js";

const TILE_WIDTH = 256n;
const MAX_BUNDLE_BYTES = 256 * (2 + 4668);

export const MAX_PAGE_BYTES = 64 << 20;

/** The most records that are read and proven together. */
export const MAX_RUN = 8n * TILE_WIDTH;

export function min(a: bigint, b: bigint | undefined): bigint {
  return b !== undefined && b < a ? b : a;
}

export function max(a: bigint, b: bigint): bigint {
  return b > a ? b : a;
}

/** Reads records from entry bundles. Bundles and tiles are untrusted until they yield the root. */
export class RecordReader {
  /** The hash tiles of the last run that was proven, by path. A live watch reuses them. */
  private tiles = new Map<string, Hash[]>();
  /** The result of the last `countUntil`, so that several reads as of one time bisect once. */
  private counted?: { origin: string; time: bigint; count: bigint; size: bigint };

  constructor(private readonly transport: Transport) {}

  /** Returns the records from `from` up to `to`, at most MAX_RUN, of an accepted checkpoint. */
  async read(from: bigint, to: bigint, tree: Tree, context: Context): Promise<LedgerRecord[]> {
    if (from >= to) return [];
    const first = from - (from % TILE_WIDTH);
    const bundles: Promise<LedgerRecord[]>[] = [];
    for (let seq = first; seq < to; seq += TILE_WIDTH)
      bundles.push(this.fetchBundle(seq, tree.size, context));
    const records = (await Promise.all(bundles)).flat();
    const leaves = records.map((record) => record.leaf);
    const end = first + BigInt(leaves.length);

    const tiles = new Map<string, Hash[]>();
    const subtree = async (lo: bigint, width: bigint): Promise<Hash> => {
      const hi = lo + width;
      if (lo >= first && hi <= end) return rootOf(leaves, Number(lo - first), Number(hi - first));
      if ((hi <= first || lo >= end) && (width & (width - 1n)) === 0n) {
        const level = BigInt((width.toString(2).length - 1) >> 3);
        const [index, count] = [lo >> (8n * level), Number(width >> (8n * level))];
        const { path, length } = tileAt(String(level), index, tree.size >> (8n * level));
        const hashes =
          tiles.get(path) ?? this.tiles.get(path) ?? (await this.fetchTile(path, length, context));
        tiles.set(path, hashes);
        const offset = Number(index % TILE_WIDTH);
        return rootOf(hashes, offset, offset + count);
      }
      const k = split(width);
      return nodeHash(await subtree(lo, k), await subtree(lo + k, width - k));
    };
    const root = await subtree(0n, tree.size);
    this.tiles = root === tree.root ? tiles : new Map<string, Hash[]>();
    check(root === tree.root, "the entry bundles and tiles do not lead to the checkpoint's root");
    return records.slice(Number(from - first), Number(to - first));
  }

  /** Returns the number of entries at or before a time. Times never decrease, so it bisects. */
  async countUntil(time: bigint, tree: Checkpoint, context: Context): Promise<bigint> {
    const { origin, size } = tree;
    let [low, high] = [0n, size];
    const known = this.counted;
    if (known?.origin === origin && known.time === time && known.size <= size) {
      if (known.count < known.size) return known.count;
      low = known.count;
    }
    while (low < high) {
      const middle = (low + high) / 2n;
      const first = middle - (middle % TILE_WIDTH);
      for (const record of await this.read(
        max(low, first),
        min(high, first + TILE_WIDTH),
        tree,
        context,
      )) {
        if (record.time > time) high = min(high, record.seq);
        else low = record.seq + 1n;
      }
    }
    this.counted = { origin, time, count: high, size };
    return high;
  }

  private async fetchBundle(
    first: bigint,
    size: bigint,
    context: Context,
  ): Promise<LedgerRecord[]> {
    const { path, length } = tileAt("entries", first, size);
    const reader = new ByteReader(
      toByteString(await this.transport.get(path, context, MAX_BUNDLE_BYTES)),
    );
    const records = Array.from({ length }, () => parseRecord(reader.bytes(reader.uint(2))));
    check(reader.remaining === 0, "an entry bundle has the wrong length");
    const isConsecutive = records.every((record, i) => record.seq === first + BigInt(i));
    check(isConsecutive, "a record of an entry bundle has the wrong seq");
    return records;
  }

  private async fetchTile(path: string, length: number, context: Context): Promise<Hash[]> {
    const bytes = toByteString(await this.transport.get(path, context, MAX_BUNDLE_BYTES));
    check(bytes.length === 32 * length, "a tile has the wrong length");
    return Array.from({ length }, (_, i) => toHex(bytes.slice(32 * i, 32 * i + 32)));
  }
}

/** Locates the C2SP tile that has item `index` of a level with `count` items. */
function tileAt(level: string, index: bigint, count: bigint): { path: string; length: number } {
  const tile = index / TILE_WIDTH;
  const width = min(TILE_WIDTH, count - tile * TILE_WIDTH);
  let name = String(tile % 1000n).padStart(3, "0");
  for (let n = tile / 1000n; n > 0n; n /= 1000n)
    name = `x${String(n % 1000n).padStart(3, "0")}/${name}`;
  return {
    path: `/tile/${level}/${name}${width < TILE_WIDTH ? `.p/${width}` : ""}`,
    length: Number(width),
  };
}
