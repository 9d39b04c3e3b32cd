package ledger

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"

	"github.com/scribe-ledger/scribe/internal/storage/keyfilter"
	"github.com/scribe-ledger/scribe/internal/storage/keyindex"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A digest list has the key digests of a segment, from which a member builds the segment's filter and
// its part of the key index without reading the segment. The leader uploads the list beside the
// segment's object. A member keeps a local copy only until it has built both.

// listFetchBytes is the part of a list that one request downloads.
const listFetchBytes = 16 << 20

// A DigestListStore is a Cold that also has the segments' digest lists.
type DigestListStore interface {
	// FetchDigestList returns the bytes [off, off+n) of a segment's list. The error matches
	// fs.ErrNotExist if there is no list, and is a *vfs.CorruptError if the list is too short.
	FetchDigestList(ctx context.Context, segment tlog.Descriptor, off, n uint64) (io.ReadCloser, error)
}

// A digestListRepairer is a DigestListStore that replaces the lists that the ledger rejects.
type digestListRepairer interface {
	ReportCorruptDigestList(segment tlog.Descriptor)
}

var errListMissing = errors.New("the object store has no digest list for the segment yet")

// A digestList is an open and verified list. Its user must close the file.
type digestList struct {
	*keyindex.List
	file vfs.File
}

func (d *directory) listFile(id string) string { return path.Join(d.filterDir(), id+".digests") }

// NeedsDigestList reports whether the object store should have a digest list for a segment.
func (l *Ledger) NeedsDigestList(segment manifest.Range) bool {
	entries := int(segment.LastSeq - segment.FirstSeq + 1)
	return l.opts.isAtFloor() && l.opts.thresholds.IsReached("ledger.minFilterEntries", entries, minFilterEntries)
}

// OpenDigestList returns the file with a segment's digest list, which the caller must close. It may
// have to scan the segment, even an evicted one. It returns ErrNoSegment unless the segment is installed.
func (l *Ledger) OpenDigestList(ctx context.Context, segment tlog.Descriptor) (vfs.File, error) {
	t, err := l.acquireSegment(segment)
	if err != nil {
		return nil, err
	}
	defer t.release()
	pace := unpaced
	if t.isCold() {
		pace = l.filters.paceOf(t)
	}
	list, err := l.filters.obtainList(ctx, t, pace, true)
	return list.file, err
}

// acquireSegment returns a new reference to a segment's table.
func (l *Ledger) acquireSegment(segment tlog.Descriptor) (*table, error) {
	v, err := l.acquire()
	if err != nil {
		return nil, err
	}
	defer v.release()
	if !v.hasSegment(segment) {
		return nil, fmt.Errorf("%w: %s", ErrNoSegment, segment.ID())
	}
	t := v.tableOf(segment.FirstSeq)
	t.refs.Add(1)
	return t, nil
}

// obtainList returns t's list from the first of these that has a valid one: the local copy, the object
// store if t is evicted, and a scan. Unless scansIfMissing is set, it returns errListMissing for a list
// that the leader has yet to upload.
func (s *keyFilters) obtainList(ctx context.Context, t *table, pace filterPace, scansIfMissing bool) (digestList, error) {
	segment := descriptorOf(t.Info())
	name := s.l.dir.listFile(segment.ID())
	list, err := s.openMatchingList(name, t)
	if err == nil || vfs.IsShortage(err) {
		return list, err
	}
	if !errors.Is(err, fs.ErrNotExist) {
		_ = s.l.opts.FS.Remove(name) // on failure, the new list replaces it
	}
	if err := s.checkSpare(keyindex.ListBytes(t.Keys()), "a digest list"); err != nil {
		return digestList{}, err
	}

	store, hasLists := s.l.opts.Cold.(DigestListStore)
	if hasLists && t.isCold() && !s.isDisputed(segment) {
		list, err = s.createList(t, func(out io.Writer) error { return s.downloadList(ctx, store, t, out) })
		switch {
		case errors.Is(err, keyindex.ErrCorrupt), errors.Is(err, keyfilter.ErrCorrupt), vfs.IsCorrupt(err):
			s.l.opts.Logger.Warn("cannot use the digest list in the object store; scanning the segment instead",
				"segment", segment.ID(), "error", err)
			if repairer, ok := store.(digestListRepairer); ok {
				defer repairer.ReportCorruptDigestList(segment) // after the scan, whose result the repair reuses
			}
		case errors.Is(err, errListMissing) && scansIfMissing:
			// The caller cannot wait for the leader.
		default:
			return list, err
		}
	}
	list, err = s.createList(t, func(out io.Writer) error { return keyindex.WriteList(out, segment, s.scanOf(ctx, t, pace)) })
	if f := s.trustedFilter(segment); f != nil && errors.Is(err, keyfilter.ErrCorrupt) {
		f.dropAfter(err) // Two scans disagree, so neither result is kept.
	}
	return list, err
}

