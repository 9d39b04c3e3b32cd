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
		return objstore.Object{}, invalid("put", key, err)
	}
	var o objstore.Object
	var err error
	switch {
	case opts.Instead != "" && body.Size > s.opts.PartBytes:
		o, err = s.putParts(ctx, key, body, opts)
		return o, changed(err)
	case opts.Instead != "":
		o, err = s.putOne(ctx, "put", key, body, opts, matching(opts.Instead))
		return o, changed(err)
	case body.Size > s.opts.PartBytes:
		// The condition holds when the upload is completed; asking first spares sending what is there already.
		if _, err := s.Head(ctx, key); err == nil {
			return objstore.Object{}, invalid("put", key, objstore.ErrExists)
		} else if !errors.Is(err, objstore.ErrNotFound) {
			return objstore.Object{}, err
		}
		o, err = s.putParts(ctx, key, body, opts)
	default:
		o, err = s.putOne(ctx, "put", key, body, opts, func(in *s3.PutObjectInput) { in.IfNoneMatch = aws.String("*") })
	}
	return o, because(err, errPrecondition, objstore.ErrExists)
}

// matching is the condition that an object with this ETag stands there.
func matching(etag string) func(*s3.PutObjectInput) {
	return func(in *s3.PutObjectInput) { in.IfMatch = aws.String(`"` + etag + `"`) }
}

// changed is the error of a put whose ETag did not match. AWS answers 404 where there is nothing to match.
func changed(err error) error {
	return because(because(err, objstore.ErrNotFound, objstore.ErrChanged), errPrecondition, objstore.ErrChanged)
}

// Replace implements objstore.Store.
func (s *Store) Replace(ctx context.Context, key string, body objstore.Body, ifMatch string, opts objstore.PutOptions,
) (objstore.Object, error) {
	if err := objstore.CheckReplace(key, body, opts); err != nil {
		return objstore.Object{}, invalid("replace", key, err)
	}
	if ifMatch == "" {
		return s.putOne(ctx, "replace", key, body, opts, func(*s3.PutObjectInput) {})
	}
	o, err := s.putOne(ctx, "replace", key, body, opts, matching(ifMatch))
	return o, changed(err)
}

// putOne makes an object in one request.
func (s *Store) putOne(ctx context.Context, op, key string, body objstore.Body, opts objstore.PutOptions,
	condition func(*s3.PutObjectInput)) (objstore.Object, error) {
	if err := s.slots.Acquire(ctx, 1); err != nil {
		return objstore.Object{}, s.classify(ctx, op, key, err)
	}
	defer s.slots.Release(1)
	h := sha256.New()
	if err := hash(h, body, 0, body.Size); err != nil {
		return objstore.Object{}, invalid(op, key, err)
	}
	if [sha256.Size]byte(h.Sum(nil)) != body.SHA256 {
		return objstore.Object{}, invalid(op, key, objstore.ErrMismatch)
	}
	in := &s3.PutObjectInput{
		Bucket: s.bucket(), Key: s.key(key), Body: sent{body.Section(0, body.Size)}, ContentLength: aws.Int64(body.Size),
		ChecksumAlgorithm: types.ChecksumAlgorithmSha256, ChecksumSHA256: encoded(body.SHA256),
		Metadata:             s.metadata(body, opts),
		ServerSideEncryption: types.ServerSideEncryption(s.opts.Encryption), SSEKMSKeyId: s.kmsKey(),
	}
	var err error
	if in.StorageClass, in.ObjectLockMode, in.ObjectLockRetainUntilDate, err = s.sealing(ctx, key, opts); err != nil {
		return objstore.Object{}, err
	}
	condition(in)
	rctx, cancel := s.request(ctx, body.Size)
	defer cancel()
	out, err := s.client.PutObject(rctx, in, payloadHash(body.SHA256))
	if err != nil {
		return objstore.Object{}, s.classify(ctx, op, key, err)
	}
	if got := aws.ToString(out.ChecksumSHA256); got != "" && got != *encoded(body.SHA256) {
		return objstore.Object{}, invalid(op, key, fmt.Errorf("%w: the store computed %s", objstore.ErrMismatch, got))
	}
	return s.made(key, body, opts, out.ETag), nil
}

// made describes an object that was just put.
func (s *Store) made(key string, body objstore.Body, opts objstore.PutOptions, etag *string) objstore.Object {
	o := s.object(key, body.Size, etag, nil, opts.Metadata)
	o.SHA256 = body.SHA256[:]
	return o
}

// metadata is what goes with an object: the caller's, and the SHA-256.
func (s *Store) metadata(body objstore.Body, opts objstore.PutOptions) map[string]string {
	m := map[string]string{sha256Meta: hex.EncodeToString(body.SHA256[:])}
	maps.Copy(m, opts.Metadata)
	return m
}

// sealing is the storage class of an object, and the lock that keeps it until a date. They are zero for the bucket's defaults.
func (s *Store) sealing(ctx context.Context, key string, opts objstore.PutOptions,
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

// sent is a body for the SDK. It has no WriteTo on purpose: the SDK would hold its lock on the body for as long as that
// takes, and wait for it behind a server that has answered and reads no more.
type sent struct{ io.ReadSeeker }

// hash writes n bytes of a body, from off on, to w, through a small buffer: what is sent is read again then, and not held. What
// has changed meanwhile the server refuses, by the checksum.
func hash(w io.Writer, body objstore.Body, off, n int64) error {
	for p, err := range body.Pieces(make([]byte, min(n, objstore.LimiterBytes)), off, n) {
		if err == nil {
			_, err = w.Write(p)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// encoded is a checksum as S3 has it in headers.
func encoded(sum [sha256.Size]byte) *string {
	return aws.String(base64.StdEncoding.EncodeToString(sum[:]))
}

// payloadHash tells the signer the SHA-256 of the body, which it would otherwise compute again.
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
