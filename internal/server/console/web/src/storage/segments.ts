/** The places of a segment, with their labels. */
export const TIERS = { local: "Local", both: "Local and cold", cold: "Cold" };

export type TierName = keyof typeof TIERS;

/** An element of /v1/segments. */
export interface Segment {
  id: string;
  first_seq: number;
  last_seq: number;
  entries: number;
  bytes: number;
  merkle_root: string;
  min_key?: string;
  min_key_b64?: string;
  max_key?: string;
  max_key_b64?: string;
  tier: TierName;
}

/** Adjacent segments that are drawn as one. */
export interface Block {
  first: number;
  last: number;
  segments: Segment[];
}

/** Up to this many segments are drawn singly, and there are never over twice as many blocks. */
const RESOLUTION = 40;

/** Divides segments, which are in ledger order, into few enough blocks to draw. */
export function toBlocks(segments: Segment[]): Block[] {
  const size = (segments.at(-1)?.last_seq ?? 0) + 1;
  const maxSpan = segments.length > RESOLUTION ? size / RESOLUTION : 0;
  const blocks: Block[] = [];
  for (const segment of segments) {
    const block = blocks.at(-1);
    if (block && segment.last_seq - block.first < maxSpan) {
      block.last = segment.last_seq;
      block.segments.push(segment);
    } else {
      blocks.push({ first: segment.first_seq, last: segment.last_seq, segments: [segment] });
    }
  }
  return blocks;
}

export function totalBytes(segments: Segment[]): number {
  return segments.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Returns the tiers that hold any of the segments, each with its share of them. */
export function byTier(segments: Segment[]): [TierName, Segment[]][] {
  return (Object.keys(TIERS) as TierName[])
    .map((tier): [TierName, Segment[]] => [tier, segments.filter((s) => s.tier === tier)])
    .filter(([, share]) => share.length > 0);
}
