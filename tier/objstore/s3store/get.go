package s3store

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// sha256Meta is the metadata name for an object's hex-encoded SHA-256.
const sha256Meta = objstore.ReservedMetadata + "sha256"

// Get implements objstore.Store.
func (s *Store) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	if err := objstore.CheckKey(key); err != nil {
		return nil, permanentError("get", key, err)
	}
	if _, err := objstore.Span(1<<62, off, n); err != nil {
		return nil, permanentError("get", key, err)
	}
	in := &s3.GetObjectInput{Bucket: s.bucket(), Key: s.fullKey(key)}
	switch {
	case n != objstore.Rest:
		in.Range = aws.String(fmt.Sprintf("bytes=%d-%d", off, off+n-1))
	case off > 0:
		in.Range = aws.String(fmt.Sprintf("bytes=%d-", off))
	}
	out, err := retry(ctx, s, "get", func() (*s3.GetObjectOutput, error) { return s.getObject(ctx, key, in) })
	if err != nil {
		status := statusOf(err)
		err = s.classifyError(ctx, "get", key, err)
		if status == http.StatusForbidden {
			return nil, s.explainDenial(ctx, key, err)
		}
		if errors.Is(err, objstore.ErrRange) && n == objstore.Rest {
			return s.getEmptyTail(ctx, key, off)
		}
		return nil, err
	}
	o, length, err := s.checkResponse(key, off, n, out)
	if err != nil {
		return nil, errors.Join(permanentError("get", key, err), out.Body.Close())
	}
	return objstore.NewReader(o, length, out.Body), nil
}

// getObject makes one request. The body of the response has its own deadline, and closing the body
// ends the request.
func (s *Store) getObject(ctx context.Context, key string, in *s3.GetObjectInput) (*s3.GetObjectOutput, error) {
	rctx, cancel := context.WithCancelCause(ctx)
	late := func() { cancel(context.DeadlineExceeded) }
	timer := time.AfterFunc(s.timeoutFor(0), late)
	end := func() {
		timer.Stop()
		cancel(context.Canceled)
	}
	out, err := s.client.GetObject(rctx, in)
	if err != nil {
		end()
		if context.Cause(rctx) == context.DeadlineExceeded {
			err = objstore.ContextError("get", key, context.DeadlineExceeded)
		}
		return nil, err
	}
	timer.Reset(s.timeoutFor(aws.ToInt64(out.ContentLength)))
	out.Body = &body{ctx: rctx, caller: ctx, key: key, body: out.Body, end: end}
	return out, nil
}

// checkResponse verifies that a response covers exactly the requested range, and returns its
// length. It rejects a server that ignores Range or returns less.
func (s *Store) checkResponse(key string, off, n int64, out *s3.GetObjectOutput) (objstore.Object, int64, error) {
	length := aws.ToInt64(out.ContentLength)
	size := length
	if off > 0 || n != objstore.Rest {
		first, last, total, ok := parseContentRange(aws.ToString(out.ContentRange))
		if !ok {
			return objstore.Object{}, 0, fmt.Errorf("%w: the Range header was ignored", objstore.ErrNoStore)
		}
		want, err := objstore.Span(total, off, n)
		if err != nil {
			return objstore.Object{}, 0, err
		}
		if first != off || last-first+1 != want || length != want {
			return objstore.Object{}, 0, fmt.Errorf("%w: requested %d bytes at %d, got bytes %d to %d with length %d",
				objstore.ErrNoStore, want, off, first, last, length)
		}
		size = total
	}
	return s.newObject(key, size, out.ETag, out.LastModified, out.Metadata), length, nil
}

// getEmptyTail serves the empty range at the end of an object, which S3 cannot express.
func (s *Store) getEmptyTail(ctx context.Context, key string, off int64) (*objstore.Reader, error) {
	o, err := s.Head(ctx, key)
	if err != nil {
		return nil, err
	}
	if o.Size != off {
		return nil, permanentError("get", key, objstore.ErrRange)
	}
	return objstore.NewReader(o, 0, io.NopCloser(strings.NewReader(""))), nil
}

