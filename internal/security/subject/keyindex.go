package subject

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"iter"
	"path"
	"slices"
	"sort"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	indexName         = "subject-key-ids"
	indexTrailerBytes = 8 + len(merkle.Hash{}) + 4
	// maxUnsavedKeys limits the memory of an update to 14 MiB.
	maxUnsavedKeys = 1 << 19
	// saveInterval limits the work that an interrupted update repeats.
	saveInterval = time.Minute
)

// History gives access to the entries of a ledger. The methods are those of ledger.Ledger.
type History interface {
	NextSeq() uint64
	RootAt(size uint64) (merkle.Hash, error)
	ScanSubjectKeys(ctx context.Context, from uint64, visit func(erasure.KeyID) error) (next uint64, err error)
}

// IndexOptions configures the file that lists the keys of a ledger's values.
type IndexOptions struct {
	History History
	FS      vfs.FS
	Dir     string
}

// A keyIndex is a file with the ID of every key that a value uses. With it, a node reads each entry
// only once, however often it checks the store. A file that is absent, corrupt or from another
// history is rebuilt. The format is:
//
//	sorted key IDs · number of entries covered u64 · the ledger's root at that size · CRC-32 u32
type keyIndex struct {
	IndexOptions
	now   func() time.Time
	inUse semaphore // held by the callers of all methods but keysOf
}

func (x *keyIndex) path() string { return path.Join(x.Dir, indexName) }

// update adds the keys of all entries that the ledger has.
func (x *keyIndex) update(ctx context.Context) error {
	covered, err := x.loadCovered()
	if err != nil {
		return err
	}
	var unsaved []erasure.KeyID
	savedAt := x.now()
	save := func() error {
		err := x.merge(sortKeys(unsaved), covered)
		unsaved, savedAt = unsaved[:0], x.now()
		return err
	}
	visit := func(id erasure.KeyID) error {
		if unsaved = append(unsaved, id); len(unsaved) < maxUnsavedKeys {
			return nil
		}
		if unsaved = sortKeys(unsaved); len(unsaved) < maxUnsavedKeys/2 {
			return nil
		}
		return save()
	}
	for start, end := covered, x.History.NextSeq(); covered < end; {
		next, err := x.History.ScanSubjectKeys(ctx, covered, visit)
		if err != nil {
			if covered > start {
				err = errors.Join(err, save())
			}
			return err
		}
		covered = next
		if covered >= end || x.now().Sub(savedAt) > saveInterval {
			if err := save(); err != nil {
				return err
			}
		}
	}
	return nil
}

func sortKeys(ids []erasure.KeyID) []erasure.KeyID {
	slices.SortFunc(ids, erasure.KeyID.Compare)
	return slices.Compact(ids)
}

// loadCovered returns the number of entries that the file covers. It removes an invalid file.
func (x *keyIndex) loadCovered() (uint64, error) {
	covered, root, err := x.readTrailer()
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if vfs.IsShortage(err) {
		return 0, err
	}
	if err == nil && covered <= x.History.NextSeq() {
		if actual, err := x.History.RootAt(covered); err != nil || actual == root {
			return covered, err
		}
	}
	return 0, x.FS.Remove(x.path())
}

