package ledger

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/vfs"
)

// The proof blocks of an evicted segment are the data blocks that proofs of other data read: those
// with segment records, filter records, access keys and signing key changes. A segment that is too
// small for a key filter proves absence by neighbors, so all its blocks count, and they rule out new
// keys too. A file beside the key filters has a copy of them, which is not state. Other reads, and
// so the scrubber, use the object.

const (
	maxProofBlockBytes   = 32 << 20  // per segment; a kind of entry that does not fit is omitted
	maxWholeSegmentBytes = 256 << 10 // for keeping all blocks of a segment without a key filter
	maxProofBlockRetry   = time.Minute
)

// proofBlocks describes an object's proof blocks and their file. It is safe for concurrent use.
type proofBlocks struct {
	t        *table
	reader   *sstable.Table // reads through a proofBlockSource
	reserved string         // the ledger's reserved prefix when the blocks were selected
	prefixes []string       // of the ledger's own keys
	isWhole  bool           // all data blocks are selected

	// The file is the concatenation of the extents, whose blocks have their own checksums. Its name
	// identifies the object and the extents.
	name     string
	extents  []segfile.Handle
	size     uint64
	isStored atomic.Bool

	storeMu  sync.Mutex // held by store
	failures int        // owned by keyFilters.run
}

// proofBlocks returns the proof blocks of t, or nil if it keeps none or its index is unreadable.
func (t *table) proofBlocks() *proofBlocks {
	if !t.isCold() || !t.owner.opts.buildsFilters() {
		return nil
	}
	keys := t.owner.filters.l.Access()
	reserved, old := cmp.Or(keys.Prefix(), access.DefaultPrefix), t.blocks.Load()
	if old != nil && old.reserved == reserved {
		return old
	}
	t = t.shared() // The result outlives the read of a client.
	b := &proofBlocks{t: t, reserved: reserved, prefixes: proofPrefixes(keys)}
	err := b.selectExtents()
	if err == nil {
		b.reader, err = t.Through(func(src segfile.Source) segfile.Source { return proofBlockSource{forwardingSource{src}, b} })
	}
	if err != nil {
		return nil // reads report the error
	}
	sum := sha256.Sum256(fmt.Append(nil, t.object.SHA256, b.extents))
	b.name = path.Join(t.owner.dir.filterDir(), fmt.Sprintf("%s-%x.blocks", t.Info().ID, sum[:8]))
	b.isStored.Store(b.size > 0 && b.readFile(make([]byte, 1), b.size-1) == nil)
	t.blocks.CompareAndSwap(old, b)
	t.owner.filters.wake()
	return t.blocks.Load()
}

// proofPrefixes returns the prefixes of the keys in proof blocks.
func proofPrefixes(keys *access.Table) []string {
	reserved := cmp.Or(keys.Prefix(), access.DefaultPrefix)
	accessKeys := reserved + string(keys.EntryKey("")[len(keys.Prefix()):]) // also before protection
	return slices.Compact([]string{accessKeys, string(command.SignersKey(reserved)), string(command.SignersKey("")),
		stateproof.FilterPrefix})
}

func (b *proofBlocks) selectExtents() error {
	t := b.t
	add := func(from, to uint64, limitName string, limit int) error {
		extents, size, err := t.Extents(from, to)
		if t.owner.opts.thresholds.IsExceeded(limitName, int(b.size+size), limit) {
			return nil
		}
		for _, h := range extents {
			if _, ok := b.locate(h); !ok {
				b.extents, b.size = append(b.extents, h), b.size+h.Length
			}
		}
		return err
	}
	if !t.needsFilter() {
		err := add(0, t.Info().Entries, "ledger.maxWholeSegmentBytes", maxWholeSegmentBytes)
		b.isWhole = b.size > 0
		if b.isWhole || err != nil {
			return err
		}
	}
	for _, prefix := range b.prefixes {
		from, to, err := t.OrdinalsAround([]byte(prefix), access.After(prefix))
		err = cmp.Or(err, add(from, to, "ledger.maxProofBlockBytes", maxProofBlockBytes))
		if err != nil {
			return err
		}
	}
	return add(0, t.SegmentEntries(), "ledger.maxProofBlockBytes", maxProofBlockBytes)
}

// readerIf returns the reader of t's proof blocks if they are stored and serve the caller, and
// otherwise t's own reader. Both return the same results.
func (t *table) readerIf(serves func(*proofBlocks) bool) *sstable.Table {
	b := t.proofBlocks()
	if b == nil || !b.isStored.Load() || !serves(b) {
		return t.Table
	}
	if t.gate != nil {
		return b.reader.WithGate(t.gate) // It reads the other blocks from the object.
	}
	return b.reader
}

// keyReader returns the reader for the versions of key.
func (t *table) keyReader(key []byte) *sstable.Table {
	return t.readerIf(func(b *proofBlocks) bool {
		return slices.ContainsFunc(b.prefixes, func(p string) bool { return string(key[:min(len(key), len(p))]) == p })
	})
}

// recordReader returns the reader for segment records.
func (t *table) recordReader() *sstable.Table {
	return t.readerIf(func(b *proofBlocks) bool {
		return slices.ContainsFunc(b.extents, func(h segfile.Handle) bool { return h.Offset == 0 }) // they come first
	})
}

