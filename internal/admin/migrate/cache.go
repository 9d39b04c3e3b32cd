package migrate

import (
	"cmp"
	"context"
	"encoding/gob"
	"errors"
	"io"
	"iter"

	"github.com/scribe-ledger/scribe/internal/admin/bulk/spool"
)

// A cachedTransaction is a transaction with the exported fields that gob requires.
type cachedTransaction struct {
	Revision int64
	Origin   origin
	Changes  []cachedChange
	Size     int
}

type cachedChange struct {
	Key, ContentType string
	Value            []byte
	IsDelete         bool
	Details          details
}

// cacheHistory returns an iterator that copies history to cache, and reads from cache once a pass
// has reached the end.
func cacheHistory(ctx context.Context, cache *spool.Buffer, history iter.Seq2[*transaction, error]) iter.Seq2[*transaction, error] {
	isComplete := false
	return sequence(func(emit func(*transaction) error) error {
		if isComplete {
			return readCache(ctx, cache, emit)
		}
		cache.Close() // discards an incomplete pass
		encoder := gob.NewEncoder(cache)
		for t, err := range history {
			if err != nil {
				return err
			}
			cached := cachedTransaction{Revision: t.revision, Origin: t.origin, Size: t.size}
			for _, c := range t.changes {
				cached.Changes = append(cached.Changes, cachedChange{c.key, c.contentType, c.value, c.isDelete, c.details})
			}
			if err := encoder.Encode(cached); err != nil {
				return err
			}
			if err := emit(t); err != nil {
				return err
			}
		}
		isComplete = true
		return nil
	})
}

func readCache(ctx context.Context, cache *spool.Buffer, emit func(*transaction) error) error {
	decoder := gob.NewDecoder(io.NewSectionReader(cache, 0, cache.Size()))
	for {
		var cached cachedTransaction
		if err := cmp.Or(ctx.Err(), decoder.Decode(&cached)); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		t := &transaction{revision: cached.Revision, origin: cached.Origin, size: cached.Size}
		for _, c := range cached.Changes {
			t.changes = append(t.changes, change{c.Key, c.Value, c.ContentType, c.IsDelete, c.Details})
		}
		if err := emit(t); err != nil {
			return err
		}
	}
}
