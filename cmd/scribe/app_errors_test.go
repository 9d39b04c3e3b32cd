package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/url"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

func TestKeyIsPrintedUnlessTheCallIsSettled(t *testing.T) {
	for response, wantsKey := range map[*client.Error]bool{
		{Status: 429, Code: client.CodeRateLimited, IdempotencyKey: "k"}:                     true,
		{Status: 429, Code: client.CodeRateLimited}:                                          false,
		{Status: 412, Code: client.CodePreconditionFailed, IdempotencyKey: "k", Final: true}: false,
		{Status: 422, Code: client.CodeIdempotencyMismatch, IdempotencyKey: "k"}:             false,
	} {
		if hint := (&exitPolicy{writes: true}).hintFor(response); strings.HasSuffix(hint, "--idempotency-key k") != wantsKey {
			t.Errorf("%v: %q", response, hint)
		}
	}
}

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
		{&url.Error{Err: io.EOF}, false, "Raft port"},
		{&url.Error{Err: alert(116)}, false, "Raft port"},
		{&url.Error{Err: errors.New(`malformed HTTP response "\x15"`)}, false, "Raft port"},
		{&client.OutcomeUnknownError{Err: &url.Error{Err: &net.OpError{Op: "read", Err: syscall.ECONNRESET}}}, false, "Raft port"},
		{alert(70), false, "its log"},
		{&client.OutcomeUnknownError{IdempotencyKey: "k", RepeatUntil: time.Date(2999, 1, 2, 3, 4, 5, 0, time.UTC)}, false,
			"; until 2999-01-02T03:04:05Z, it is safe to retry with --idempotency-key k"},
		{&client.OutcomeUnknownError{IdempotencyKey: "k", RepeatUntil: time.Unix(1, 0)}, false, "too late"},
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
		code, _, stderr := c.run(strings.Fields(line + " --access-key-file -")...)
		if code != exitUsage || !strings.Contains(stderr, "--access-key-file FILE") || l.last != nil {
			t.Errorf("%s: exit %d, %s", line, code, stderr)
		}
	}
	c.mustRun("put", "a", "b", "--access-key-file", "-")
}

func TestMistakesHaveRemedies(t *testing.T) {
	_, c := newTestCLI(t)
	secret := client.DrawSecret()
	t.Chdir(t.TempDir())
	if err := errors.Join(os.WriteFile("empty", nil, 0o600), os.WriteFile("access", []byte(secret), 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		args string
		code int
		want string
	}{
		{"key revoke", exitUsage, "accepts 1 arg(s), received 0; usage: scribe key revoke NAME"},
		{"import", exitUsage, "at least 1 arg(s), only received 0; usage: scribe import FILE"},
		{"status x", exitUsage, "accepts 0 arg(s), received 1; usage: scribe status"},
		{"restore none new", exitFailure, "does not exist"},
		{"subject restore none", exitFailure, "specify the DEST of scribe backup"},
		{"verify a --key empty", exitFailure, "scribe checkpoint --verifier-key"},
		{"verify a --key access", exitFailure, accessKeyHint},
		{"status --key access", exitUsage, accessKeyHint},
		{"status --key-from access", exitUsage, accessKeyHint},
		{"get a --key empty", exitUsage, "pass a verifier key with --verifier-key"},
		{"verify a --key " + secret, exitUsage, accessKeyHint},
		{"checkpoint --verifier-key " + secret, exitUsage, accessKeyHint},
		{"import empty --key=" + secret, exitUsage, accessKeyHint},
		{"put a @" + secret, exitFailure, "scribe_…"},
	} {
		code, out, stderr := c.run(strings.Fields(tc.args)...)
		if code != tc.code || !strings.Contains(stderr, tc.want) || strings.Contains(out+stderr, secret) {
			t.Errorf("%s: exit %d, %q; want %d, %q", tc.args, code, stderr, tc.code, tc.want)
		}
	}
}
