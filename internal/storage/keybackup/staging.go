package keybackup

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"math"
	"path"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// StagedName is the file in a restored data directory that holds the keys until they are in the key
// store. It has one JSON object per line, and starts with the keyring.
const StagedName = "RESTORED_KEYS"

// None, as Source.Place, restores a ledger without its subject keys.
const None = "none"

// A Source is where a restore finds the keys.
type Source struct {
	// Place overrides the place that the backup records. It is a URL, None or empty.
	Place string
	Open  Opener
	// Erased has the newest erased generation of subjects, as other stores than the backup know it.
	Erased map[erasure.SubjectID]uint32
	// Survivor, if set, is the ledger's own key store. It replaces a backup or an archive without keys.
	Survivor *subject.Copy
	// UsesSurvivor indicates that the restored node uses that store, so its keys need no copy.
	UsesSurvivor bool
}

// Staged is the result of Stage.
type Staged struct {
	Keys   int
	Place  string // the URL from which they were read
	Erased int    // keys that were left out as erased
	// Lost counts the keys whose objects are corrupt. The other keys are restored without them.
	Lost int
	// IsIncomplete indicates that the ledger has subjects, and that the restore may lack their keys.
	IsIncomplete bool
	// IsFromBackup indicates that the keys are a backup's, which no later erasure has reached.
	IsFromBackup bool
}

// Problem describes the keys that the restore lacks, or returns "".
func (s Staged) Problem() string {
	switch {
	case s.Lost > 0:
		return fmt.Sprintf("%d of the backup's subject keys are corrupt; their values are readable only if the key store still has the keys", s.Lost)
	case s.IsIncomplete && s.Keys > 0:
		return "the restore may lack the keys of some subjects; those values need the ledger's key store, or scribe subject restore, " +
			"and the node's /health reports them"
	case s.IsIncomplete:
		return "the ledger has subjects, but the restore lacks their keys; those values need the ledger's key store, or scribe subject restore"
	}
	return ""
}

// ErrUnavailable indicates that the keys with which a backup was taken cannot be read.
var ErrUnavailable = errors.New("the backup's subject keys cannot be read")

// Stage durably writes the subject keys of the backup that has published p to dir.
func Stage(ctx context.Context, backup objstore.Store, p *archive.Published, from Source, fsys vfs.FS, dir string) (s Staged, err error) {
	if err := RemoveStaged(fsys, dir); err != nil || !HasSubjects(p.State) { // of an interrupted restore
		return s, err
	}
	if from.Place == None {
		return Staged{IsIncomplete: true}, nil
	}
	record, err := ReadRecord(ctx, backup)
	if from.Place != "" { // even if the record is corrupt
		record = Record{Format: format, Place: from.Place, IncompleteAt: record.IncompleteAt}
	} else if err != nil {
		return s, err
	}
	isArchive := p.Owner.Cluster != "" // it publishes without keys, even if it once was a backup
	record.Declined = record.Declined || (isArchive && from.Place == "")
	mayLack := record.IncompleteAt >= p.State.TreeSize
	var keys *subject.Copy
	store, err := from.Store(backup, record.Place)
	if err == nil {
		keys, err = subject.OpenCopy(ctx, store)
	}
	if errors.Is(err, errMoved) { // The keys are elsewhere, so the restore must not go without them.
		return s, errMoved
	}
	isFromSurvivor := from.Survivor != nil && from.Place == "" && (err != nil || !keys.HasKeyring() || record.Declined)
	if isFromSurvivor {
		if from.UsesSurvivor {
			return Staged{}, nil
		}
		keys, store, err = from.Survivor, from.Survivor.Store(), nil
		record.Declined, isArchive, mayLack = false, false, false
	}
	switch {
	case err == nil && keys.HasKeyring():
		erased := keys.AssumeErased(from.Erased)
		s, err = writeStaged(ctx, keys, fsys, dir)
		s.Place, s.Erased = store.Name(), erased
		s.IsIncomplete = record.Declined || isArchive || mayLack
		s.IsFromBackup = s.Keys > 0 && !isFromSurvivor
		return s, err
	case !record.IsComplete() && (err == nil || record.Place != ""), err == nil && mayLack && from.Place == "":
		return Staged{IsIncomplete: true}, nil
	case err == nil:
		err = fmt.Errorf("%s has no keyring", store.Name())
	}
	return s, fmt.Errorf("%w: %w", ErrUnavailable, err)
}

