package s3store

import (
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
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
	isLarge, inParts := body.Size > s.opts.PartBytes, false
	if isLarge && opts.Instead == "" {
		// The condition is enforced at the end. Checking first avoids uploading an object that exists.
		if _, err := s.Head(ctx, key); err == nil {
			return objstore.Object{}, permanentError("put", key, objstore.ErrExists)
		} else if !errors.Is(err, objstore.ErrNotFound) {
			return objstore.Object{}, err
		}
	}
	if isLarge {
		var err error
		if inParts, err = s.canUseParts(ctx, key, body.Size); err != nil {
			return objstore.Object{}, err
		}
	}
	put := func(c condition) (objstore.Object, error) {
		if inParts {
			return s.putParts(ctx, key, body, opts, c)
		}
		return s.putOne(ctx, "put", key, body, opts, c)
	}
	if opts.Instead != "" {
		return s.putIfMatch(ctx, key, opts.Instead, put)
	}
	o, err := put(condition{ifNoneMatch: aws.String("*")})
	return o, replaceCause(err, errPrecondition, objstore.ErrExists)
}

// A condition holds the conditional headers of a put.
type condition struct{ ifNoneMatch, ifMatch *string }

// The values of Store.ifMatchForm, which is 0 at first.
const (
	quotedETag = iota + 1
	bareETag
)

// putIfMatch calls put on the condition that the object has an ETag. HTTP requires quotes around it,
// but Ceph then never finds a match. Other servers may ignore an ETag without quotes, so that form is
// used only after the server has rejected the object's current ETag in quotes.
func (s *Store) putIfMatch(ctx context.Context, key, etag string, put func(condition) (objstore.Object, error)) (objstore.Object, error) {
	known := s.ifMatchForm.Load()
	form, value := int32(quotedETag), `"`+etag+`"`
	if known == bareETag {
		form, value = bareETag, etag
	}
	o, err := put(condition{ifMatch: &value})
	if known == 0 && errors.Is(err, errPrecondition) {
		if current, failure := s.Head(ctx, key); failure != nil {
			err = failure
		} else if current.ETag == etag {
			form = bareETag
			o, err = put(condition{ifMatch: &etag})
		}
	}
	if err == nil {
		s.ifMatchForm.CompareAndSwap(0, form)
	}
	// AWS returns 404 if the object is missing.
	return o, replaceCause(replaceCause(err, objstore.ErrNotFound, objstore.ErrChanged), errPrecondition, objstore.ErrChanged)
}

// Replace implements objstore.Store.
func (s *Store) Replace(ctx context.Context, key string, body objstore.Body, ifMatch string, opts objstore.PutOptions,
) (objstore.Object, error) {
	if err := objstore.CheckReplace(key, body, opts); err != nil {
		return objstore.Object{}, permanentError("replace", key, err)
	}
	put := func(c condition) (objstore.Object, error) { return s.putOne(ctx, "replace", key, body, opts, c) }
	if ifMatch == "" {
		return put(condition{})
	}
	return s.putIfMatch(ctx, key, ifMatch, put)
}

// putOne creates an object in one request.
func (s *Store) putOne(ctx context.Context, op, key string, body objstore.Body, opts objstore.PutOptions, c condition,
) (objstore.Object, error) {
	// A larger body would keep small puts waiting for too long. The owner record is written by one request
	// at a time, and its lease would expire behind slow uploads.
	if body.Size <= s.opts.PartBytes && key != objstore.OwnerName {
		if err := s.slots.Acquire(ctx, 1); err != nil {
			return objstore.Object{}, s.classifyError(ctx, op, key, err)
		}
		defer s.slots.Release(1)
	}
	sums, err := hashRange(io.Discard, body, 0, body.Size)
	if err == nil && sums.sha256 != body.SHA256 {
		err = objstore.ErrMismatch
	}
	if err != nil {
		return objstore.Object{}, permanentError(op, key, err)
	}
	in := &s3.PutObjectInput{
		Bucket: s.bucket(), Key: s.fullKey(key), ContentLength: aws.Int64(body.Size),
		ContentMD5: &sums.md5, IfNoneMatch: c.ifNoneMatch, IfMatch: c.ifMatch, Metadata: s.objectMetadata(body, opts),
		ServerSideEncryption: types.ServerSideEncryption(s.opts.Encryption), SSEKMSKeyId: s.kmsKey(),
	}
	if in.StorageClass, in.ObjectLockMode, in.ObjectLockRetainUntilDate, err = s.sealOptions(ctx, key, opts); err != nil {
		return objstore.Object{}, err
	}
	return s.sendWrite(ctx, write{op, key, body, opts, c}, func(ctx context.Context) (*string, error) {
		in.Body = requestBody{body.Section(0, body.Size)}
		out, err := s.client.PutObject(ctx, in, payloadHash(body.SHA256))
		if err != nil {
			return nil, err
		}
		return out.ETag, nil
	})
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

// checksums are those of a request's body. The SHA-256 is part of the signature. Content-MD5 is the
// only checksum that every server accepts, and Object Lock requires one.
type checksums struct {
	sha256 [sha256.Size]byte
	md5    string
}

// hashRange hashes n bytes of body at off, and writes them to w, through a small buffer. The bytes
// are read again for sending, and if they have changed, the server rejects the checksums.
func hashRange(w io.Writer, body objstore.Body, off, n int64) (checksums, error) {
	strong, weak := sha256.New(), md5.New()
	w = io.MultiWriter(w, strong, weak)
	for p, err := range body.Chunks(make([]byte, min(n, objstore.LimiterBytes)), off, n) {
		if err != nil {
			return checksums{}, err
		}
		if _, err := w.Write(p); err != nil {
			return checksums{}, err
		}
	}
	return checksums{[sha256.Size]byte(strong.Sum(nil)), base64.StdEncoding.EncodeToString(weak.Sum(nil))}, nil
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
