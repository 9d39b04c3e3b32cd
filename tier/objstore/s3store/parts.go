package s3store

import (
	"context"
	"fmt"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"golang.org/x/sync/errgroup"
)

// upload is a multipart upload in progress.
type upload struct {
	s     *Store
	key   string
	id    string
	body  objstore.Body
	opts  objstore.PutOptions
	parts []types.CompletedPart // each is set by the goroutine that sends it
}

// putParts creates an object with a multipart upload. Parts are read once in order and sent in
// parallel. A failed upload is aborted. If the abort fails too, Uploads lists the abandoned upload.
func (s *Store) putParts(ctx context.Context, key string, body objstore.Body, opts objstore.PutOptions, c condition) (objstore.Object, error) {
	n := max(1, (body.Size+s.opts.PartBytes-1)/s.opts.PartBytes)
	if n > maxParts {
		return objstore.Object{}, permanentError("put", key, fmt.Errorf("%w: %d bytes exceeds %d parts of %d bytes",
			objstore.ErrTooLarge, body.Size, maxParts, s.opts.PartBytes))
	}
	u := &upload{s: s, key: key, body: body, opts: opts, parts: make([]types.CompletedPart, n)}
	if err := u.createUpload(ctx); err != nil {
		return objstore.Object{}, s.classifyError(ctx, "put", key, err)
	}
	err := u.sendParts(ctx)
	var o objstore.Object
	if err == nil {
		o, err = u.completeUpload(ctx, c)
	}
	if err != nil {
		actx, cancel := objstore.Cleanup(ctx)
		defer cancel()
		// Report the original error.
		_ = s.AbortUpload(actx, objstore.Upload{Key: key, ID: u.id})
		return objstore.Object{}, s.classifyError(ctx, "put", key, err)
	}
	return o, nil
}

func (u *upload) createUpload(ctx context.Context) error {
	s := u.s
	in := &s3.CreateMultipartUploadInput{
		Bucket: s.bucket(), Key: s.fullKey(u.key), Metadata: s.objectMetadata(u.body, u.opts),
		ServerSideEncryption: types.ServerSideEncryption(s.opts.Encryption), SSEKMSKeyId: s.kmsKey(),
	}
	var err error
	if in.StorageClass, in.ObjectLockMode, in.ObjectLockRetainUntilDate, err = s.sealOptions(ctx, u.key, u.opts); err != nil {
		return err
	}
	out, err := send(ctx, s, "put", 0, func(ctx context.Context) (*s3.CreateMultipartUploadOutput, error) {
		return s.client.CreateMultipartUpload(ctx, in)
	})
	if err != nil {
		return err
	}
	u.id = aws.ToString(out.UploadId)
	if u.id == "" {
		return objstore.ErrNoStore
	}
	return nil
}

// sendParts reads the parts in order and sends them concurrently, limited by the store's slots.
// After a failure it starts no more parts, but waits for those in flight instead of canceling them.
// A server may finish a canceled part after the abort, which would recreate the upload.
func (u *upload) sendParts(ctx context.Context) error {
	group, stop := errgroup.WithContext(ctx)
	read := u.readParts(ctx, stop, group)
	sent := group.Wait()
	if sent != nil {
		return sent // this error is what stopped the reading
	}
	return read
}

// readParts hashes each part and starts sending it with ctx, until stop is done.
func (u *upload) readParts(ctx, stop context.Context, group *errgroup.Group) error {
	whole := u.body.Check()
	for i := range u.parts {
		off := int64(i) * u.s.opts.PartBytes
		n := min(u.s.opts.PartBytes, u.body.Size-off)
		if err := u.s.slots.Acquire(stop, 1); err != nil {
			return err
		}
		sums, err := hashRange(whole, u.body, off, n)
		if err != nil {
			u.s.slots.Release(1)
			return permanentError("put", u.key, err)
		}
		group.Go(func() error {
			defer u.s.slots.Release(1)
			return u.sendPart(ctx, i, off, n, sums)
		})
	}
	if !whole.Passed() {
		return permanentError("put", u.key, objstore.ErrMismatch)
	}
	return nil
}

// sendPart sends part i. Sending a part is idempotent, so it is retried a few times to avoid
// restarting a large upload.
func (u *upload) sendPart(ctx context.Context, i int, off, n int64, sums checksums) error {
	s, number := u.s, aws.Int32(int32(i+1))
	return objstore.Retry{Tries: s.opts.PartTries}.Do(ctx, func(ctx context.Context) error {
		rctx, cancel := s.requestContext(ctx, n)
		defer cancel()
		out, err := s.client.UploadPart(rctx, &s3.UploadPartInput{
			Bucket: s.bucket(), Key: s.fullKey(u.key), UploadId: aws.String(u.id), PartNumber: number,
			Body: requestBody{u.body.Section(off, n)}, ContentLength: aws.Int64(n), ContentMD5: &sums.md5,
		}, payloadHash(sums.sha256))
		if err != nil {
			return s.classifyError(ctx, "put", u.key, err)
		}
		u.parts[i] = types.CompletedPart{ETag: out.ETag, PartNumber: number}
		return nil
	})
}

// completeUpload assembles the parts. Its deadline depends on the size of the object, because some
// servers copy the parts before responding.
func (u *upload) completeUpload(ctx context.Context, c condition) (objstore.Object, error) {
	in := &s3.CompleteMultipartUploadInput{
		Bucket: u.s.bucket(), Key: u.s.fullKey(u.key), UploadId: aws.String(u.id), IfNoneMatch: c.ifNoneMatch, IfMatch: c.ifMatch,
		MultipartUpload: &types.CompletedMultipartUpload{Parts: u.parts},
	}
	return u.s.sendWrite(ctx, write{"put", u.key, u.body, u.opts, c}, func(ctx context.Context) (*string, error) {
		out, err := u.s.client.CompleteMultipartUpload(ctx, in)
		if err != nil {
			return nil, err
		}
		return out.ETag, nil
	})
}
