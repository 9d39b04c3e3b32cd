package main

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

func TestHintMatchesCause(t *testing.T) {
	connRefused := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	alert := func(n tls.AlertError) error { return &net.OpError{Op: "remote error", Err: n} }
	for _, tc := range []struct {
		err      error
		offline  bool
		wantHint string
	}{
		{connRefused, false, "is the node running"},
		{&objstore.Error{Err: connRefused}, false, "SCRIBE_TIER_S3_ENDPOINT"},
		{&objstore.Error{Err: x509.UnknownAuthorityError{}}, false, "SCRIBE_TIER_S3_ENDPOINT"},
		{&net.OpError{Op: "dial", Err: &net.DNSError{}}, false, "host name"},
		{&client.Error{Code: client.CodeCorrupt}, true, "scribe fsck"},
		{&client.Error{Code: client.CodeColdUnavailable}, true, "SCRIBE_TIER_S3_ENDPOINT"},
		{&client.Error{Status: 413}, false, "proxy"},
		{alert(116), false, "--cert-file"},
		{alert(70), false, "its log"},
		{&client.OutcomeUnknownError{IdempotencyKey: "k", Err: alert(116)}, false, "--idempotency-key k"},
	} {
		if got := (&exitPolicy{offline: tc.offline}).hintFor(tc.err); !strings.Contains(got, tc.wantHint) {
			t.Errorf("%v: %q, want %q", tc.err, got, tc.wantHint)
		}
	}
}

// TestKeyAndValueCannotShareStdin checks that, after the access key is read from standard input,
// its EOF is not mistaken for an empty value.
func TestKeyAndValueCannotShareStdin(t *testing.T) {
	l, c := newTestCLI(t)
	c.stdin = client.DrawSecret()
	for _, line := range []string{"put a", "put a -", "batch", "import -"} {
		code, _, stderr := c.run(strings.Fields(line + " --key-from -")...)
		if code != exitUsage || !strings.Contains(stderr, "--key-from FILE") || l.last != nil {
			t.Errorf("%s: exit %d, %s", line, code, stderr)
		}
	}
	c.mustRun("put", "a", "b", "--key-from", "-")
}
