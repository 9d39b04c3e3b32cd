package s3store

import (
	"context"
	"fmt"
	"net/http"
	"time"

	awsmiddleware "github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/smithy-go/middleware"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// lockedUntil returns the retain-until date for an object created now. It uses the store's clock,
// which is also the clock that enforces the lock. A wrong local clock could set a compliance lock
// that is too long, and such a lock cannot be shortened. It queries the store every time, since
// this machine may have been suspended.
func (s *Store) lockedUntil(ctx context.Context, key string) (time.Time, error) {
	var date time.Time
	out, err := s.headObject(ctx, key, "")
	switch resp, status := responseOf(err); {
	case err == nil:
		date = dateOf(out.ResultMetadata)
	case status == http.StatusNotFound, status == http.StatusForbidden:
		// the put itself will report denied access in more detail
		date, _ = http.ParseTime(resp.Response.Header.Get("Date"))
	default:
		return date, s.classifyError(ctx, "put", key, err)
	}
	if date.IsZero() {
		return date, permanentError("put", key, fmt.Errorf("%w: the store's response has no valid Date header, which tier.s3.object_lock requires",
			objstore.ErrInvalid))
	}
	return date.Add(time.Second + s.opts.Retention), nil // Date is truncated to seconds
}

// dateOf returns the Date header of a response, or the zero time.
func dateOf(resp middleware.Metadata) time.Time {
	date, _ := awsmiddleware.GetServerTime(resp)
	return date
}

// storeTime returns date, or the local time if date is zero.
func (s *Store) storeTime(date time.Time) time.Time {
	if date.IsZero() {
		return s.opts.Now()
	}
	return date
}
