package archive

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	format = 1
	// maxNoteBytes limits the size of ledger.json and latest.
	maxNoteBytes = 16 << 10
)

// Identity identifies the ledger that a store holds. It is written once, as ledger.json.
type Identity struct {
	Format   int    `json:"format"` // ignored by Claim, which writes the current format
	LedgerID string `json:"ledger_id"`
	Origin   string `json:"origin"` // the ledger's initial origin
}

// HasOrigin reports whether a checkpoint's origin belongs to this ledger. That includes the
// ledger's initial origin and any origin adopted after a restore.
func (id *Identity) HasOrigin(origin string) bool { return sign.Descends(id.Origin, origin) }

// Claim makes the store the archive of a ledger by writing ledger.json if it is missing. It returns
// a *ForeignError if the store belongs to another ledger, a *vfs.CorruptError if ledger.json is
// unreadable, or the store's error.
func Claim(ctx context.Context, s objstore.Store, id Identity) error {
	id.Format = format
	b, err := id.encode()
	if err != nil {
		return err
	}
	_, _, err = objstore.PutSame(ctx, s, objstore.LedgerName, objstore.BytesBody(b), objstore.PutOptions{})
	if errors.Is(err, objstore.ErrChanged) { // it exists and may differ only in formatting
		return checkIdentity(ctx, s, id)
	}
	if err != nil {
		return storeError(s, "claim", err)
	}
	return nil
}

// ReadIdentity reads ledger.json. It returns objstore.ErrNotFound if there is none.
func ReadIdentity(ctx context.Context, s objstore.Store) (Identity, error) {
	b, _, err := objstore.ReadAll(ctx, s, objstore.LedgerName, maxNoteBytes)
	if isCorruption(err) {
		return Identity{}, corruptError(s, objstore.LedgerName, "%v; %s", err, restoreLedgerAdvice)
	}
	if err != nil {
		return Identity{}, storeError(s, "read identity", err)
	}
	id, err := decodeIdentity(b)
	if errors.Is(err, ErrFormat) {
		return Identity{}, storeError(s, objstore.LedgerName, err)
	}
	if err != nil {
		return Identity{}, corruptError(s, objstore.LedgerName, "%v; %s", err, restoreLedgerAdvice)
	}
	return id, nil
}

const restoreLedgerAdvice = "restore the original object, or delete it: a published archive can be read without it"

// checkIdentity returns a *ForeignError if the archive belongs to another ledger.
func checkIdentity(ctx context.Context, s objstore.Store, want Identity) error {
	has, err := ReadIdentity(ctx, s)
	if err != nil {
		return err
	}
	if has.LedgerID != want.LedgerID || has.Origin != want.Origin {
		return &ForeignError{Store: s.Name(), Has: has, Want: want}
	}
	return nil
}

// isCorruption reports whether an error from objstore.ReadAll means that the content is bad.
func isCorruption(err error) bool {
	return errors.Is(err, objstore.ErrMismatch) || errors.Is(err, objstore.ErrTooLarge)
}

func (id *Identity) encode() ([]byte, error) {
	if err := id.validate(); err != nil {
		return nil, err
	}
	return encodeNote(id)
}

func decodeIdentity(b []byte) (id Identity, err error) {
	if err = decodeNote(b, &id); err == nil {
		err = id.validate()
	}
	return id, err
}

func (id *Identity) validate() error {
	if id.LedgerID == "" || len(id.LedgerID) > manifest.MaxNameBytes {
		return fmt.Errorf("archive: invalid ledger id %.80q", id.LedgerID)
	}
	c := tlog.Checkpoint{Origin: id.Origin}
	_, err := c.Text()
	return err
}

// encodeNote encodes a small object as indented JSON.
func encodeNote(v any) ([]byte, error) {
	b, err := json.MarshalIndent(v, "", "  ")
	return append(b, '\n'), err
}

// decodeNote is the inverse of encodeNote. It rejects unknown fields and returns ErrFormat for
// another format version.
func decodeNote(b []byte, v any) error {
	var which struct {
		Format int `json:"format"`
	}
	if err := json.Unmarshal(b, &which); err != nil {
		return malformedNoteError(err)
	}
	if which.Format != format {
		return fmt.Errorf("%w %d, this binary supports %d; upgrade to check this", ErrFormat, which.Format, format)
	}
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return malformedNoteError(err)
	}
	return nil
}

// malformedNoteError describes a decoding error in JSON terms, without Go type names.
func malformedNoteError(err error) error {
	const text = "unexpected content: "
	var wrong *json.UnmarshalTypeError
	switch {
	case !errors.As(err, &wrong):
		return fmt.Errorf(text+"%w", err)
	case wrong.Field == "":
		return fmt.Errorf(text+"the document is a JSON %s, not an object", wrong.Value)
	}
	return fmt.Errorf(text+"field %s cannot be a JSON %s", wrong.Field, wrong.Value)
}
