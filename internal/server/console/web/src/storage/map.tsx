import { Card, formatBytes, formatCount, plural } from "../ui/index.js";
import { type Block, type Segment, TIERS, byTier, toBlocks, totalBytes } from "./segments.js";

interface Props {
  segments: Segment[];
  /** The number of entries, if the role may know it. Those after the segments are not sealed. */
  size?: number;
  selected?: Block;
  onSelect(block: Block | undefined): void;
}

/** Draws the segments along the ledger. Each is as wide as its share of the entries. */
export function SegmentMap({ segments, size = 0, selected, onSelect }: Props) {
  const blocks = toBlocks(segments);
  const sealed = (blocks.at(-1)?.last ?? -1) + 1;
  const unsealed = Math.max(size - sealed, 0);
  const at = blocks.findIndex(({ first }) => first === selected?.first);

  function onKeyDown(event: KeyboardEvent): void {
    const last = blocks.length - 1;
    const to = {
      ArrowLeft: Math.max(at - 1, 0),
      ArrowRight: Math.min(at + 1, last),
      Home: 0,
      End: last,
      Escape: -1,
    }[event.key];
    if (to === undefined) return;
    event.preventDefault();
    onSelect(blocks[to]);
  }

  return (
    <Card
      title="Along the ledger"
      description="Width is the number of entries. Select a part to list its segments."
    >
      <div>
        <div
          class="map"
          role="listbox"
          aria-label="Segments along the ledger"
          aria-orientation="horizontal"
          aria-activedescendant={at < 0 ? undefined : `block-${at}`}
          tabIndex={0}
          onKeyDown={onKeyDown}
        >
          {blocks.map((block, i) => (
            <div
              key={block.first}
              id={`block-${i}`}
              role="option"
              aria-selected={i === at}
              title={describeBlock(block)}
              style={{ flexGrow: block.last - block.first + 1 }}
              onClick={() => onSelect(i === at ? undefined : block)}
            >
              {byTier(block.segments).map(([tier, share]) => (
                <div key={tier} class={`tier-${tier}`} style={{ flexGrow: totalBytes(share) }}>
                  <span aria-hidden="true">{formatBytes(totalBytes(share))}</span>
                </div>
              ))}
            </div>
          ))}
          {unsealed > 0 && (
            <div
              class="tier-unsealed"
              aria-hidden="true"
              title={plural(unsealed, "entry", "entries")}
              style={{ flexGrow: unsealed }}
            />
          )}
        </div>
        <div class="map-axis">
          <span>seq 0</span>
          <span>seq {formatCount(sealed + unsealed - 1)}</span>
        </div>
      </div>
      <ul class="legend">
        {byTier(segments).map(([tier, share]) => (
          <li key={tier}>
            <span class={`swatch tier-${tier}`} />
            {TIERS[tier]}{" "}
            <span class="muted">
              {plural(share.length, "segment")}, {formatBytes(totalBytes(share))}
            </span>
          </li>
        ))}
        {unsealed > 0 && (
          <li>
            <span class="swatch tier-unsealed" />
            Not sealed <span class="muted">{plural(unsealed, "entry", "entries")}</span>
          </li>
        )}
      </ul>
    </Card>
  );
}

export function describeBlock({ first, last, segments }: Block): string {
  const places = byTier(segments).map(
    ([tier, share]) => `${formatBytes(totalBytes(share))} ${TIERS[tier].toLowerCase()}`,
  );
  return `Seq ${formatCount(first)} to ${formatCount(last)}: ${plural(segments.length, "segment")}, ${places.join(", ")}`;
}
