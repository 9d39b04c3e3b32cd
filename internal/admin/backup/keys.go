package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

const (
	maxKeysFileBytes = 4 << 20
	keysPerBatch     = 1024
)

// KeyOptions determines where a backup keeps the subject keys.
type KeyOptions struct {
	// Place is the URL of a store for the keys, which later backups remember. By default they stay
	// where they are, which at first is under keybackup.Prefix.
	Place   string
	Open    keybackup.Opener
	Decline bool // take the backup without the keys
}

// KeyResult describes the subject keys of a completed backup.
type KeyResult struct {
	Store    string `json:"store,omitempty"`
	Declined bool   `json:"declined"`
	Keys     int    `json:"keys"`
	Copied   int    `json:"copied"`
	Removed  int    `json:"removed"`
	// Incomplete indicates that the backup may lack keys. Lacking is their number, if it is known.
	Incomplete bool `json:"incomplete,omitempty"`
	Lacking    int  `json:"lacking,omitempty"`
}

// ErrNoDeletion indicates that the place of the subject keys would keep erased ones.
var ErrNoDeletion = errors.New("erased subject keys could not be removed from the backup")

// keyBackup is the part of a backup run that concerns the subject keys.
type keyBackup struct {
	KeyOptions
	backup    objstore.Store
	was, next keybackup.Record
	stored    keybackup.Record // what this run has last read or written
	copy      *subject.Copy    // nil if the keys are declined, or if their place has failed
	// failure is why the keys are not up to date. It matters only if the ledger has subjects.
	failure    error
	example    erasure.SubjectID // of result.Lacking
	hasRetried bool              // a node has failed to send the keys before
	result     KeyResult
}

// open finds and lists the keys of the existing backup. With recheck, it also reads them, and forgets
// those that are corrupt.
func (k *keyBackup) open(ctx context.Context, recheck bool) (err error) {
	if k.was, err = keybackup.ReadRecord(ctx, k.backup); err != nil {
		return err
	}
	k.stored = k.was
	k.next = keybackup.Record{Place: k.was.Place, Declined: k.Decline, Former: k.was.Former}
	if k.Decline {
		return nil
	}
	if k.Place != "" && k.Place != k.was.Place {
		k.next.Place = k.Place
		k.next.Former = slices.DeleteFunc(append(slices.Clone(k.was.Former), k.was.Place), func(place string) bool { return place == k.Place })
	}
	k.copy, k.failure = k.openCopy(ctx, k.next.Place)
	k.result.Incomplete = k.failure != nil
	if k.failure != nil || !recheck || !k.copy.HasKeyring() {
		return nil
	}
	for _, err := range k.copy.Objects(ctx) {
		if err != nil && !subject.IsLost(err) {
			return err
		}
	}
	return nil
}

func (k *keyBackup) openCopy(ctx context.Context, place string) (*subject.Copy, error) {
	store, err := k.Open.Store(k.backup, place)
	if err != nil {
		return nil, err
	}
	return subject.OpenCopy(ctx, store)
}

// request completes r. With all, the node is asked for the objects that the backup has too.
func (k *keyBackup) request(r *client.BackupRequest, all bool) {
	r.SubjectKeys = k.copy != nil
	if r.SubjectKeys && !all {
		r.KeyDigests = k.copy.Digests()
	}
}

// isMoving reports whether this run names a new place, which must work before the backup records it.
func (k *keyBackup) isMoving() bool { return k.next.Place != k.was.Place }

// leaveOut makes the next snapshot omit the keys if err is a failure of their place. It returns the
// error that ends this snapshot.
func (k *keyBackup) leaveOut(err error) error {
	if k.isMoving() || (!errors.Is(err, ErrNoDeletion) && !errors.As(err, new(*subject.StoreError))) {
		return err
	}
	k.copy, k.failure, k.result.Incomplete, k.result.Lacking = nil, err, true, 0
	return retryError{err}
}

// checkPlace returns an error unless the keys can be kept in their place.
func (k *keyBackup) checkPlace(ctx context.Context) error {
	if k.next.Place != "" {
		for _, name := range []string{objstore.LedgerName, objstore.LatestName} {
			if _, err := k.copy.Store().Head(ctx, name); err == nil {
				return fmt.Errorf("%s is the location of a backup or an archive; give the subject keys a location of their own", k.copy.Store().Name())
			}
		}
	}
	return nil
}

// checkDeletion returns an error that wraps ErrNoDeletion unless the place can delete keys.
func (k *keyBackup) checkDeletion(ctx context.Context) error {
	err := k.copy.CheckDeletion(ctx)
	if _, isTemporary := objstore.Temporary(err); err == nil || isTemporary || ctx.Err() != nil {
		return err
	}
	return fmt.Errorf("%w: %w", ErrNoDeletion, err)
}

