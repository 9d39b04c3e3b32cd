package fsck

import (
	"errors"
	"io"
	"io/fs"
	"strings"

	"github.com/scribe-ledger/scribe/internal/storage/thintail"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// remedyMeta is the remedy for a bad meta tail, which is a local copy of the end of the object.
const remedyMeta = "delete the file if it exists and start the node, which fetches the meta tail from the object store"

// metaSource is a segment of which only the meta tail is local.
type metaSource struct {
	*source
	object manifest.Object
}

var errCold = errors.New("the entries are in the object store")

func (s *metaSource) Size() int64 { return int64(s.object.Bytes) }

func (s *metaSource) ReadAt(p []byte, off int64) (int, error) {
	off -= int64(s.object.MetaOffset)
	if off < 0 {
		return 0, errCold
	}
	n, err := s.source.ReadAt(p, off)
	if n == len(p) && errors.Is(err, io.EOF) {
		err = nil
	}
	return n, err
}

// checkCold checks the meta tail of an evicted segment, and uses its leaf hashes to verify the
// segment and ledger roots. It does not access the object store.
func (c *checker) checkCold(s *manifest.Segment) {
	name := c.metaFile(s)
	c.addNotice(KindNotChecked, name, "", "not checked: the entries of segment %s, which are in the object store, as %s", idOf(s), s.Object.Name)
	c.records.incomplete = true
	src, err := openSource(c.opts.FS, name, c.advanceProgress)
	if errors.Is(err, fs.ErrNotExist) && c.installMarked {
		c.addNotice(KindNote, name, "start the node to fetch it", "the meta tail of segment %s has not been fetched yet", idOf(s))
		c.tree.skipSegment(s)
		return
	}
	if errors.Is(err, fs.ErrNotExist) {
		c.addCorruption(KindSegmentMissing, name, 0, "nothing while the object store has it", remedyMeta,
			"the meta tail of segment %s is missing", idOf(s))
		c.tree.skipSegment(s)
		return
	}
	const lost = "nothing while the object store has it"
	if err != nil {
		c.reportError(KindSegmentDamaged, name, lost, remedyMeta, err)
		c.tree.skipSegment(s)
		return
	}
	defer src.close()
	c.report.Checked.Segments++
	thin, err := thintail.Open(src.file)
	if thin != nil {
		err = c.checkThin(thin, s)
	}
	if err != nil && c.ctx.Err() == nil {
		c.reportError(KindSegmentDamaged, name, lost, remedyMeta, err)
		c.tree.skipSegment(s)
	}
	if thin != nil || err != nil {
		return
	}
	if want := int64(s.Object.Bytes - s.Object.MetaOffset); src.size != want {
		c.addCorruption(KindSegmentSize, name, min(src.size, want), lost, remedyMeta,
			"the meta tail has %d bytes, the manifest says %d", src.size, want)
		c.tree.skipSegment(s)
		return
	}
	t, err := sstable.Open(&metaSource{src, s.Object}, sstable.Options{Cache: c.cache, ResidentBytes: -1})
	if err == nil {
		if why := describeMismatch(t.Info(), s); why != "" {
			c.addCorruption(KindSegmentWrong, name, 0, lost, remedyMeta, "%s", why)
			c.tree.skipSegment(s)
			return
		}
		err = t.VerifyMeta(c.ctx)
	}
	// convert to an offset in the local file
	if corrupt := (*vfs.CorruptError)(nil); errors.As(err, &corrupt) {
		err = &vfs.CorruptError{File: name, Offset: max(0, corrupt.Offset-int64(s.Object.MetaOffset)), Reason: corrupt.Reason}
	}
	if err != nil {
		if c.ctx.Err() == nil {
			c.reportError(KindSegmentDamaged, name, lost, remedyMeta, err)
		}
		c.tree.skipSegment(s)
		return
	}
	c.window.startSegment(s.FirstSeq, s.Entries, c.opts.WindowEntries)
	c.tree.addSegment(t, s, name, &c.window, false)
}

// checkThin checks a thin meta tail. It has few leaf hashes, so the roots are computed from the stored
// nodes above them.
func (c *checker) checkThin(thin *thintail.Tail, s *manifest.Segment) error {
	c.addNotice(KindNotChecked, thin.Name(), "", "not checked: the leaf hashes of segment %s, which its thin meta tail omits", idOf(s))
	if !thin.IsOf(s.Object.Bytes, s.Object.SHA256) {
		return &vfs.CorruptError{File: thin.Name(), Reason: "the thin meta tail does not belong to " + s.Object.Name}
	}
	t, err := sstable.Open(thin, sstable.Options{Cache: c.cache, ResidentBytes: -1})
	if err != nil {
		return err
	}
	if why := describeMismatch(t.Info(), s); why != "" {
		return &vfs.CorruptError{File: thin.Name(), Reason: why}
	}
	if err := thin.Verify(c.ctx, t); err != nil {
		return err
	}
	nodes, err := t.LedgerNodes()
	if err != nil {
		return err
	}
	return c.tree.addThinSegment(thin, nodes, s)
}

// isMeta reports whether name is the file name of a meta tail.
func isMeta(name string) bool {
	id, ok := strings.CutSuffix(name, metaSuffix)
	_, _, err := tlog.ParseSegmentID(id)
	return ok && err == nil
}
