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

// lockedUntil is when the lock ends of an object that is made now. It goes by the store's clock, which also enforces it: nobody can
// shorten a compliance lock that a wrong clock has set. The store is asked each time, since this machine may have slept meanwhile.
func (s *Store) lockedUntil(ctx context.Context, key string) (time.Time, error) {
	var date time.Time
	out, err := s.head(ctx, key, "")
	switch answer, status := answerOf(err); {
	case err == nil:
		date = dateOf(out.ResultMetadata)
	case status == http.StatusNotFound, status == http.StatusForbidden: // the answer to the put says more of a refusal
		date, _ = http.ParseTime(answer.Response.Header.Get("Date"))
	default:
		return date, s.classify(ctx, "put", key, err)
	}
	if date.IsZero() {
		return date, invalid("put", key, fmt.Errorf("%w: the store's answer has no valid Date header, and tier.s3.object_lock needs one",
			objstore.ErrInvalid))
	}
	return date.Add(time.Second + s.opts.Retention), nil // a Date is rounded down to seconds
}

// dateOf is the Date of an answer; zero when it has none.
func dateOf(answer middleware.Metadata) time.Time {
	date, _ := awsmiddleware.GetServerTime(answer)
	return date
}

// storeTime is the Date of an answer, or this machine's time for an answer without one.
func (s *Store) storeTime(date time.Time) time.Time {
	if date.IsZero() {
		return s.opts.Now()
	}
	return date
}
