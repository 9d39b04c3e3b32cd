package s3store

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"math"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

var _ objstore.Probing = (*Store)(nil)

// canUseParts reports whether to send a large object as a multipart upload. If the server ignores
// the condition on completion, a slow uploader could overwrite an object that another has verified
// and recorded. Such a server gets one request, as does one whose policy rejects parts.
func (s *Store) canUseParts(ctx context.Context, key string, size int64) (bool, error) {
	if err := s.probeTurn.Acquire(ctx, 1); err != nil {
		return false, s.classifyError(ctx, "put", key, err)
	}
	defer s.probeTurn.Release(1)
	if known := s.hasSafeParts.Load(); known == nil || (!*known && size > maxPutBytes) {
		isSafe, err := objstore.ProbeParts(ctx, s, s, rand.Text())
		if _, again := objstore.Temporary(err); again || ctx.Err() != nil {
			return false, s.classifyError(ctx, "put", key, cmp.Or(err, ctx.Err()))
		}
		s.hasSafeParts.Store(&isSafe)
	}
	if size > s.MaxObjectBytes() {
		return false, permanentError("put", key, fmt.Errorf("%w: the store lacks conditional multipart uploads, which %d bytes need",
			objstore.ErrTooLarge, size))
	}
	return *s.hasSafeParts.Load(), nil
}

// MaxObjectBytes returns the largest size that Put is known to support. It rises once a large put has
// shown that multipart uploads are safe.
func (s *Store) MaxObjectBytes() int64 {
	if known := s.hasSafeParts.Load(); known != nil && *known {
		return math.MaxInt64
	}
	return maxPutBytes
}

// PutInParts implements [objstore.Probing].
func (s *Store) PutInParts(ctx context.Context, key string, body objstore.Body, opts objstore.PutOptions) (objstore.Object, error) {
	if err := objstore.CheckPut(key, body, opts); err != nil {
		return objstore.Object{}, permanentError("put", key, err)
	}
	o, err := s.putParts(ctx, key, body, opts, condition{ifNoneMatch: aws.String("*")})
	return o, replaceCause(err, errPrecondition, objstore.ErrExists)
}
