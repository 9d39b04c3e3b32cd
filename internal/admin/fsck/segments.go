package fsck

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// checkSegments checks every listed segment in seq order, and then the ledger as a whole.
func (c *checker) checkSegments() error {
	c.tree = newTreeCheck(c)
	if c.state == nil {
		return c.checkUnlisted()
	}
	c.records.expect(c.listedSegments(), c.commands.recorded)
	var before *manifest.Segment
	for _, s := range c.listedSegments() {
		if err := c.ctx.Err(); err != nil {
			return err
		}
		if before != nil && s.FirstTime < before.LastTime {
			c.addCorruption(KindManifest, c.path(manifestName), 0, "", remedyManifest,
				"segment %s starts at an earlier time than the previous segment ends", idOf(s))
		}
		before = s
		if err := c.checkSegment(s); err != nil {
			return err
		}
	}
	c.tree.finish()
	c.checkRecords()
	return nil
}

// lostOf describes the loss of a whole segment.
func lostOf(s *manifest.Segment) string {
	return fmt.Sprintf("the entries %d to %d", s.FirstSeq, s.LastSeq)
}

func (c *checker) checkSegment(s *manifest.Segment) error {
	name := c.segmentFile(s)
	src, err := openSource(c.opts.FS, name, c.advanceProgress)
	switch {
	case errors.Is(err, fs.ErrNotExist) && s.Object.Exists():
		c.checkCold(s)
		return c.ctx.Err()
	case errors.Is(err, fs.ErrNotExist):
		c.addCorruption(KindSegmentMissing, name, 0, lostOf(s), remedySegment, "the file is missing")
		c.tree.skipSegment(s)
		return nil
	case err != nil:
		c.reportError(KindSegmentDamaged, name, lostOf(s), remedySegment, err)
		c.tree.skipSegment(s)
		return nil
	}
	defer src.close()
	c.report.Checked.Segments++
	if uint64(src.size) != s.Bytes && (!s.Object.Exists() || uint64(src.size) != s.Object.Bytes) {
		c.addCorruption(KindSegmentSize, name, min(src.size, int64(s.Bytes)), "", remedySegment,
			"the file has %d bytes, the manifest says %d", src.size, s.Bytes)
	}
	t, err := sstable.Open(src, sstable.Options{Cache: c.cache, ResidentBytes: -1})
	if err != nil {
		c.reportError(KindSegmentDamaged, name, lostOf(s), remedySegment, err)
		c.tree.skipSegment(s)
		return nil
	}
	if why := describeMismatch(t.Info(), s); why != "" {
		c.addCorruption(KindSegmentWrong, name, 0, lostOf(s), remedySegment, "%s", why)
	}
	if info := t.Info(); info.FirstSeq != s.FirstSeq || info.LastSeq != s.LastSeq {
		c.tree.skipSegment(s)
		return nil
	}
	c.part = func(offset int64) string { return sstable.Part(src, s.Entries, uint64(offset)) }
	defer func() { c.part = nil }()
	_, err = c.verifySegment(t, s, name)
	return err
}

