package objstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"
)

// ErrUnavailable matches every *UnavailableError with errors.Is.
var ErrUnavailable = errors.New("the object store is unavailable")

// UnavailableError means that a read of an object timed out or cannot currently be served. The same
// read may succeed later. It never implies that the object is corrupt or missing.
type UnavailableError struct {
	Object  string
	Timeout bool // the deadline passed; otherwise the store failed or its breaker is open
	// RetryAfter is the suggested delay before retrying, if known.
	RetryAfter time.Duration
	Err        error // last store error
}

func (e *UnavailableError) Error() string {
	what := "is not available"
	if e.Timeout {
		what = "was not read in time"
	}
	return fmt.Sprintf("object %s %s: %v", e.Object, what, e.Err)
}

// Unwrap returns the store's error.
func (e *UnavailableError) Unwrap() error { return e.Err }

// Refused reports whether the store denied these credentials access to the object.
func (e *UnavailableError) Refused() bool { return errors.Is(e.Err, ErrAccessDenied) }

// Is makes every UnavailableError match ErrUnavailable.
func (e *UnavailableError) Is(target error) bool { return target == ErrUnavailable }

// errTruncatedResponse replaces an EOF error from the store, which callers would mistake for a
// truncated file.
var errTruncatedResponse = errors.New("the response was truncated")

// Unavailable wraps a read error that implies nothing about the object.
func Unavailable(object string, err error) *UnavailableError {
	after, _ := Temporary(err)
	u := &UnavailableError{Object: object, Timeout: errors.Is(err, context.DeadlineExceeded), RetryAfter: after, Err: err}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		u.Err = &Error{Op: "get", Key: object, Temporary: true, Err: errTruncatedResponse}
	}
	return u
}
