package sstable

import (
	"bytes"
	"math"
)

// A blockWalk visits the blocks that an Iter must read. It skips the data blocks that hold no
// visible put. When it reads as of the segment's end, it reads a head block (see summary.go) in
// place of the run of data blocks that the head block covers.
//
// The embedded cursor is on the walk's block. In a head block, its blockRef is the data block at
// which the walk leaves the run.
type blockWalk struct {
	cursor
	opts IterOptions
	asOf uint64 // at most the segment's last seq
	step int    // 1, or -1 in reverse

	separator separator // of the current data block
	// isInHeads indicates that the current block is a head block, stored or extracted.
	isInHeads    bool
	hidesDeletes bool // the head block replaces data blocks that have tombstones
	// skippedDeletes is set whenever the walk passes over data blocks that have tombstones.
	skippedDeletes bool

	index      []summaryRef      // nil if the segment has no summaries
	summaries  *partitionSummary // of the partition with the number summarized
	summarized int
	extractor  *extractor
}

func (w *blockWalk) init(t *Table, opts IterOptions) {
	w.cursor = cursor{t: t, fill: true, reuse: opts.Reuse, ahead: readAhead{upper: opts.Upper, keysOnly: opts.KeysOnly}}
	w.opts, w.asOf, w.step = opts, opts.lastVisibleSeq(t.props.LastSeq), 1
	if opts.Reverse {
		w.step = -1
	}
}

// seekBlock moves to the first block that may have a visible entry at or after key, or before key
// in reverse. A nil key starts at the end of the table where the walk begins.
func (w *blockWalk) seekBlock(key []byte) bool {
	t := w.t
	if w.err != nil || t.props.keys == 0 || w.asOf < max(t.props.FirstSeq, w.opts.Since) {
		return w.stop()
	}
	w.index, w.err = t.getSummaryIndex()
	if w.err != nil {
		return w.stop()
	}
	seq := w.asOf
	if w.opts.Reverse && key == nil {
		key, seq = t.props.MaxKey, 0
	} else if w.opts.Reverse {
		seq = math.MaxUint64
	}
	at, err := t.blockOf(key, seq, true)
	w.err = err
	return w.enter(at)
}

// nextBlock moves to the next block that may have a visible entry.
func (w *blockWalk) nextBlock() bool { return w.enter(blockRef{w.at.p, w.at.i + w.step}) }

// enter starts at the block given by at, loads the first block that may have a visible entry, and
// positions the cursor on that block's first entry in the walk's direction. The argument at may
// point just outside its partition.
func (w *blockWalk) enter(at blockRef) bool {
	for w.err == nil && at.p != nil {
		if at.i < 0 || at.i == at.p.count {
			at = w.findPartition(at.p.number + w.step)
		} else if s := w.summaryOf(at); s != nil && !w.isRelevant(s) {
			at.i += w.step
		} else if past := w.skipVersions(at); past != at {
			at = past
		} else if w.err == nil && !w.isPastBound(at) {
			return w.load(at)
		} else {
			break
		}
	}
	return w.stop()
}

func (w *blockWalk) stop() bool {
	w.b = nil
	return false
}

// load moves to the data block that at identifies, or to the head block that replaces it.
func (w *blockWalk) load(at blockRef) bool {
	var run *headRun
	if w.index != nil && w.asOf == w.t.props.LastSeq && !w.opts.AllDeletes {
		run = w.summaries.findRun(at.i)
	}
	w.at = at
	if run == nil {
		w.err = w.loadData()
	} else {
		w.at.i = run.last
		if w.opts.Reverse {
			w.at.i = run.first
		}
		w.isInHeads, w.hidesDeletes = true, run.hasDeletes
		w.b, w.err = w.t.getHeadBlock(at.p, run, true)
	}
	if w.err != nil {
		return w.stop()
	}
	w.skippedDeletes = w.skippedDeletes || w.hidesDeletes
	w.i = 0
	if w.opts.Reverse {
		w.i = w.b.count - 1
	}
	return true
}

