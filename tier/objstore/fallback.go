package objstore

import "context"

// A Fallback is a store for reading recorded objects while they are being moved from a former store.
// It must not be used to decide whether Store has an object.
type Fallback struct {
	Store
	Former Store
}

// Get implements Store. If neither store returns the object, the error is that of Store.
func (f Fallback) Get(ctx context.Context, key string, off, n int64) (*Reader, error) {
	r, err := f.Store.Get(ctx, key, off, n)
	if err == nil {
		return r, nil
	}
	r, formerErr := f.Former.Get(ctx, key, off, n)
	if formerErr != nil {
		return nil, err
	}
	return r, nil
}
