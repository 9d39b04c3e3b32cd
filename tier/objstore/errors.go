package objstore

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Causes of the errors that a Store returns. Match them with errors.Is. They are permanent unless
// the [Error] is marked Temporary, as ErrMismatch is for corruption in transit.
var (
	// ErrNotFound means that the object does not exist.
	ErrNotFound = errors.New("no such object")
	// ErrNoBucket means that the bucket or directory does not exist. It implies nothing about
	// objects.
	ErrNoBucket = errors.New("no such bucket")
	// ErrRegion means that the bucket is not in the configured region.
	ErrRegion = errors.New("the bucket is in another region")
	// ErrNoStore means that the endpoint is not an object store.
	ErrNoStore = errors.New("the endpoint does not respond like an object store")
	// ErrExists means that an object with the key already exists.
	ErrExists = errors.New("the object already exists")
	// ErrChanged means that the current object is not the one that was to be replaced.
	ErrChanged = errors.New("the object has changed")
	// ErrAccessDenied means that the credentials are unknown or lack permission.
	ErrAccessDenied = errors.New("the store denied access")
	// ErrLocked means that Object Lock retention forbids deleting or overwriting the object.
	ErrLocked = errors.New("the object is locked")
	// ErrMismatch means that the content does not match its SHA-256.
	ErrMismatch = errors.New("the bytes do not match their SHA-256")
	// ErrRange means that the range is not within the object.
	ErrRange = errors.New("the range is outside the object")
	// ErrTooLarge means that the object exceeds the given limit.
	ErrTooLarge = errors.New("the object is too large")
	// ErrUnsupported means that the store lacks a required feature, such as conditional puts.
	ErrUnsupported = errors.New("the store does not support the operation")
	// ErrArchived means that the object must be restored from its storage class before it can be
	// read.
	ErrArchived = errors.New("the object is in a storage class that must be restored before it is read")
	// ErrInvalid means that a key, prefix, metadata or setting is invalid. No request was sent.
	ErrInvalid = errors.New("outside the store's bounds")
)

// Error is the error type returned by all Store methods.
type Error struct {
	Op  string // operation, such as "put", "get", "head", "list" or "delete"
	Key string // the key or prefix
	// Temporary means that the call may succeed later: the store was overloaded, timed out or sent
	// a truncated response. The call may or may not have taken effect.
	Temporary  bool
	RetryAfter time.Duration // delay requested by the store, or 0
	Err        error
}

func (e *Error) Error() string {
	return fmt.Sprintf("object store: %s %q: %v", e.Op, e.Key, e.Err)
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// Temporary reports whether a retry may succeed, and returns the delay that the store requested, or 0.
func Temporary(err error) (after time.Duration, ok bool) {
	var e *Error
	if !errors.As(err, &e) || !e.Temporary {
		return 0, false
	}
	return e.RetryAfter, true
}

// permanentError wraps a failure that a retry will not fix.
func permanentError(op, key string, err error) error {
	return &Error{Op: op, Key: key, Err: err}
}

// ContextError wraps a context error for a Store implementation. An exceeded deadline is temporary,
// and cancellation is not.
func ContextError(op, key string, err error) error {
	return &Error{Op: op, Key: key, Temporary: errors.Is(err, context.DeadlineExceeded), Err: err}
}