// readTrailer verifies the file's checksum, and returns the state of the ledger that it covers.
func (x *keyIndex) readTrailer() (covered uint64, root merkle.Hash, _ error) {
	f, err := x.FS.Open(x.path())
	if err != nil {
		return 0, root, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil || size < int64(indexTrailerBytes) {
		return 0, root, cmp.Or(err, ErrCorrupt)
	}
	sum, trailer := crc32.NewIEEE(), make([]byte, indexTrailerBytes)
	if _, err := io.Copy(sum, io.NewSectionReader(f, 0, size-4)); err != nil {
		return 0, root, err
	}
	if _, err := io.ReadFull(io.NewSectionReader(f, size-int64(len(trailer)), size), trailer); err != nil {
		return 0, root, err
	}
	d := wire.NewDecoder(trailer)
	covered = d.BE64()
	d.Copy(root[:])
	if d.BE32() != sum.Sum32() {
		return 0, root, ErrCorrupt
	}
	return covered, root, nil
}

// keys yields the IDs in the file, in order.
func (x *keyIndex) keys() iter.Seq2[erasure.KeyID, error] {
	return func(yield func(erasure.KeyID, error) bool) {
		f, err := x.FS.Open(x.path())
		if errors.Is(err, fs.ErrNotExist) {
			return
		}
		var size int64
		if err == nil {
			defer f.Close()
			size, err = f.Size()
		}
		r := bufio.NewReader(io.NewSectionReader(f, 0, max(0, size-int64(indexTrailerBytes))))
		for record := make([]byte, erasure.KeyIDBytes); err == nil; {
			_, err = io.ReadFull(r, record)
			if d := wire.NewDecoder(record); err == nil && !yield(erasure.DecodeKeyID(&d), nil) {
				return
			}
		}
		if err != io.EOF {
			yield(erasure.KeyID{}, fmt.Errorf("read %s: %w", x.path(), err))
		}
	}
}

// keysOf returns the IDs in the file that belong to one subject. It finds them with a binary search,
// and may run during an update, which replaces the file atomically.
func (x *keyIndex) keysOf(subject erasure.SubjectID) ([]erasure.KeyID, error) {
	f, err := x.FS.Open(x.path())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	count := max(0, int(size)-indexTrailerBytes) / erasure.KeyIDBytes

	var readErr error
	readAt := func(i int) erasure.KeyID {
		record := make([]byte, erasure.KeyIDBytes)
		if _, err := f.ReadAt(record, int64(i*erasure.KeyIDBytes)); err != nil {
			readErr = fmt.Errorf("read %s: %w", x.path(), err)
		}
		d := wire.NewDecoder(record)
		return erasure.DecodeKeyID(&d)
	}
	first := sort.Search(count, func(i int) bool { return readAt(i).Compare(erasure.KeyID{Subject: subject}) >= 0 })
	var ids []erasure.KeyID
	for i := first; i < count; i++ {
		id := readAt(i)
		if id.Subject != subject {
			break
		}
		ids = append(ids, id)
	}
	return ids, readErr
}

// merge replaces the file with one that also has the sorted IDs in added. It does not sync, because
// the checksum reveals a torn file.
func (x *keyIndex) merge(added []erasure.KeyID, covered uint64) error {
	root, err := x.History.RootAt(covered)
	if err != nil {
		return err
	}
	temp := x.path() + ".tmp"
	if err := x.FS.MkdirAll(x.Dir); err != nil {
		return err
	}
	if err := x.FS.Remove(temp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := x.FS.Create(temp)
	if err != nil {
		return err
	}
	if err := cmp.Or(x.writeMerged(io.NewOffsetWriter(f, 0), added, covered, root), f.Close()); err != nil {
		return errors.Join(err, x.FS.Remove(temp))
	}
	return x.FS.Rename(temp, x.path())
}

func (x *keyIndex) writeMerged(out io.Writer, added []erasure.KeyID, covered uint64, root merkle.Hash) error {
	sum := crc32.NewIEEE()
	w := bufio.NewWriterSize(io.MultiWriter(out, sum), 64<<10)
	write := func(id erasure.KeyID) { w.Write(id.Append(w.AvailableBuffer())) } // Flush returns any error
	for old, err := range x.keys() {
		if err != nil {
			return err
		}
		for ; len(added) > 0 && added[0].Compare(old) <= 0; added = added[1:] {
			if added[0] != old {
				write(added[0])
			}
		}
		write(old)
	}
	for _, id := range added {
		write(id)
	}
	w.Write(append(binary.BigEndian.AppendUint64(nil, covered), root[:]...))
	if err := w.Flush(); err != nil {
		return err
	}
	_, err := out.Write(sum.Sum(nil))
	return err
}
