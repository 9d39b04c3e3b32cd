package ledger

import (
	"errors"
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// compactionMarginBytes is the space that a compaction leaves free for the log and the
	// manifest, in addition to the space needed to flush the memtables.
	compactionMarginBytes = 16 << 20
	// compactionScratchBytes is the size of a compaction's scratch file per entry, rounded up.
	compactionScratchBytes = 64
)

var (
	// errAwaitingEviction means that a compaction will fit once the owner has evicted other segments.
	errAwaitingEviction = errors.New("waiting for segments to be evicted")
	// errUnwanted means that a compaction was abandoned or superseded while it was being built.
	errUnwanted = errors.New("the compaction is no longer needed")
)

// compactionNeed returns the disk space that a compaction needs for inputs of this total size. Head
// blocks can add an eighth of the inputs' size to the output, and another eighth to the scratch file.
func compactionNeed(bytes, entries uint64) uint64 {
	return bytes + bytes/4 + compactionScratchBytes*entries
}

func needOfTables(inputs []*table) (need uint64) {
	for _, t := range inputs {
		need += compactionNeed(t.Info().Bytes, t.Info().Entries)
	}
	return need
}

// checkSpace returns errAwaitingEviction, or an error that satisfies vfs.IsNoSpace, if there is not
// enough space to compact inputs. A compaction is useless until it completes, so it must not use the
// space that flushes need. Without a watermark, it may use the node's reserve. If the file system
// does not report its free space, the compaction is attempted.
func (c *compactor) checkSpace(inputs []*table) error {
	need := needOfTables(inputs)
	usage, err := c.l.DiskUsage()
	if err != nil || usage.free >= need+usage.leave {
		return nil
	}
	if usage.HeadroomBytes > 0 && need <= usage.CompactionBytes {
		return errAwaitingEviction
	}
	if c.l.DropScratch() {
		return c.checkSpace(inputs)
	}
	return fmt.Errorf("%w: compaction needs %d bytes and must leave %d for memtable flushes, but only %d are free",
		vfs.ErrReserved, need, usage.leave, usage.free)
}

// isShortOfSpace reports whether a compaction was put off for lack of space.
func isShortOfSpace(err error) bool {
	return errors.Is(err, errAwaitingEviction) || errors.Is(err, vfs.ErrReserved)
}

// nextNeed returns the largest space, up to limit, that an unbuilt compaction needs. Evicting
// segments for a compaction that exceeds the limit would not make it fit.
func (c *compactor) nextNeed(limit uint64) (largest uint64) {
	v, err := c.l.acquire()
	if err != nil {
		return 0
	}
	defer v.release()
	for _, span := range c.unbuiltCompactions(v) {
		if need := needOfTables(v.tablesCovering(span)); need <= limit {
			largest = max(largest, need)
		}
	}
	return largest
}

// outputBytes returns the size of the running compaction's files, and that of the outputs that wait
// for their records.
func (c *compactor) outputBytes() (running, built uint64) {
	if span := c.running.Load(); span != nil {
		temporary := c.l.dir.segmentFile(tlog.SegmentID(span.FirstSeq, span.LastSeq)) + temporarySuffix
		for _, name := range []string{temporary, scratchName(temporary)} {
			if info, err := c.l.opts.FS.Stat(name); err == nil {
				running += uint64(info.Size)
			}
		}
	}
	for _, m := range c.builtCompactions() {
		if !m.table.isCold() {
			built += m.info.Bytes
		}
	}
	return running, built
}

// isReading reports whether t is an input of the running compaction.
func (c *compactor) isReading(t *table) bool {
	span := c.running.Load()
	return span != nil && span.FirstSeq <= t.first && t.last <= span.LastSeq
}

// canEvictAll reports whether the owner can do without the files of all inputs.
func (c *compactor) canEvictAll(inputs []*table) bool {
	usage, err := c.l.DiskUsage()
	if err != nil || usage.policy.CanEvict == nil {
		return false
	}
	for _, t := range inputs {
		if !usage.policy.CanEvict(new(manifestSegment(t, t.Info()))) {
			return false
		}
	}
	return true
}

// A yieldingWriter writes a compaction's output until the compaction is no longer wanted, or until
// clients' writes need its space. The second happens if the store fails or falls behind meanwhile.
type yieldingWriter struct {
	l     *Ledger
	to    io.Writer
	span  manifest.Range
	floor uint64 // see DiskUsage
}

func (w *yieldingWriter) Write(b []byte) (int, error) {
	if !w.l.partition.Load().wantsSegment(w.span) {
		return 0, errUnwanted
	}
	if w.floor > 0 {
		space, err := w.l.opts.FS.Space(w.l.opts.Dir)
		if err == nil && space.Free < w.floor {
			return 0, errAwaitingEviction
		}
	}
	return w.to.Write(b)
}
