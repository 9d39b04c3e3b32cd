package keybackup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// The names in a backup that belong to its subject keys.
const (
	Prefix     = "subject-keys/"
	RecordName = "subject-keys.json"
)

const (
	format         = 1
	maxRecordBytes = 16 << 10
)

// A Record states where a backup's subject keys are. The zero Record is that of a backup that has
// never had any.
type Record struct {
	Format int `json:"format"`
	// Place is the URL of the store that holds the keys. It is empty if they are under Prefix.
	Place string `json:"place,omitempty"`
	// Declined indicates that the newest backup was taken without its keys. Place may still hold
	// those of an earlier one.
	Declined bool `json:"declined,omitempty"`
	// IncompleteAt is the number of entries of the newest backup if that may lack keys, or 0. Release
	// 0.4.0 does not clear it, so it does not apply to a backup with more entries.
	IncompleteAt uint64 `json:"incomplete_at,omitempty"`
	// Former lists the earlier values of Place that may still hold keys.
	Former []string `json:"former_places,omitempty"`
}

// IsComplete reports whether the newest backup was taken with its keys.
func (r Record) IsComplete() bool { return r.Format != 0 && !r.Declined }

// HasSubjects reports whether a published state has a key store.
func HasSubjects(s *manifest.State) bool { return s.Setting(erasure.Setting) != "" }

// ReadRecord returns a backup's record. It returns a *vfs.CorruptError or the store's error.
func ReadRecord(ctx context.Context, backup objstore.Store) (r Record, _ error) {
	var b []byte
	err := new(objstore.Retry).Do(ctx, func(ctx context.Context) (err error) {
		b, _, err = objstore.ReadAll(ctx, backup, RecordName, maxRecordBytes)
		return err
	})
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		return r, nil
	case err != nil && !errors.Is(err, objstore.ErrMismatch) && !errors.Is(err, objstore.ErrTooLarge):
		return r, err
	case err != nil || json.Unmarshal(b, &r) != nil || r.Format < format:
		return Record{}, &vfs.CorruptError{File: backup.Name() + "/" + RecordName,
			Reason: "it does not state where the subject keys are; delete it, and name their place if it is not the default"}
	case r.Format > format:
		return Record{}, fmt.Errorf("%s/%s has format %d, but this binary supports %d; upgrade it", backup.Name(), RecordName, r.Format, format)
	}
	return r, nil
}

// Write stores r in a backup, unless it equals the record was, which the backup has.
func (r Record) Write(ctx context.Context, backup objstore.Store, was Record) error {
	r.Format = format
	if was.Format == format && r.Place == was.Place && r.Declined == was.Declined && r.IncompleteAt == was.IncompleteAt &&
		slices.Equal(r.Former, was.Former) {
		return nil
	}
	b, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return new(objstore.Retry).Do(ctx, func(ctx context.Context) error {
		_, err := backup.Replace(ctx, RecordName, objstore.BytesBody(append(b, '\n')), "", objstore.PutOptions{})
		return err
	})
}

// An Opener opens the store at a URL. Its owner closes the stores.
type Opener func(url string) (objstore.Store, error)

// Store returns the store of a backup's keys. place is as in Record. A nil Opener opens no other place.
func (open Opener) Store(backup objstore.Store, place string) (objstore.Store, error) {
	switch {
	case place == "":
		return prefixed{backup}, nil
	case open == nil:
		return nil, fmt.Errorf("the subject keys of %s are in %s, which cannot be opened here", backup.Name(), place)
	}
	s, err := open(place)
	if err != nil {
		return nil, fmt.Errorf("the subject keys of %s: %w", backup.Name(), err)
	}
	return s, nil
}