// loadData moves to the data block at w.at, or to that block's extract.
func (w *blockWalk) loadData() (err error) {
	t := w.t
	canExtract := !w.opts.AllDeletes && !t.isAbridged // An extract has no tombstones, and computes its leaf hashes.
	w.separator, w.isInHeads, w.hidesDeletes = w.at.p.separatorOf(w.at.i), false, false
	if x := t.cachedExtract(w.at, w.asOf); x != nil && canExtract {
		w.useExtract(x)
		return nil
	}
	w.ahead.beforeRead(t, w.at)
	w.b = t.cachedBlock(w.at)
	if w.b != nil {
		return nil
	}
	if w.b, err = w.readUncached(); err != nil || !w.canCache() {
		return err
	}
	var x *extract
	if canExtract {
		if w.extractor == nil {
			w.extractor = new(extractor)
		}
		x, err = w.extractor.extract(t, w.b, w.separator, w.asOf)
	}
	// A block that already has an extract is being read as of several seqs.
	if x == nil || t.cache.contains(t.extractKey(w.at)) {
		w.cacheOwn()
	}
	if x != nil && err == nil {
		w.addToCache(t.extractKey(w.at), cacheValue{extract: x})
		w.useExtract(x)
	}
	return err
}

func (w *blockWalk) useExtract(x *extract) {
	w.b, w.isInHeads, w.hidesDeletes = &x.heads, true, x.hasDeletes
}

// findPartition finds the first relevant partition, starting at number n, and returns the block at
// which the walk enters it. It returns the zero blockRef if there is no such partition within the
// bounds.
func (w *blockWalk) findPartition(n int) (at blockRef) {
	for top := w.t.top; top.keyed <= n && n < len(top.parts); n += w.step {
		if ref := &top.parts[n]; w.isOutside(ref.separator, ref.nextSep) {
			break
		}
		if w.index != nil && !w.isRelevant(&w.index[n].summary) {
			continue
		}
		at.p = w.readPartition(n)
		if at.p != nil && w.opts.Reverse {
			at.i = at.p.count - 1
		}
		break
	}
	return at
}

// summaryOf returns the summary of a data block, or nil if the segment has none or on error.
func (w *blockWalk) summaryOf(at blockRef) *summary {
	if w.index == nil {
		return nil
	}
	if w.summaries == nil || w.summarized != at.p.number {
		w.summarized = at.p.number
		w.summaries, w.err = w.t.getPartitionSummary(at.p, &w.index[at.p.number], true)
		if w.err != nil {
			return nil
		}
	}
	return &w.summaries.blocks[at.i]
}

// isRelevant reports whether the blocks that s describes must be read. If not, the walk skips them,
// and isRelevant records whether the skipped blocks have tombstones.
func (w *blockWalk) isRelevant(s *summary) bool {
	first := w.t.props.FirstSeq
	if first+uint64(s.newest) < w.opts.Since {
		return false
	}
	if s.mayHaveLivePut(uint32(w.asOf-first)) || (s.hasDeletes && w.opts.AllDeletes) {
		return true
	}
	w.skippedDeletes = w.skippedDeletes || s.hasDeletes
	return false
}

// skipVersions returns at, unless that block is in the middle of one key's versions and lacks the
// visible version. In that case it returns the next block that the index does not rule out. This
// bounds the cost of a key in a segment without summaries.
func (w *blockWalk) skipVersions(at blockRef) blockRef {
	sep := at.p.separatorOf(at.i)
	if w.err != nil || !sep.splitsKey() {
		return at
	}
	next, _ := at.p.nextSeparator(at.i)
	if !next.splitsKey() || !bytes.Equal(sep.key, next.key) || (next.seq < w.asOf && w.asOf <= sep.seq) {
		return at
	}
	seq := w.asOf
	switch isPast := sep.seq < w.asOf; {
	case isPast && !w.opts.Reverse:
		seq = 0
	case !isPast && w.opts.Reverse:
		seq = math.MaxUint64
	}
	at, w.err = w.t.blockOf(sep.key, seq, true)
	return at
}

func (w *blockWalk) isPastBound(at blockRef) bool {
	next, _ := at.p.nextSeparator(at.i)
	return w.isOutside(at.p.separatorOf(at.i), next)
}

// isOutside reports whether the entries between two separators are all beyond the bound at which
// the walk stops. next is empty at the end of the table.
func (w *blockWalk) isOutside(sep, next separator) bool {
	if w.opts.Reverse {
		return len(next.key) > 0 && !next.isAfter(w.opts.Lower, math.MaxUint64)
	}
	return w.opts.Upper != nil && bytes.Compare(sep.key, w.opts.Upper) >= 0
}
