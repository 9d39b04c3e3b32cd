package s3store

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"strings"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// errNotRepeated ends the retries of a request without counting it as a success.
var errNotRepeated = errors.New("the request is not repeated")

// retry calls attempt, which makes one request for the operation op, and repeats it as far as
// Options.Retry allows. It returns the result of the last attempt, with an unclassified error.
func retry[T any](ctx context.Context, s *Store, op string, attempt func() (T, error)) (out T, err error) {
	_ = s.opts.Retry.Do(ctx, func(ctx context.Context) error { // its result only classifies err
		out, err = attempt()
		failure := s.classifyError(ctx, op, "", err)
		if _, isTemporary := objstore.Temporary(failure); !isTemporary {
			return nil // The server has responded, which earns the budget a retry even for "not found".
		}
		if !isWorthRepeating(failure) {
			return errNotRepeated
		}
		return failure
	})
	return out, err
}

// send is like retry, and gives each attempt the deadline for a body of n bytes.
func send[T any](ctx context.Context, s *Store, op string, n int64, attempt func(context.Context) (T, error)) (T, error) {
	return retry(ctx, s, op, func() (T, error) {
		ctx, cancel := s.requestContext(ctx, n)
		defer cancel()
		return attempt(ctx)
	})
}

// isWorthRepeating reports whether a temporary failure came from a server that is up. Repeating a
// request to a silent or unreachable server would only delay the report of an outage.
func isWorthRepeating(err error) bool {
	network, ok := errors.AsType[*net.OpError](err)
	isUnreachable := ok && network.Op == "dial"
	return !isUnreachable && !errors.Is(err, context.DeadlineExceeded)
}

// A write is the request that makes an object visible: a put, or the completion of an upload.
type write struct {
	op, key   string
	body      objstore.Body
	opts      objstore.PutOptions
	condition condition
}

// sendWrite is like send for a write. attempt returns the ETag of the new object.
//
// An attempt that fails may still have taken effect. The next attempt then fails its condition, or
// no longer finds its upload. The stored object shows whether that is the cause, or another writer.
func (s *Store) sendWrite(ctx context.Context, w write, attempt func(context.Context) (*string, error)) (objstore.Object, error) {
	var last, earlier error
	etag, err := send(ctx, s, w.op, w.body.Size, func(ctx context.Context) (etag *string, _ error) {
		earlier = last
		etag, last = attempt(ctx)
		return etag, last
	})
	if err == nil {
		return s.createdObject(w.key, w.body, w.opts, etag), nil
	}
	err = s.classifyError(ctx, w.op, w.key, err)
	isRejected := errors.Is(err, errPrecondition)
	mayHaveSucceeded := earlier != nil && (isRejected || errors.Is(err, objstore.ErrNotFound))
	if !mayHaveSucceeded {
		return objstore.Object{}, err
	}
	stored, isOwn, unread := s.findWritten(ctx, w)
	switch {
	case isOwn:
		return stored, nil
	case unread == nil && isRejected:
		// Another writer's object has the name.
		return objstore.Object{}, err
	}
	// The outcome is unknown, or the upload must start again. The earlier error is temporary, which
	// tells the caller both.
	return objstore.Object{}, s.classifyError(ctx, w.op, w.key, earlier)
}

// findWritten returns the object under the key of w, and reports whether w could have created it.
func (s *Store) findWritten(ctx context.Context, w write) (_ objstore.Object, isOwn bool, _ error) {
	r, err := s.Get(ctx, w.key, 0, objstore.Rest)
	if err != nil {
		return objstore.Object{}, false, err
	}
	defer r.Close()
	isUnreplaced := w.condition.ifMatch != nil && strings.Trim(*w.condition.ifMatch, `"`) == r.Object.ETag
	hasAttributes := r.Object.Size == w.body.Size && bytes.Equal(r.Object.SHA256, w.body.SHA256[:]) &&
		maps.Equal(r.Object.Metadata, w.opts.Metadata)
	if isUnreplaced || !hasAttributes {
		return r.Object, false, nil
	}
	// A corrupt copy from an earlier call has the same attributes, and the caller must learn of it.
	content := w.body.Check()
	if _, err := io.Copy(content, r); err != nil {
		return r.Object, false, err
	}
	return r.Object, content.Passed(), nil
}
