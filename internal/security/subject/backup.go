package subject

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// An Object is a keyring, a wrapped key or a tombstone. Only a master key makes it readable.
type Object struct {
	Name    string `json:"name"`
	Content []byte `json:"content"`
}

// Tombstone returns the object that marks a subject's keys as destroyed, up to and including a
// generation.
func Tombstone(id erasure.SubjectID, generation uint32) Object {
	return Object{Name: tombstoneObject(id, generation), Content: []byte{}}
}

// ErrInvalidBackup indicates that an object does not belong in the ledger's key store.
var ErrInvalidBackup = errors.New("this is not a backup of the ledger's key store")

// readBatch is the number of objects that a backup reads before it yields them.
const readBatch = 8 * maxRequests

// Backup yields the objects of the key store, without erased keys. It includes every key that a
// write had used before the call. A keyring precedes the keys that need it. A corrupt key is reported
// after all intact ones.
func (k *Keys) Backup(ctx context.Context) iter.Seq2[Object, error] {
	return k.BackupExcept(ctx, Digests{})
}

// BackupExcept is like Backup, but neither reads nor yields the keys and tombstones in has.
func (k *Keys) BackupExcept(ctx context.Context, has Digests) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		if err := k.backUp(ctx, has, func(o Object) bool { return yield(o, nil) }); err != nil {
			yield(Object{}, err)
		}
	}
}

func (k *Keys) backUp(ctx context.Context, has Digests, yield func(Object) bool) error {
	if _, err := k.currentKeyring(ctx); err != nil {
		return err
	}
	ring, content, err := k.store.newestKeyring(ctx)
	if err != nil || !yield(Object{ring, content}) {
		return err
	}
	var corruption error
	for o, err := range k.store.readAll(ctx, k.namesToBackUp(ctx, has)) {
		if errors.Is(err, objstore.ErrNotFound) { // erased since it was listed
			continue
		}
		if id, _, ok := parseObject(o.Name); ok && isCorrupt(err) {
			if isNeeded, failure := k.isNeeded(id); isNeeded || failure != nil { // otherwise, it is recorded as lost
				corruption = err
			}
			continue
		}
		if err != nil || !yield(o) {
			return err
		}
	}
	if newest, _, err := k.store.newestKeyring(ctx); err != nil || newest == ring {
		return cmp.Or(err, corruption)
	}
	return errors.New("the master key was rotated during the backup; repeat it")
}

// NeededExcept yields, without their contents, the keys that values need and that are not in has. It
// sends no request to the key store.
func (k *Keys) NeededExcept(ctx context.Context, has Digests) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		if err := k.withIndex(ctx, func(used iter.Seq2[erasure.KeyID, error]) error {
			for id, err := range used {
				name, isNeeded := keyObject(id), false
				if err != nil {
					return err
				}
				if !has.Contains(name) {
					isNeeded, err = k.isNeeded(id)
					if err != nil {
						return err
					}
				}
				if (isNeeded && !yield(Object{Name: name}, nil)) {
					return nil
				}
			}
			return nil
		}); err != nil {
			yield(Object{}, err)
		}
	}
}

// namesToBackUp yields the names of the keys that are not erased, and of each subject's newest
// tombstone.
func (k *Keys) namesToBackUp(ctx context.Context, has Digests) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for v, err := range k.store.inventories(ctx, keysPrefix) {
			var names []string
			if err == nil {
				names, err = k.namesOfSubject(v, has)
			}
			if err != nil {
				yield("", err)
				return
			}
			for _, name := range names {
				if !yield(name, nil) {
					return
				}
			}
		}
	}
}

func (k *Keys) namesOfSubject(v *inventory, has Digests) (names []string, _ error) {
	if name := tombstoneObject(v.subject, v.destroyed); v.destroyed > 0 && !has.Contains(name) {
		status, err := k.status(v.subject)
		if err != nil {
			return nil, err
		}
		// If another cluster has destroyed a key that this ledger holds, the backup has the last copy.
		// The tombstone would delete that copy.
		coversHeldKeys := status.Hold && v.destroyed > status.Erased
		if !coversHeldKeys {
			names = append(names, name)
		}
	}
	for _, id := range v.keys {
		if name := keyObject(id); id.Generation > v.destroyed && !has.Contains(name) {
			status, err := k.status(id.Subject)
			if err != nil {
				return nil, err
			}
			if !status.IsErased(id) && !k.ledger.Erasure().IsOfLostStore(id) {
				names = append(names, name)
			}
		}
	}
	return names, nil
}

// readAll reads the named objects concurrently, and yields them in order. An object that cannot be
// read is yielded with its name and the error.
func (s *store) readAll(ctx context.Context, names iter.Seq2[string, error]) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		var batch []Object
		flush := func() bool {
			errs := make([]error, len(batch))
			var group errgroup.Group
			group.SetLimit(maxRequests)
			for i := range batch {
				group.Go(func() error {
					batch[i].Content, errs[i] = s.getWhole(ctx, batch[i].Name)
					return nil
				})
			}
			_ = group.Wait() // errs has the errors
			for i, o := range batch {
				if !yield(o, errs[i]) {
					return false
				}
			}
			batch = batch[:0]
			return true
		}
		for name, err := range names {
			if err != nil {
				yield(Object{}, err)
				return
			}
			if batch = append(batch, Object{Name: name}); len(batch) == readBatch && !flush() {
				return
			}
		}
		flush()
	}
}

// The lengths of objects. sealBytes is the nonce and the tag of AES-GCM.
const (
	sealBytes        = 12 + 16
	keyBytes         = 1 + 4 + sealBytes + len(secret{}) + 1 + erasure.MaxNameBytes
	keyringBaseBytes = 1 + sealBytes + len(erasure.StoreID{}) + len(secret{})
)

// getWhole is like get, but also checks the length of a key or a keyring. A truncated file has lost the
// checksum that a folder store keeps at its end.
func (s *store) getWhole(ctx context.Context, name string) ([]byte, error) {
	content, err := s.get(ctx, name)
	want := keyBytes
	if version, ok := strings.CutPrefix(name, keyringPrefix); ok {
		n, _ := strconv.ParseUint(version, 16, 31) // an invalid name fails the comparison
		want = keyringBaseBytes + int(n)*len(secret{})
	} else if _, isTombstone, _ := parseObject(name); isTombstone {
		return []byte{}, err
	}
	if err == nil && len(content) != want {
		return nil, s.wrapError(&vfs.CorruptError{File: name, Reason: fmt.Sprintf("it has %d bytes instead of %d", len(content), want)})
	}
	return content, err
}
