package objstore

import (
	"context"
	"errors"
	"net"
)

// Advice returns a remedy for a store error, formatted to be appended to the error text, such as ";
// check the credentials". It returns "" if it has no advice for the error. Settings are referred to
// by their configuration names.
func Advice(err error) string {
	var dial *net.OpError
	switch {
	case err == nil:
		return ""
	case errors.Is(err, ErrNoBucket):
		return "; create the bucket or directory, or correct tier.s3.bucket or tier.dir"
	case errors.Is(err, ErrRegion):
		return "; correct tier.s3.region"
	case errors.Is(err, ErrAccessDenied):
		return "; check the credentials and their read, put, list and delete permissions"
	case errors.Is(err, ErrUnsupported):
		return "; use a store that supports conditional puts (If-None-Match)"
	case errors.Is(err, ErrArchived):
		return "; restore the object, and exclude the prefix from the bucket's lifecycle transition rules"
	case errors.Is(err, ErrNoStore):
		return "; correct tier.s3.endpoint, or tier.s3.path_style"
	case errors.Is(err, ErrInvalid):
		return "; correct the settings under tier"
	case errors.As(err, new(*net.DNSError)):
		return "; correct tier.s3.endpoint, or set tier.s3.path_style if the store does not support bucket host names"
	case errors.As(err, &dial) && dial.Op == "dial":
		return "; check that the store is running and that tier.s3.endpoint is correct"
	case errors.Is(err, context.DeadlineExceeded):
		return "; the store did not respond in time"
	}
	return ""
}

// Describe formats a store error as one line for an operator, with the cause and the remedy. The
// text is stable across attempts.
func Describe(err error) string {
	text := err.Error()
	if storeErr, ok := errors.AsType[*Error](err); ok {
		text = storeErr.Err.Error() // omit the key, which varies between attempts
	}
	return text + Advice(err)
}
