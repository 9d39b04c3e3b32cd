package archive

import (
	"cmp"
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/objstore"
	"github.com/scribe-ledger/scribe/sign"
)

// noTime stands in the object until a time is signed. It tells readers that the ledger has signed times.
const noTime = "none\n"

// PublishTime replaces the archive's signed time. An empty note replaces nothing. Every signed time stays true, so two leaders need no order.
func PublishTime(ctx context.Context, s objstore.Store, note string) error {
	was, o, err := objstore.ReadAll(ctx, s, objstore.TimeName, sign.MaxTimeBytes)
	body := objstore.BytesBody([]byte(cmp.Or(note, noTime)))
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		_, err = s.Put(ctx, objstore.TimeName, body, objstore.PutOptions{})
	case (err == nil || isDamage(err)) && note != "" && note != string(was):
		_, err = s.Replace(ctx, objstore.TimeName, body, o.ETag, objstore.PutOptions{})
	}
	if err != nil {
		return failed(s, "move "+objstore.TimeName, err)
	}
	return nil
}

// ReadTime reads what PublishTime has written, unchecked. found is false where the ledger has no signed times.
func ReadTime(ctx context.Context, s objstore.Store) (note string, found bool, err error) {
	b, _, err := objstore.ReadAll(ctx, s, objstore.TimeName, sign.MaxTimeBytes)
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		return "", false, nil
	case err != nil:
		return "", false, failed(s, "read "+objstore.TimeName, err)
	}
	return string(b), true, nil
}