func (s *keyFilters) downloadList(ctx context.Context, store DigestListStore, t *table, out io.Writer) error {
	size := keyindex.ListBytes(t.Keys())
	d := download{
		fetch: func(ctx context.Context, off, n uint64) (io.ReadCloser, error) {
			return store.FetchDigestList(ctx, descriptorOf(t.Info()), off, n)
		},
		write: s.yieldToWrites(out, size),
		wrap: func(err error) error {
			if errors.Is(err, fs.ErrNotExist) {
				return errListMissing
			}
			return err
		},
	}
	width := uint64(s.l.opts.thresholds.Value("ledger.listFetchBytes", listFetchBytes))
	for off := uint64(0); off < size; off += width {
		if err := t.owner.runDownload(ctx, d, segfile.Handle{Offset: off, Length: min(size-off, width)}); err != nil {
			return err
		}
	}
	return nil
}

// createList stores and opens the local copy of t's list. The file is not synced, because it is
// verified whenever it is opened.
func (s *keyFilters) createList(t *table, write func(io.Writer) error) (digestList, error) {
	name := s.l.dir.listFile(t.Info().ID)
	file, temporary, err := s.createTemporary(name)
	if err != nil {
		return digestList{}, err
	}
	defer s.l.opts.FS.Remove(temporary)
	err = write(&vfs.Appender{File: file})
	if err := errors.Join(err, file.Close()); err != nil {
		return digestList{}, err
	}
	list, err := s.openMatchingList(temporary, t)
	if err != nil {
		return digestList{}, err
	}
	if err := s.l.opts.FS.Rename(temporary, name); err != nil {
		list.file.Close()
		return digestList{}, err
	}
	return list, nil
}

// openMatchingList opens t's list. If t has a filter that the list does not reproduce, it returns
// keyfilter.ErrCorrupt.
func (s *keyFilters) openMatchingList(name string, t *table) (digestList, error) {
	segment := descriptorOf(t.Info())
	list, err := s.openList(name, segment, t.Keys())
	f := s.trustedFilter(segment)
	if err != nil || f == nil {
		return list, err
	}
	if err := f.reader.Verify(segment, list.Scan); err != nil {
		list.file.Close()
		return digestList{}, err
	}
	return list, nil
}

func (s *keyFilters) openList(name string, segment tlog.Descriptor, keys uint64) (digestList, error) {
	file, err := s.l.opts.FS.Open(name)
	if err != nil {
		return digestList{}, err
	}
	list, err := keyindex.OpenList(file, segment, keys)
	if err != nil {
		file.Close()
		return digestList{}, err
	}
	return digestList{list, file}, nil
}

// keepListBeforeEviction saves the key index a download of t's list. It reports whether the list is
// stored, in which case it has also verified t's filter.
func (s *keyFilters) keepListBeforeEviction(ctx context.Context, t *table) bool {
	if !s.l.opts.isAtFloor() || s.index.isCovered(descriptorOf(t.Info())) {
		return false
	}
	list, err := s.obtainList(ctx, t, unpaced, true)
	if err != nil {
		return false
	}
	list.file.Close()
	return true
}

// canBuildFromList reports whether t's filter may be available without a scan of its object.
func (s *keyFilters) canBuildFromList(t *table) bool {
	_, hasLists := s.l.opts.Cold.(DigestListStore)
	return hasLists && t.isCold() && s.l.opts.isAtFloor() && !s.isDisputed(descriptorOf(t.Info()))
}

// buildMissing builds t's filter from the cheapest source.
func (s *keyFilters) buildMissing(t *table) error {
	lacksListSpace := s.canScanEvicted() && t.isCold() && s.spareBytes() < s.filterFromListBytes(t)
	if !s.canBuildFromList(t) || lacksListSpace {
		return s.build(t, s.scanOf(s.l.closing, t, s.paceOf(t)))
	}
	list, err := s.obtainList(s.l.closing, t, s.paceOf(t), s.canScanEvicted())
	if err != nil {
		return err
	}
	defer list.file.Close()
	return s.build(t, list.Scan)
}