// copyKeys stores the subject keys that the backup lacks.
func (t *backupRun) copyKeys(ctx context.Context, in receiver, from *sourceInfo) error {
	if t.TakeOver { // the node sends this ledger's tombstones again
		if err := t.keys.copy.DropTombstones(ctx); err != nil {
			return err
		}
	}
	objects := in.readKeys
	if !from.HasKeys {
		objects = readKeyStore(ctx, t.Client)
	}
	k := &t.keys
	k.failure, k.result.Incomplete, k.result.Lacking = nil, false, 0
	err := k.add(ctx, objects)
	switch {
	case err == nil:
		return k.copy.CheckKeyring(ctx)
	case !errors.As(err, new(unsentError)):
		return err
	case k.isMoving() && k.was.Format != 0: // the new place would lack keys that the former one has
		return err
	case !k.hasRetried: // another member may be able to send them
		k.hasRetried = true
		return err
	}
	k.failure = err
	if err := k.copy.CheckKeyring(ctx); err != nil && !errors.Is(err, subject.ErrInvalidBackup) {
		return err
	}
	return k.countLacking(in)
}

// countLacking compares the backup with the names of the keys that values need.
func (k *keyBackup) countLacking(in receiver) error {
	for o, err := range in.readKeys {
		if errors.As(err, new(unsentError)) {
			k.result.Incomplete, k.result.Lacking = true, 0
		} else if err != nil {
			return errors.Join(k.failure, err)
		} else if id, isLacking := k.copy.Lacks(o); isLacking {
			k.example, k.result.Incomplete, k.result.Lacking = id, true, k.result.Lacking+1
		}
	}
	return nil
}

// incompleteError describes what a published backup lacks, or returns nil.
func (k *keyBackup) incompleteError(entries uint64) error {
	lacks := "the key of each value, but the key store needs attention"
	switch n := k.result.Lacking; {
	case k.failure == nil:
		return nil
	case n > 0:
		lacks = fmt.Sprintf("its earlier keys, but lacks %s, such as one of subject %s", humanize.Count(n, "subject key", "subject keys"), k.example)
	case k.result.Incomplete:
		lacks = "its earlier keys, but may lack newer subject keys and keep erased ones"
	}
	return fmt.Errorf("the backup has all %d entries and %s: %w", entries, lacks, k.failure)
}

// add stores the keys among objects, including those that precede an error.
func (k *keyBackup) add(ctx context.Context, objects iter.Seq2[subject.Object, error]) error {
	var batch []subject.Object
	flush := func() error {
		n, err := k.copy.Add(ctx, batch)
		k.result.Copied, batch = k.result.Copied+n, batch[:0]
		if errors.Is(err, subject.ErrErasedInCopy) { // for example, by a concurrent backup
			return retryError{&HistoryError{err}}
		}
		return err
	}
	for o, err := range objects {
		if err != nil || len(batch) == keysPerBatch {
			if err = cmp.Or(flush(), err); err != nil {
				return err
			}
		}
		batch = append(batch, o)
	}
	return flush()
}

// writeRecord states where the keys of a publication are, and whether it may lack some.
func (k *keyBackup) writeRecord(ctx context.Context, entries uint64) error {
	k.next.IncompleteAt = 0
	if k.result.Incomplete {
		k.next.IncompleteAt = entries
	}
	was := k.stored
	k.stored = k.next
	return k.next.Write(ctx, k.backup, was)
}

// readKeys yields the objects in the keys files of a snapshot.
func (r receiver) readKeys(yield func(subject.Object, error) bool) {
	for {
		h, err := r.nextHeader("the subject keys")
		switch {
		case err == nil && h.Name == keysEndFile:
			return
		case err == nil && (h.Name != keysFile || h.Size > maxKeysFileBytes):
			err = retryf("the node sent %.100q with %d bytes; expected subject keys", h.Name, h.Size)
		}
		if err != nil {
			yield(subject.Object{}, err)
			return
		}
		for o, err := range keybackup.Decode(r) {
			if !yield(o, err) {
				return
			}
		}
	}
}

// readKeyStore yields the whole key store, for a node that sends no keys with its snapshot.
func readKeyStore(ctx context.Context, c *client.Client) iter.Seq2[subject.Object, error] {
	return func(yield func(subject.Object, error) bool) {
		r, w := io.Pipe()
		done := make(chan struct{})
		go func() {
			defer close(done)
			_, err := c.BackUpKeyStore(ctx, w)
			w.CloseWithError(err)
		}()
		defer func() { r.Close(); <-done }()
		for o, err := range keybackup.Decode(r) {
			if !yield(o, err) {
				return
			}
		}
	}
}

// finish runs after the publication. It removes the erased keys, and those in an earlier place.
func (k *keyBackup) finish(ctx context.Context, warn func(string)) error {
	k.result.Declined = k.Decline
	if k.Decline {
		if earlier, err := k.openCopy(ctx, k.was.Place); err == nil && earlier.Len() > 0 {
			warn(fmt.Sprintf("%s still has the subject keys of an earlier backup, and erased ones are not removed from it while they are declined",
				earlier.Store().Name()))
		}
		return nil
	}
	if k.copy == nil {
		return nil
	}
	erased := k.copy.Erasable()
	if err := k.copy.Commit(ctx); err != nil {
		return fmt.Errorf("the backup is complete, but %w: %w", ErrNoDeletion, err)
	}
	k.result.Store, k.result.Keys, k.result.Removed = k.copy.Store().Name(), k.copy.Len(), erased
	return k.clearFormerPlaces(ctx, warn)
}
