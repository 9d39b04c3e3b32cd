package keybackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// errMoved means that a later backup has moved the keys away from the place being read.
var errMoved = fmt.Errorf("%w, which has moved the subject keys; try again", objstore.ErrSwept)

// Recorded is like Store, for a reader that has taken place from the backup's record. Once a later backup
// has moved the keys, the store fails with an error that wraps objstore.ErrSwept instead of lacking them.
func (open Opener) Recorded(backup objstore.Store, place string) (objstore.Store, error) {
	s, err := open.Store(backup, place)
	if err != nil {
		return nil, err
	}
	return recordedPlace{Store: s, backup: backup, place: place}, nil
}

// Store returns the store at place, which is s.Place or else the one in the backup's record.
func (s Source) Store(backup objstore.Store, place string) (objstore.Store, error) {
	if s.Place != "" {
		// The operator's choice holds whatever the record says.
		return s.Open.Store(backup, place)
	}
	return s.Open.Recorded(backup, place)
}

// A recordedPlace is the store that a backup's record has named.
type recordedPlace struct {
	objstore.Store
	backup objstore.Store
	place  string
}

func (p recordedPlace) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	r, err := p.Store.Get(ctx, key, off, n)
	if errors.Is(err, objstore.ErrNotFound) {
		err = cmp.Or(p.checkMoved(ctx), err)
	}
	return r, err
}

// List checks every page, because a listing does not show which keys it lacks.
func (p recordedPlace) List(ctx context.Context, prefix, after string, limit int) (objstore.Page, error) {
	page, err := p.Store.List(ctx, prefix, after, limit)
	if err != nil {
		return page, err
	}
	return page, p.checkMoved(ctx)
}

// checkMoved must follow the request that it vouches for. A backup records the new place before it
// deletes a key from the old one.
func (p recordedPlace) checkMoved(ctx context.Context) error {
	now, err := ReadRecord(ctx, p.backup)
	if vfs.IsCorrupt(err) {
		return nil // Only an intact record excuses a key.
	}
	if err != nil {
		return err
	}
	if now.Place != p.place {
		return errMoved
	}
	return nil
}
