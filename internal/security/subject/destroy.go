package subject

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A destroyer makes the irreversible changes of one erasure, rotation or restored batch. It enforces
// Options.CheckDestroy once, before its first change. It is safe for concurrent use.
type destroyer struct {
	store  *store
	permit func() error
	// beforeRestore enforces Options.BeforeRestore in putOrRepair. It is nil unless an operator restores.
	beforeRestore func() error
}

// A deniedError is the error of Options.CheckWrite or Options.CheckDestroy for a destroyer.
type deniedError struct{ error }

func (e deniedError) Unwrap() error { return e.error }

func (s *store) newDestroyer(ctx context.Context) destroyer {
	return s.newCheckedDestroyer(ctx, func() error { return s.wrapError(s.checkDestroy(ctx)) })
}

// newCheckedDestroyer returns a destroyer that enforces check in place of Options.CheckDestroy.
func (s *store) newCheckedDestroyer(ctx context.Context, check func() error) destroyer {
	return destroyer{store: s, permit: sync.OnceValue(func() error {
		err := s.permitWrite(ctx) // a deletion must not succeed if its tombstone cannot follow
		if err != nil {
			return deniedError{err}
		}
		if err := check(); err != nil {
			return deniedError{err}
		}
		return nil
	})}
}

func (d destroyer) delete(ctx context.Context, object string) error {
	if err := d.permit(); err != nil {
		return err
	}
	return d.store.deleteUnchecked(ctx, object)
}

// putTombstone counts as destruction, because the sweep of any cluster acts on a tombstone.
func (d destroyer) putTombstone(ctx context.Context, id erasure.SubjectID, through uint32) error {
	if err := d.permit(); err != nil {
		return err
	}
	return d.store.put(ctx, tombstoneObject(id, through), nil)
}

// destroy deletes every version of a subject's keys up to and including a generation. It writes the
// tombstone last, because in a folder store that write also makes the removals durable. It needs no
// permission if the keys are gone and have a tombstone.
func (d destroyer) destroy(ctx context.Context, id erasure.SubjectID, through uint32) error {
	uploads, err := d.store.abandonedPuts(ctx, id, through)
	if err != nil {
		return err
	}
	for _, u := range uploads {
		if err := d.permit(); err != nil {
			return err
		}
		if err := d.store.do(ctx, func(ctx context.Context) error { return d.store.objects.AbortUpload(ctx, u) }); err != nil {
			return err
		}
	}
	v, err := d.store.inventory(ctx, id)
	if err != nil {
		return err
	}
	if err := d.deleteHidden(ctx, id, through); err != nil {
		return err
	}
	keys := slices.DeleteFunc(v.keys, func(k erasure.KeyID) bool { return k.Generation > through })
	if len(uploads)+len(keys) == 0 && v.destroyed >= through {
		return d.store.sync(ctx, tombstoneObject(id, v.destroyed)) // its writer may have crashed
	}
	for _, key := range keys {
		if err := d.delete(ctx, keyObject(key)); err != nil {
			return err
		}
	}
	if err := d.putTombstone(ctx, id, through); err != nil {
		return err
	}
	return d.deleteSuperseded(ctx, v, through)
}

// deleteSuperseded deletes the tombstones of expiries in v that the tombstone of a later generation has
// replaced. A subject would otherwise gain an object every month.
func (d destroyer) deleteSuperseded(ctx context.Context, v *inventory, through uint32) error {
	for _, generation := range append(v.superseded, v.destroyed) {
		isExpiry := erasure.Status{Erased: generation}.IsExpiry()
		if !isExpiry || generation >= through {
			continue
		}
		if err := d.delete(ctx, tombstoneObject(v.subject, generation)); err != nil {
			return err
		}
	}
	return nil
}

// deleteHidden deletes a subject's hidden keys up to and including a generation.
func (d destroyer) deleteHidden(ctx context.Context, id erasure.SubjectID, through uint32) error {
	keys, err := d.store.hiddenKeys(ctx, id)
	for _, key := range keys {
		if key.Generation > through {
			continue
		}
		if err := d.permit(); err != nil {
			return err
		}
		if err := d.store.do(ctx, func(ctx context.Context) error {
			return d.store.objects.(objstore.HiddenLister).DeleteHidden(ctx, keyObject(key))
		}); err != nil {
			return err
		}
	}
	return err
}

// hiddenKeys returns the keys of a subject that a versioned bucket keeps under a delete marker. A
// bucket without versioning need not allow the query. In one with versioning, the probe that precedes
// an erasure fails without that permission.
func (s *store) hiddenKeys(ctx context.Context, id erasure.SubjectID) (keys []erasure.KeyID, _ error) {
	lister, ok := s.objects.(objstore.HiddenLister)
	if !ok {
		return nil, nil
	}
	objects, err := request(ctx, s, s.readSlots, readTimeout, func(ctx context.Context) ([]string, error) {
		objects, err := lister.ListHidden(ctx, subjectPrefix(id))
		if errors.Is(err, objstore.ErrAccessDenied) {
			return nil, nil
		}
		return objects, err
	})
	for _, object := range objects {
		if key, isTombstone, ok := parseObject(object); ok && !isTombstone {
			keys = append(keys, key)
		}
	}
	return keys, err
}

// abandonedPuts returns the copies of keys that a crash has left in a folder's temporary files.
// A bucket has none, because a key is put in one request.
func (s *store) abandonedPuts(ctx context.Context, id erasure.SubjectID, through uint32) ([]objstore.Upload, error) {
	if strings.HasPrefix(s.objects.Name(), "s3://") {
		return nil, nil
	}
	page, err := request(ctx, s, s.readSlots, readTimeout, func(ctx context.Context) (objstore.UploadPage, error) {
		return s.objects.Uploads(ctx, subjectPrefix(id), objstore.Upload{}, 0)
	})
	return slices.DeleteFunc(page.Uploads, func(u objstore.Upload) bool {
		key, isTombstone, ok := parseObject(u.Key)
		return !ok || isTombstone || key.Generation > through
	}), err
}
