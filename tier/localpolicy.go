package tier

import (
	"bytes"
	"slices"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// This file tells the ledger which files the placer will keep, so that compactions and snapshots can
// be planned for the disk.

// DiskPolicy returns this node's policy for a file system of totalBytes, without its reserve. t may
// be nil.
func (t *Daemon) DiskPolicy(totalBytes uint64) ledger.DiskPolicy {
	if t == nil {
		return ledger.DiskPolicy{}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	policy := ledger.DiskPolicy{
		IsStoreFailing:  t.isStoreFailing(),
		StoreSharesDisk: t.disk.sharesDisk && !t.access.readOnly,
	}
	if t.opts.Watermark && !t.disk.sharesDisk {
		policy.HeadroomBytes = min(totalBytes/headroomDivisor, maxHeadroom)
	}
	if t.mustKeepFiles() {
		return policy
	}
	verdicts := t.placement.verdicts
	policy.CanEvict = func(g *manifest.Segment) bool {
		p := &ledger.Placed{Segment: *g}
		return !t.opts.isPinned(p) && verdicts[rangeOf(p)] != kept
	}
	return policy
}

// LocalPolicy returns this node's policy for which segments of a snapshot to keep locally. The node
// keeps up to localBytes of segments, where 0 means no limit. It also keeps the pinned segments,
// for which keep returns true. A fenced node keeps every segment.
func (t *Daemon) LocalPolicy() (localBytes uint64, keep func(*manifest.Segment) bool) {
	if t == nil {
		return 0, nil
	}
	keep = func(g *manifest.Segment) bool {
		return t.fenced.Load() || t.opts.isPinned(&ledger.Placed{Segment: *g})
	}
	if t.opts.Region != nil {
		return t.regionPolicy(keep)
	}
	return uint64(max(0, t.opts.MaxLocalBytes)), keep
}

// regionPolicy implements LocalPolicy for a node with a RegionRule. A manifest has only key ranges,
// so installing a snapshot fetches a segment only if the segment's key range proves that the rule
// keeps that segment. Later rounds fetch the other kept segments, space permitting.
func (t *Daemon) regionPolicy(must func(*manifest.Segment) bool) (localBytes uint64, keep func(*manifest.Segment) bool) {
	return 1, func(g *manifest.Segment) bool {
		v, _ := t.opts.Region.classifyRange(g.MinKey, g.MaxKey)
		return must(g) || (v == kept && t.opts.MaxLocalBytes <= 0)
	}
}

// isPinned reports whether a segment may contain keys with a pinned prefix.
func (o *Options) isPinned(p *ledger.Placed) bool {
	return p.MaxKey != nil && slices.ContainsFunc(o.Pins, func(pin []byte) bool {
		return bytes.Compare(p.MaxKey, pin) >= 0 && (bytes.Compare(p.MinKey, pin) <= 0 || bytes.HasPrefix(p.MinKey, pin))
	})
}
