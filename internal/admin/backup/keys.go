package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"

	"github.com/scribe-ledger/scribe/client"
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
}

// ErrNoDeletion indicates that the place of the subject keys would keep erased ones.
var ErrNoDeletion = errors.New("erased subject keys could not be removed from the backup")

// keyBackup is the part of a backup run that concerns the subject keys.
type keyBackup struct {
	KeyOptions
	backup    objstore.Store
	was, next keybackup.Record
	copy      *subject.Copy // nil if the keys are declined, or after openErr
	openErr   error         // matters only if the ledger has subjects
	result    KeyResult
}

// open finds and lists the keys of the existing backup. With recheck, it also reads them, and forgets
// those that are corrupt.
func (k *keyBackup) open(ctx context.Context, recheck bool) (err error) {
	if k.was, err = keybackup.ReadRecord(ctx, k.backup); err != nil {
		return err
	}
	k.next = keybackup.Record{Place: k.was.Place, Declined: k.Decline, Former: k.was.Former}
	if k.Decline {
		return nil
	}
	if k.Place != "" && k.Place != k.was.Place {
		k.next.Place = k.Place
		k.next.Former = slices.DeleteFunc(append(slices.Clone(k.was.Former), k.was.Place), func(place string) bool { return place == k.Place })
	}
	k.copy, k.openErr = k.openCopy(ctx, k.next.Place)
	if k.openErr != nil || !recheck || !k.copy.HasKeyring() {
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
	if r.SubjectKeys = k.copy != nil; r.SubjectKeys && !all {
		r.KeyDigests = k.copy.Digests()
	}
}

// checkPlace returns an error unless the keys can be kept in their place.
func (k *keyBackup) checkPlace(ctx context.Context) error {
	if k.next.Place != "" {
		for _, name := range []string{objstore.LedgerName, objstore.LatestName} {
			if _, err := k.copy.Store().Head(ctx, name); err == nil || k.copy.Store().Name() == k.backup.Name() {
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
	if err := t.keys.add(ctx, objects); err != nil {
		return err
	}
	return t.keys.copy.CheckKeyring(ctx)
}

// add stores the keys among objects.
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
		if err == nil && len(batch) == keysPerBatch {
			err = flush()
		}
		if err != nil {
			return err
		}
		batch = append(batch, o)
	}
	return flush()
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
	if k.result.Declined = k.Decline; k.Decline {
		if earlier, err := k.openCopy(ctx, k.was.Place); err == nil && earlier.Len() > 0 {
			warn(fmt.Sprintf("%s still has the subject keys of an earlier backup, and erased ones are not removed from it while they are declined",
				earlier.Store().Name()))
		}
		return nil
	}
	erased := k.copy.Erasable()
	if err := k.copy.Commit(ctx); err != nil {
		return fmt.Errorf("the backup is complete, but %w: %w", ErrNoDeletion, err)
	}
	k.result.Store, k.result.Keys, k.result.Removed = k.copy.Store().Name(), k.copy.Len(), erased
	return k.clearFormerPlaces(ctx, warn)
}
