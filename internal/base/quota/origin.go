package quota

import "context"

// An Origin identifies the request for which work is done. The zero value stands for the node itself.
type Origin struct {
	Caller  Caller
	Request uint64 // distinguishes the concurrent requests of the caller
}

// OriginKey is the key of the Origin among the values of a context.
type OriginKey struct{}

// WithOrigin returns a context whose work is done for o.
func WithOrigin(ctx context.Context, o Origin) context.Context {
	return context.WithValue(ctx, OriginKey{}, o)
}

// OriginOf returns the Origin of ctx, or the zero value if it has none.
func OriginOf(ctx context.Context) Origin {
	o, _ := ctx.Value(OriginKey{}).(Origin)
	return o
}

// callerShare returns how much of a pool one caller may hold.
func callerShare(size int64) int64 { return size - size/8 }

// requestShare returns how much of a pool one request may hold.
func requestShare(size int64) int64 { return size - size/4 }

// HasCapacity reports whether a caller that has own of the total operations may start another one. It
// suits a published limit, which one caller must still be able to reach. Callers with few operations may
// therefore exceed the limit by an eighth.
func HasCapacity(limit, total, own int) bool {
	extra := max(1, limit/8)
	return total < limit || (own < extra && total < limit+extra)
}