func writeStaged(ctx context.Context, keys *subject.Copy, fsys vfs.FS, dir string) (s Staged, err error) {
	name := path.Join(dir, StagedName)
	if err := fsys.MkdirAll(dir); err != nil {
		return s, err
	}
	f, err := fsys.Create(name + temporarySuffix)
	if err != nil {
		return s, err
	}
	defer func() {
		if err = errors.Join(err, f.Close()); err != nil {
			err = errors.Join(err, RemoveStaged(fsys, dir))
		}
	}()
	w := bufio.NewWriter(&vfs.Appender{File: f})
	for o, err := range keys.Objects(ctx) {
		switch {
		case subject.IsLost(err) && !o.IsKeyring():
			s.Lost++
		case errors.Is(err, errMoved):
			return s, errMoved
		case err != nil:
			return s, fmt.Errorf("%w: %w", ErrUnavailable, err)
		default:
			if err := json.NewEncoder(w).Encode(o); err != nil {
				return s, err
			}
		}
	}
	s.Keys = keys.Len()
	if err := cmp.Or(w.Flush(), f.Sync()); err != nil {
		return s, err
	}
	return s, cmp.Or(fsys.Rename(name+temporarySuffix, name), fsys.SyncDir(dir))
}

const temporarySuffix = ".tmp"

// IsStaged reports whether dir may hold staged keys.
func IsStaged(fsys vfs.FS, dir string) bool {
	_, err := fsys.Stat(path.Join(dir, StagedName))
	return !errors.Is(err, fs.ErrNotExist)
}

// ReadStaged yields the objects that Stage has written to dir.
func ReadStaged(fsys vfs.FS, dir string) iter.Seq2[subject.Object, error] {
	return func(yield func(subject.Object, error) bool) {
		name := path.Join(dir, StagedName)
		f, err := fsys.Open(name)
		if err != nil {
			yield(subject.Object{}, err)
			return
		}
		defer f.Close()
		for o, err := range Decode(io.NewSectionReader(f, 0, math.MaxInt64)) {
			if err != nil {
				err = fmt.Errorf("%s: %w", name, err)
			}
			if !yield(o, err) {
				return
			}
		}
	}
}

// maxLineBytes fits the largest keyring in base64.
const maxLineBytes = 2 << 20

// Decode yields the objects in r, which has one per line. It skips lines without a name, such as the
// last one that scribe subject backup writes.
func Decode(r io.Reader) iter.Seq2[subject.Object, error] {
	return func(yield func(subject.Object, error) bool) {
		lines := bufio.NewScanner(r)
		lines.Buffer(nil, maxLineBytes)
		for lines.Scan() {
			var o subject.Object
			if err := json.Unmarshal(lines.Bytes(), &o); err != nil {
				yield(o, cmp.Or(lines.Err(), err))
				return
			}
			if o.Name != "" && !yield(o, nil) {
				return
			}
		}
		if err := lines.Err(); err != nil {
			yield(subject.Object{}, err)
		}
	}
}

// RemoveStaged durably deletes the staged keys in dir, if there are any.
func RemoveStaged(fsys vfs.FS, dir string) error {
	for _, name := range []string{StagedName + temporarySuffix, StagedName} {
		err := fsys.Remove(path.Join(dir, name))
		if err == nil {
			err = fsys.SyncDir(dir)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
