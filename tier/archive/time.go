package archive

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// PublishTime replaces the archive's signed time. A signed time never becomes false, so writes by
// two leaders need no ordering.
func PublishTime(ctx context.Context, s objstore.Store, note string) error {
	was, o, err := objstore.ReadAll(ctx, s, objstore.TimeName, sign.MaxTimeBytes)
	body := objstore.BytesBody([]byte(note))
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		_, err = s.Put(ctx, objstore.TimeName, body, objstore.PutOptions{})
	case (err == nil || isCorruption(err)) && note != string(was):
		_, err = s.Replace(ctx, objstore.TimeName, body, o.ETag, objstore.PutOptions{})
	}
	if err != nil {
		return storeError(s, "move "+objstore.TimeName, err)
	}
	return nil
}

// ReadTime returns the note written by PublishTime without verifying it, or "" if there is none.
func ReadTime(ctx context.Context, s objstore.Store) (note string, err error) {
	b, _, err := objstore.ReadAll(ctx, s, objstore.TimeName, sign.MaxTimeBytes)
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		return "", nil
	case err != nil:
		return "", storeError(s, "read "+objstore.TimeName, err)
	}
	return string(b), nil
}