// leafReader returns the reader for the leaves that a proof shows.
func (t *table) leafReader() *sstable.Table {
	return t.readerIf(func(b *proofBlocks) bool { return b.isWhole })
}

// locate returns the offset in the file of a range of the object, and whether the file has it.
func (b *proofBlocks) locate(want segfile.Handle) (at uint64, ok bool) {
	for _, h := range b.extents {
		if h.Offset <= want.Offset && want.Offset+want.Length <= h.Offset+h.Length {
			return at + want.Offset - h.Offset, true
		}
		at += h.Length
	}
	return 0, false
}

// readFile fills p. The block cache makes reads rare, so the file does not stay open.
func (b *proofBlocks) readFile(p []byte, at uint64) error {
	f, err := b.t.owner.opts.FS.Open(b.name)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.ReadFull(io.NewSectionReader(f, int64(at), int64(len(p))), p)
	return err
}

// A proofBlockSource reads an object's proof blocks from their file, and the rest from the object.
type proofBlockSource struct {
	forwardingSource
	blocks *proofBlocks
}

// ReadAt implements segfile.Source.
func (s proofBlockSource) ReadAt(p []byte, off int64) (int, error) {
	b := s.blocks
	if at, ok := b.locate(segfile.Handle{Offset: uint64(off), Length: uint64(len(p))}); ok {
		if err := b.readFile(p, at); err == nil {
			return len(p), nil
		} else if !vfs.IsShortage(err) {
			b.drop()
		}
	}
	return s.Source.ReadAt(p, off)
}

// ReadFresh implements segfile.Refresher. It follows a checksum mismatch.
func (s proofBlockSource) ReadFresh(p []byte, off int64) (int, error) {
	b := s.blocks
	if _, ok := b.locate(segfile.Handle{Offset: uint64(off), Length: uint64(len(p))}); ok {
		b.drop()
	}
	return s.forwardingSource.ReadFresh(p, off)
}

// drop has the file replaced, if the segment is still evicted.
func (b *proofBlocks) drop() {
	b.isStored.Store(false)
	b.t.owner.filters.wake()
}

func (b *proofBlocks) isMissing() bool { return b != nil && b.size > 0 && !b.isStored.Load() }

// store downloads the file if it is missing. The segment's local file is no substitute, because its
// blocks can differ from the object's.
func (b *proofBlocks) store(ctx context.Context) error {
	s := b.t.owner
	b.storeMu.Lock()
	defer b.storeMu.Unlock()
	if !b.isMissing() {
		return nil
	}
	need := b.size
	if b.isWhole {
		// These blocks are as large as the file that was evicted, and would take back all that it has freed.
		usage, _ := s.filters.l.DiskUsage() // A disk that cannot be measured has no headroom.
		need += usage.HeadroomBytes / 2
	}
	if err := s.filters.checkSpare(need, "proof blocks"); err != nil {
		return err
	}
	g := manifest.Segment{FirstSeq: b.t.first, LastSeq: b.t.last, Object: b.t.object}
	data := bytes.NewBuffer(make([]byte, 0, b.size))
	for _, h := range b.extents {
		if err := s.copyRange(ctx, g, h, data.Write); err != nil {
			return err
		}
	}
	// Writes may have taken the space during a slow download.
	if err := s.filters.checkSpare(b.size, "proof blocks"); err != nil {
		return err
	}
	s.filters.filesMu.Lock()
	defer s.filters.filesMu.Unlock()
	if !s.views.isCurrent(b.t) || s.filters.isClosed {
		return nil
	}
	err := s.opts.FS.MkdirAll(s.dir.filterDir())
	if err == nil {
		err = vfs.WriteFileAtomic(s.opts.FS, s.dir.filterDir(), path.Base(b.name), data.Bytes())
	}
	b.isStored.Store(err == nil)
	return err
}

// storeProofBlocks stores at most one missing file, and reports whether it did and whether one was
// missing. All segments share a backoff, and take turns after a failure.
func (s *keyFilters) storeProofBlocks() (worked, wasMissing bool) {
	var next *proofBlocks
	for _, t := range s.l.peekView().tables { // syncFiles has selected the blocks
		if b := t.blocks.Load(); b.isMissing() && (next == nil || b.failures < next.failures) {
			next = b
		}
	}
	if next == nil {
		s.l.jobs.Forget(proofBlocksJob)
	}
	if next == nil || s.l.opts.Now().Before(s.blockRetry.at) {
		return false, next != nil
	}
	err := next.store(s.l.closing)
	s.l.jobs.Record(proofBlocksJob, s.l.opts.Now(), err)
	if err != nil {
		next.failures++
		pause := min(max(2*s.blockRetry.pause, time.Second), maxProofBlockRetry)
		s.blockRetry = filterRetry{at: s.l.opts.Now().Add(pause), pause: pause}
		s.l.opts.Logger.Debug("cannot store the proof blocks of a segment yet", "file", next.name, "error", err)
		return false, true
	}
	s.blockRetry = filterRetry{}
	return true, true
}
