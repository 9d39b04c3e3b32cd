package s3store

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsretry "github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// writeInterval is the wait after a write that got status 429. Cloudflare R2 allows one write per
// second to a name, and need not send Retry-After.
const writeInterval = time.Second

// classifyError converts an SDK error to an *objstore.Error. ctx is the caller's context, without
// the request's deadline.
func (s *Store) classifyError(ctx context.Context, op, key string, err error) error {
	if err == nil || errors.As(err, new(*objstore.Error)) {
		return err
	}
	// The caller's cancellation is no fault of the store, whichever error it has caused.
	if cerr := ctx.Err(); cerr != nil {
		return objstore.ContextError(op, key, cerr)
	}

	e := s.interpretFailure(op, key, err)
	if s.opts.Hint != "" {
		e.Err = fmt.Errorf("%w; %s", e.Err, s.opts.Hint)
	}
	return e
}

// interpretFailure finds the cause of an SDK error, and whether that is temporary.
func (s *Store) interpretFailure(op, key string, err error) *objstore.Error {
	e := &objstore.Error{Op: op, Key: key, Err: err}
	// This comes before the response is examined, because a response in such an error is that of
	// the credentials provider, and says nothing about the object.
	if credErr, ok := errors.AsType[*credentialsError](err); ok {
		e.Err = fmt.Errorf("%w: %w", objstore.ErrAccessDenied, credErr.err)
		return e
	}

	resp, status := responseOf(err)
	if status == 0 || status < 300 {
		// There was no response, or a successful one could not be read to its end. A timeout, a
		// failure to send and an unreadable response are temporary. Any other error, such as a
		// request that could not be built, is permanent.
		var unsent *smithyhttp.RequestSendError
		switch {
		case errors.Is(err, context.DeadlineExceeded):
			e.Temporary, e.Err = true, context.DeadlineExceeded
		case errors.As(err, &unsent):
			e.Temporary, e.Err = true, unsent.Err
			if request, ok := errors.AsType[*url.Error](unsent.Err); ok {
				e.Err = request.Err // the URL only repeats the operation and key
			}
		default:
			e.Temporary = errors.As(err, new(*smithy.DeserializationError))
		}
		return e
	}

	// The store has responded with an error. A Retry-After date is on the store's clock.
	date, _ := http.ParseTime(resp.Response.Header.Get("Date"))
	e.RetryAfter = backoff.RetryAfter(resp.Response.Header, s.storeTime(date))
	isWrite := op == "put" || op == "replace" || op == "delete"
	if isWrite && status == http.StatusTooManyRequests {
		// A store may limit the rate of writes to one name without sending Retry-After.
		e.RetryAfter = max(e.RetryAfter, writeInterval)
	}

	var api smithy.APIError
	code := ""
	if errors.As(err, &api) {
		code = api.ErrorCode()
	}
	cause, temporary := interpretStatus(status, code)
	e.Temporary = temporary
	switch {
	case status >= 300 && status < 400:
		// S3 redirects a request that was sent to the wrong region (see noRedirects).
		e.Err = fmt.Errorf("%w (%q, but %q is configured): %w", objstore.ErrRegion, resp.Response.Header.Get("X-Amz-Bucket-Region"),
			s.opts.Region, summarizeResponse(status, api))
	case cause != nil:
		e.Err = fmt.Errorf("%w: %w", cause, summarizeResponse(status, api))
	default:
		e.Err = summarizeResponse(status, api)
	}

	// S3 gives each response an ID, so one without may be the proxy's own.
	if resp.Response.Header.Get("X-Amz-Request-Id") == "" {
		e.Err = dial.WithProxy(e.Err, s.transport, resp.Response.Request)
	}
	return e
}

// responseOf returns the HTTP response in an SDK error and its status, which is 0 if there was
// none.
func responseOf(err error) (*smithyhttp.ResponseError, int) {
	var resp *smithyhttp.ResponseError
	if !errors.As(err, &resp) || resp.Response == nil || resp.Response.Response == nil {
		return nil, 0
	}
	return resp, resp.HTTPStatusCode()
}