// parseContentRange parses a value such as "bytes 5-9/100" (RFC 9110 §14.4).
func parseContentRange(v string) (first, last, total int64, ok bool) {
	v, found := strings.CutPrefix(v, "bytes ")
	span, all, found2 := strings.Cut(v, "/")
	from, to, found3 := strings.Cut(span, "-")
	first, err1 := strconv.ParseInt(from, 10, 64)
	last, err2 := strconv.ParseInt(to, 10, 64)
	total, err3 := strconv.ParseInt(all, 10, 64)
	ok = found && found2 && found3 && errors.Join(err1, err2, err3) == nil &&
		0 <= first && first <= last && last < total
	return first, last, total, ok
}

// body is a response body with a deadline.
type body struct {
	ctx    context.Context // request context, which records the cancellation cause
	caller context.Context
	key    string
	body   io.ReadCloser
	end    func()
}

func (b *body) Read(p []byte) (int, error) {
	n, err := b.body.Read(p)
	if err == nil || errors.Is(err, io.EOF) {
		return n, err
	}
	switch {
	case b.caller.Err() != nil:
		err = objstore.ContextError("get", b.key, b.caller.Err())
	case b.ctx.Err() != nil:
		err = objstore.ContextError("get", b.key, context.Cause(b.ctx))
	default:
		err = &objstore.Error{Op: "get", Key: b.key, Temporary: true, Err: err}
	}
	return n, err
}

func (b *body) Close() error {
	b.end()
	return b.body.Close()
}

// Head implements objstore.Store.
func (s *Store) Head(ctx context.Context, key string) (objstore.Object, error) {
	if err := objstore.CheckKey(key); err != nil {
		return objstore.Object{}, permanentError("head", key, err)
	}
	out, err := s.headObject(ctx, key, "")
	if mayBeMissing(err) {
		return s.confirmNotFound(ctx, key)
	}
	if err != nil {
		return objstore.Object{}, s.classifyError(ctx, "head", key, err)
	}
	return s.newObject(key, aws.ToInt64(out.ContentLength), out.ETag, out.LastModified, out.Metadata), nil
}

func (s *Store) headObject(ctx context.Context, key, version string) (*s3.HeadObjectOutput, error) {
	in := &s3.HeadObjectInput{Bucket: s.bucket(), Key: s.fullKey(key)}
	if version != "" {
		in.VersionId = aws.String(version)
	}
	return send(ctx, s, "head", 0, func(ctx context.Context) (*s3.HeadObjectOutput, error) {
		return s.client.HeadObject(ctx, in)
	})
}

// mayBeMissing reports whether a failed HEAD needs confirmNotFound.
func mayBeMissing(err error) bool {
	return statusOf(err) == http.StatusNotFound || statusOf(err) == http.StatusForbidden
}

// confirmNotFound disambiguates a failed HEAD, which has no body and so no error code. The object
// or the bucket may be missing, or the endpoint may not be S3. A GET returns the code.
func (s *Store) confirmNotFound(ctx context.Context, key string) (objstore.Object, error) {
	r, err := s.Get(ctx, key, 0, objstore.Rest)
	if err != nil {
		if e, ok := errors.AsType[*objstore.Error](err); ok {
			e.Op = "head"
		}
		return objstore.Object{}, err
	}
	return r.Object, r.Close() // created concurrently
}

// newObject builds an objstore.Object from response fields.
func (s *Store) newObject(key string, size int64, etag *string, at *time.Time, meta map[string]string) objstore.Object {
	o := objstore.Object{Key: key, Size: size, ETag: strings.Trim(aws.ToString(etag), `"`), Modified: aws.ToTime(at)}
	for name, value := range meta {
		name = strings.ToLower(name)
		if name == sha256Meta {
			if sum, err := hex.DecodeString(value); err == nil && len(sum) == 32 {
				o.SHA256 = sum
			}
			continue
		}
		if o.Metadata == nil {
			o.Metadata = objstore.Metadata{}
		}
		o.Metadata[name] = value
	}
	return o
}
