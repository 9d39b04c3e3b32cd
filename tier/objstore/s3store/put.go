package s3store

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go/middleware"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// Put implements objstore.Store.
func (s *Store) Put(ctx context.Context, key string, body objstore.Body, opts objstore.PutOptions) (objstore.Object, error) {
	if err := objstore.CheckPut(key, body, opts); err != nil {
		return objstore.Object{}, permanentError("put", key, err)
	}
	var o objstore.Object
	var err error
	switch {
	case opts.Instead != "" && body.Size > s.opts.PartBytes:
		o, err = s.putParts(ctx, key, body, opts)
		return o, mapChanged(err)
	case opts.Instead != "":
		o, err = s.putOne(ctx, "put", key, body, opts, withIfMatch(opts.Instead))
		return o, mapChanged(err)
	case body.Size > s.opts.PartBytes:
		// The condition is enforced on completion. Checking first avoids uploading an object that
		// exists.
		if _, err := s.Head(ctx, key); err == nil {
			return objstore.Object{}, permanentError("put", key, objstore.ErrExists)
		} else if !errors.Is(err, objstore.ErrNotFound) {
			return objstore.Object{}, err
		}
		o, err = s.putParts(ctx, key, body, opts)
	default:
		o, err = s.putOne(ctx, "put", key, body, opts, func(in *s3.PutObjectInput) { in.IfNoneMatch = aws.String("*") })
	}
	return o, replaceCause(err, errPrecondition, objstore.ErrExists)
}

// withIfMatch returns a condition that requires the existing object to have the given ETag.
func withIfMatch(etag string) func(*s3.PutObjectInput) {
	return func(in *s3.PutObjectInput) { in.IfMatch = aws.String(`"` + etag + `"`) }
}

// mapChanged converts the error for a failed If-Match to ErrChanged. AWS returns 404 if the object
// is missing.
func mapChanged(err error) error {
	return replaceCause(replaceCause(err, objstore.ErrNotFound, objstore.ErrChanged), errPrecondition, objstore.ErrChanged)
}

// Replace implements objstore.Store.
func (s *Store) Replace(ctx context.Context, key string, body objstore.Body, ifMatch string, opts objstore.PutOptions,
) (objstore.Object, error) {
	if err := objstore.CheckReplace(key, body, opts); err != nil {
		return objstore.Object{}, permanentError("replace", key, err)
	}
	if ifMatch == "" {
		return s.putOne(ctx, "replace", key, body, opts, func(*s3.PutObjectInput) {})
	}
	o, err := s.putOne(ctx, "replace", key, body, opts, withIfMatch(ifMatch))
	return o, mapChanged(err)
}

// putOne creates an object in one request.
func (s *Store) putOne(ctx context.Context, op, key string, body objstore.Body, opts objstore.PutOptions,
	condition func(*s3.PutObjectInput)) (objstore.Object, error) {
	if err := s.slots.Acquire(ctx, 1); err != nil {
		return objstore.Object{}, s.classifyError(ctx, op, key, err)
	}
	defer s.slots.Release(1)
	h := sha256.New()
	if err := hashRange(h, body, 0, body.Size); err != nil {
		return objstore.Object{}, permanentError(op, key, err)
	}
	if [sha256.Size]byte(h.Sum(nil)) != body.SHA256 {
		return objstore.Object{}, permanentError(op, key, objstore.ErrMismatch)
	}
	in := &s3.PutObjectInput{
		Bucket: s.bucket(), Key: s.fullKey(key), Body: requestBody{body.Section(0, body.Size)}, ContentLength: aws.Int64(body.Size),
		ChecksumAlgorithm: types.ChecksumAlgorithmSha256, ChecksumSHA256: encodeChecksum(body.SHA256),
		Metadata:             s.objectMetadata(body, opts),
		ServerSideEncryption: types.ServerSideEncryption(s.opts.Encryption), SSEKMSKeyId: s.kmsKey(),
	}
	var err error
	if in.StorageClass, in.ObjectLockMode, in.ObjectLockRetainUntilDate, err = s.sealOptions(ctx, key, opts); err != nil {
		return objstore.Object{}, err
	}
	condition(in)
	rctx, cancel := s.requestContext(ctx, body.Size)
	defer cancel()
	out, err := s.client.PutObject(rctx, in, payloadHash(body.SHA256))
	if err != nil {
		return objstore.Object{}, s.classifyError(ctx, op, key, err)
	}
	if got := aws.ToString(out.ChecksumSHA256); got != "" && got != *encodeChecksum(body.SHA256) {
		return objstore.Object{}, permanentError(op, key, fmt.Errorf("%w: the store computed %s", objstore.ErrMismatch, got))
	}
	return s.createdObject(key, body, opts, out.ETag), nil
}

// createdObject returns the attributes of an object that was just put.
func (s *Store) createdObject(key string, body objstore.Body, opts objstore.PutOptions, etag *string) objstore.Object {
	o := s.newObject(key, body.Size, etag, nil, opts.Metadata)
	o.SHA256 = body.SHA256[:]
	return o
}

// objectMetadata returns the caller's metadata plus the SHA-256.
func (s *Store) objectMetadata(body objstore.Body, opts objstore.PutOptions) map[string]string {
	m := map[string]string{sha256Meta: hex.EncodeToString(body.SHA256[:])}
	maps.Copy(m, opts.Metadata)
	return m
}

// sealOptions returns an object's storage class, lock mode and retain-until date. Zero values
// select the bucket's defaults.
func (s *Store) sealOptions(ctx context.Context, key string, opts objstore.PutOptions,
) (class types.StorageClass, mode types.ObjectLockMode, until *time.Time, err error) {
	if !opts.Sealed {
		return "", "", nil, nil
	}
	if mode = s.opts.lockMode(); mode != "" {
		until = new(time.Time)
		*until, err = s.lockedUntil(ctx, key)
	}
	return types.StorageClass(s.opts.StorageClass), mode, until, err
}

func (s *Store) kmsKey() *string {
	if s.opts.KMSKeyID == "" {
		return nil
	}
	return aws.String(s.opts.KMSKeyID)
}

// requestBody is a body for the SDK. It deliberately hides WriteTo. With WriteTo, the SDK would
// hold its lock on the body for the whole call, and would block on that lock if the server responds
// early and stops reading.
type requestBody struct{ io.ReadSeeker }

// hashRange writes n bytes of body at off to w through a small buffer. The bytes are read again for
// sending, and if they have changed, the server rejects the checksum.
func hashRange(w io.Writer, body objstore.Body, off, n int64) error {
	for p, err := range body.Chunks(make([]byte, min(n, objstore.LimiterBytes)), off, n) {
		if err == nil {
			_, err = w.Write(p)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// encodeChecksum formats a checksum for an S3 header.
func encodeChecksum(sum [sha256.Size]byte) *string {
	return aws.String(base64.StdEncoding.EncodeToString(sum[:]))
}

// payloadHash gives the signer the body's SHA-256 so that it does not recompute it.
func payloadHash(sum [sha256.Size]byte) func(*s3.Options) {
	set := middleware.InitializeMiddlewareFunc("KnownPayloadHash", func(ctx context.Context,
		in middleware.InitializeInput, next middleware.InitializeHandler,
	) (middleware.InitializeOutput, middleware.Metadata, error) {
		return next.HandleInitialize(v4.SetPayloadHash(ctx, hex.EncodeToString(sum[:])), in)
	})
	return func(o *s3.Options) {
		o.APIOptions = append(o.APIOptions, func(stack *middleware.Stack) error {
			return stack.Initialize.Add(set, middleware.After)
		})
	}
}
