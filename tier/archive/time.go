package archive

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// PublishTime replaces the archive's signed time. Every signed time stays so two leaders need no order.
func PublishTime(ctx context.Context, s objstore.Store, note string) error {
	was, o, err := objstore.ReadAll(ctx, s, objstore.TimeName, sign.MaxTimeBytes)
	body := objstore.BytesBody([]byte(note))
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		_, err = s.Put(ctx, objstore.TimeName, body, objstore.PutOptions{})
	case (err == nil || isDamage(err)) && note != string(was):
		_, err = s.Replace(ctx, objstore.TimeName, body, o.ETag, objstore.PutOptions{})
	}
	if err != nil {
		return failed(s, "move "+objstore.TimeName, err)
	}
	return nil
}

// ReadTime reads what PublishTime has written, unchecked. The note is empty where there is none.
func ReadTime(ctx context.Context, s objstore.Store) (note string, err error) {
	b, _, err := objstore.ReadAll(ctx, s, objstore.TimeName, sign.MaxTimeBytes)
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		return "", nil
	case err != nil:
		return "", failed(s, "read "+objstore.TimeName, err)
	}
	return string(b), nil
}