// statusOf returns the HTTP status in an SDK error, or 0 if there was no response.
func statusOf(err error) int {
	_, status := responseOf(err)
	return status
}

// summarizeResponse returns a one-line error for an error response, without the SDK's wrapping.
func summarizeResponse(status int, api smithy.APIError) error {
	if api == nil {
		return fmt.Errorf("HTTP status %d", status)
	}
	return fmt.Errorf("HTTP status %d, %s: %s", status, api.ErrorCode(), api.ErrorMessage())
}

// interpretStatus maps a response to an objstore error and reports whether the failure is
// temporary. cause is nil if no objstore error applies. The codes are from "Error responses" in the
// S3 API reference.
func interpretStatus(status int, code string) (cause error, temporary bool) {
	// Only some of these codes come with status 429 or 503. KMS's, which S3 passes on, has 400.
	if _, isThrottled := awsretry.DefaultThrottleErrorCodes[code]; isThrottled {
		return nil, true
	}

	switch code {
	case "NoSuchKey", "NoSuchUpload", "NoSuchVersion":
		return objstore.ErrNotFound, false
	case "NoSuchBucket":
		return objstore.ErrNoBucket, false
	case "InvalidRange":
		return objstore.ErrRange, false
	case "BadDigest", "InvalidDigest", "XAmzContentSHA256Mismatch", "XAmzContentChecksumMismatch":
		return objstore.ErrMismatch, true // the content matched locally, so it was corrupted in transit
	case "AuthorizationHeaderMalformed", "IncorrectEndpoint": // the credential scope includes the region
		return objstore.ErrRegion, false
	case "ExpiredToken", "InvalidToken", "TokenRefreshRequired", "XAdminUserNotFound":
		// the last is specific to versitygw
		return objstore.ErrAccessDenied, false
	case "ConditionalRequestConflict", "OperationAborted", "RequestTimeout", "IncompleteBody", "InternalError", "ServiceUnavailable":
		return nil, true
	case "Conflict": // the SDK's code for a 409 without a body, such as the response to a HEAD
		return nil, true
	case "EntityTooLarge":
		return objstore.ErrTooLarge, false
	case "InvalidObjectState":
		return objstore.ErrArchived, false
	}

	// The code is unknown, or the response has no body to carry one.
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden:
		return objstore.ErrAccessDenied, false
	case http.StatusPreconditionFailed:
		return errPrecondition, false
	case http.StatusRequestedRangeNotSatisfiable:
		return objstore.ErrRange, false
	case http.StatusRequestTimeout, http.StatusTooManyRequests:
		return nil, true
	case http.StatusNotImplemented:
		// Unlike other 5xx statuses, this one would be the same on each retry.
		return objstore.ErrUnsupported, false
	case http.StatusNotFound:
		// A store reports a missing object or bucket with one of the codes above. The response to a
		// HEAD has no code, so its callers use confirmNotFound.
		return objstore.ErrNoStore, false
	}
	return nil, status >= 500
}

// errPrecondition means that a request's If-None-Match or If-Match condition failed.
var errPrecondition = errors.New("precondition failed")

// replaceCause returns a classified error with its cause changed to the error to, if the current
// cause matches the error from.
func replaceCause(err, from, to error) error {
	var e *objstore.Error
	if !errors.Is(err, from) || !errors.As(err, &e) {
		return err
	}
	return &objstore.Error{Op: e.Op, Key: e.Key, Temporary: e.Temporary, RetryAfter: e.RetryAfter, Err: to}
}

// credentialsError marks a failure to get credentials so that it is recognizable after the SDK
// wraps it.
type credentialsError struct{ err error }

func (e *credentialsError) Error() string { return e.err.Error() }
func (e *credentialsError) Unwrap() error { return e.err }

// credentials wraps a provider's errors in credentialsError.
type credentials struct{ aws.CredentialsProvider }

func (c credentials) Retrieve(ctx context.Context) (aws.Credentials, error) {
	v, err := c.CredentialsProvider.Retrieve(ctx)
	if err != nil {
		return v, &credentialsError{err}
	}
	return v, nil
}