// checkUnlisted checks each segment file on its own when there is no usable manifest.
func (c *checker) checkUnlisted() error {
	c.addNotice(KindNotChecked, c.path(segmentDir), "", "without a manifest it is not known which segments there should be: "+
		"each is checked by itself")
	names, err := c.opts.FS.List(c.path(segmentDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.reportError(KindUnreadable, c.path(segmentDir), "", "", err)
	}
	for _, name := range names {
		id, isSegment := strings.CutSuffix(name, segmentSuffix)
		first, last, err := tlog.ParseSegmentID(id)
		if !isSegment || err != nil {
			continue // checkFiles reports it
		}
		s := &manifest.Segment{FirstSeq: first, LastSeq: last, Entries: last - first + 1}
		if err := c.checkAlone(s, c.path(segmentDir, name)); err != nil {
			return err
		}
	}
	return nil
}

func (c *checker) checkAlone(s *manifest.Segment, name string) error {
	src, err := openSource(c.opts.FS, name, c.advanceProgress)
	if err != nil {
		c.reportError(KindSegmentDamaged, name, lostOf(s), remedySegment, err)
		return nil
	}
	defer src.close()
	c.report.Checked.Segments++
	t, err := sstable.Open(src, sstable.Options{Cache: c.cache, ResidentBytes: -1})
	if err != nil {
		c.reportError(KindSegmentDamaged, name, lostOf(s), remedySegment, err)
		return nil
	}
	if info := t.Info(); info.FirstSeq != s.FirstSeq || info.LastSeq != s.LastSeq {
		c.addCorruption(KindSegmentWrong, name, 0, lostOf(s), remedySegment, "this is segment %s, not %s", info.ID, idOf(s))
		return nil
	}
	c.tree.broken = "there is no manifest"
	_, err = c.verifySegment(t, s, name)
	return err
}

// verifySegment reads the whole segment and reports whether it is intact. It passes op 3 entries
// and leaf hashes to the cross-segment checks.
func (c *checker) verifySegment(t *sstable.Table, s *manifest.Segment, name string) (whole bool, err error) {
	window := &c.window
	window.startSegment(s.FirstSeq, s.Entries, c.opts.WindowEntries)
	canHoldRecords := t.SegmentEntries() <= c.opts.WindowEntries/leavesPerRecord
	err = t.Verify(c.ctx, func(e *sstable.Entry) merkle.Hash {
		leaf := e.LeafHash()
		window.setLeaf(e.Seq, leaf)
		c.report.Checked.Entries++
		if e.Op == tlog.OpSegment && canHoldRecords {
			c.records.add(e)
		}
		c.keyUses.add(e)
		return leaf
	})
	c.records.replayPending()
	if err == nil && !canHoldRecords {
		err = c.records.replayStored(c.ctx, t)
	}
	if ctxErr := c.ctx.Err(); ctxErr != nil {
		return false, ctxErr
	}
	if err != nil {
		c.records.incomplete = true
		c.reportCorruptSegment(t, s, name, err)
	}
	c.tree.addSegment(t, s, name, window, err == nil)
	return err == nil, nil
}

// describeMismatch describes how a segment's properties differ from the manifest, or returns "".
func describeMismatch(info sstable.Info, s *manifest.Segment) string {
	switch {
	case info.FirstSeq != s.FirstSeq || info.LastSeq != s.LastSeq:
		return fmt.Sprintf("this is segment %s, not %s", info.ID, idOf(s))
	case info.Root != s.Root:
		return fmt.Sprintf("its root is %s, the manifest says %s", info.Root, s.Root)
	case info.Entries != s.Entries:
		return fmt.Sprintf("it has %d entries, the manifest says %d", info.Entries, s.Entries)
	case !bytes.Equal(info.MinKey, s.MinKey) || !bytes.Equal(info.MaxKey, s.MaxKey):
		return fmt.Sprintf("its keys range from %.64q to %.64q, the manifest says %.64q to %.64q", info.MinKey, info.MaxKey,
			s.MinKey, s.MaxKey)
	case info.FirstTime != s.FirstTime || info.LastTime != s.LastTime:
		return fmt.Sprintf("its times range from %d to %d, the manifest says %d to %d", info.FirstTime, info.LastTime,
			s.FirstTime, s.LastTime)
	}
	return ""
}

// reportCorruptSegment reports the corruption that Verify found and what it affects, then scans the
// remaining entries for more.
func (c *checker) reportCorruptSegment(t *sstable.Table, s *manifest.Segment, name string, damage error) {
	var corrupt *vfs.CorruptError
	if !errors.As(damage, &corrupt) {
		c.reportError(KindSegmentDamaged, name, lostOf(s), c.advice.segment, damage)
		return
	}
	holes := findHoles(t)
	met := func(h sstable.Hole) bool { return h.Damage.Offset == corrupt.Offset }
	if !slices.ContainsFunc(holes, met) { // the corruption is outside the entries' data
		lost := ""
		if len(holes) == 0 {
			lost = "nothing needed for reads; proofs or lookups by seq may fail"
		}
		c.reportError(KindSegmentDamaged, name, lost, c.advice.segment, damage)
	}
	for i := range holes {
		h := &holes[i]
		c.addCorruption(KindSegmentDamaged, name, h.Damage.Offset, lostIn(h), c.advice.segment, "%s", h.Damage.Reason)
	}
}
