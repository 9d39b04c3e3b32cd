package objstore_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

func TestAdvice(t *testing.T) {
	of := func(err error) error {
		return fmt.Errorf("s3://b cannot be used: %w", &objstore.Error{Op: "put", Key: "scratch/4711", Err: err})
	}
	for _, c := range []struct {
		err  error
		want string // substring of the advice, or empty for none
	}{
		{of(fmt.Errorf("%w: HTTP status 404", objstore.ErrNoBucket)), "tier.s3.bucket"},
		{of(objstore.ErrRegion), "tier.s3.region"},
		{of(objstore.ErrAccessDenied), "credentials"},
		{of(objstore.ErrNoStore), "tier.s3.endpoint"},
		{of(objstore.ErrInvalid), "under tier"},
		{of(&net.OpError{Op: "dial", Net: "tcp", Err: &net.DNSError{Err: "no such host", Name: "b.h"}}), "path_style"},
		{of(&net.OpError{Op: "dial", Net: "tcp", Err: errors.New("connection refused")}), "the store is running"},
		{of(context.DeadlineExceeded), "in time"},
		{of(errors.New("HTTP status 503")), ""},
		{errors.New("something else"), ""},
	} {
		advice, description := objstore.Advice(c.err), objstore.Describe(c.err)
		if (advice == "") != (c.want == "") || !strings.Contains(advice, c.want) || advice != "" && !strings.HasPrefix(advice, "; ") {
			t.Errorf("%v: %q", c.err, advice)
		}
		if strings.Contains(description, "4711") || !strings.HasSuffix(description, advice) || len(description) <= len(advice) {
			t.Errorf("%v: %q", c.err, description)
		}
	}
	if objstore.Advice(nil) != "" {
		t.Error("got advice for a nil error")
	}
}
