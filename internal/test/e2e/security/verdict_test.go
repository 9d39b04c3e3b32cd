package security

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestHonestLedgerIsNoViolation(t *testing.T) {
	t.Parallel()
	s, dir := e2e.Start(t, e2e.Options{}), t.TempDir()
	backup, state := filepath.Join(dir, "backup"), filepath.Join(dir, "state")
	s.Put("a", "1")
	s.CLI(0, "backup", backup)
	s.Put("b", "2")
	key := s.VerifierKey()
	s.CLI(0, "verify", "b", "--verifier-key", key, "--state", state)
	s.CLI(8, "verify", "a", "--bucket", backup, "--verifier-key", key, "--state", state, "--detailed-exit-codes")
	wantText(t, s.CLI(1, "get", "a", "--verifier-key", key, "--max-staleness", "10s"), "no signed time")
}

// TestRetiredKeyVerifiesNoNewHistory retires a key before scribe first sees the ledger.
func TestRetiredKeyVerifiesNoNewHistory(t *testing.T) {
	t.Parallel()
	file, retired := e2e.Keygen(t, "example.com/ledger")
	o, dir := e2e.Options{Args: []string{"--signing-key-file", file}}, t.TempDir()
	honest, other := e2e.Start(t, o), e2e.Start(t, o)
	run := runAt(t, dir)
	old, forged, state := filepath.Join(dir, "old"), filepath.Join(dir, "forged"), filepath.Join(dir, "state")
	honest.Put("a", "1")
	honest.CLI(0, "verify", "a", "--verifier-key", retired, "--save", old)
	honest.CLI(0, "signing", "rotate", "--overlap", "0s")
	honest.CLI(0, "signing", "rotate", "--overlap", "0s")
	honest.Put("b", "2")
	run(0, "verify", "b", "--endpoint", honest.URL(""))
	run(0, "verify", "b", "--endpoint", honest.URL(""), "--state", state)
	for range 10 {
		other.Put("a", "forged")
	}
	other.CLI(0, "verify", "a", "--verifier-key", retired, "--save", forged, "--state", filepath.Join(dir, "other"))

	run(1, "verify", "a", "--endpoint", other.URL(""))
	run(5, "verify", "a", "--endpoint", other.URL(""), "--verifier-key", retired)
	run(5, "get", "a", "--endpoint", other.URL(""), "--verifier-key", retired)
	run(5, "verify", "--proof", forged, "--verifier-key", retired)
	run(0, "verify", "--proof", old, "--verifier-key", retired)
	wantText(t, other.CLI(5, "verify", "a", "--verifier-key", retired, "--state", state), "not by a trusted key")
	run(5, "audit", "--endpoint", other.URL(""), "--verifier-key", retired)

	// The retirement is still known when the remembered checkpoint has outgrown the fork.
	for range 30 {
		honest.Put("b", "3")
	}
	run(0, "verify", "b", "--endpoint", honest.URL(""))
	run(5, "audit", "--endpoint", other.URL(""), "--verifier-key", retired)
	run(5, "verify", "--proof", forged, "--verifier-key", retired)
	run(0, "verify", "--proof", old, "--verifier-key", retired)
	run(0, "audit", "--endpoint", honest.URL(""), "--verifier-key", retired)
}

// runAt returns a function that runs scribe with a home directory, and checks its exit status.
func runAt(t *testing.T, home string) func(want int, args ...string) string {
	return func(want int, args ...string) string {
		t.Helper()
		code, out, errs := e2e.Run(t, []string{"HOME=" + home, "XDG_CONFIG_HOME=" + home}, "scribe", args...)
		if code != want || strings.Contains(errs, "NOT verified") && strings.Contains(out, "FAIL") {
			t.Errorf("%q: exit %d, want %d: %s%s", args, code, want, out, errs)
		}
		return errs
	}
}

func TestLaterKeyAccusesNoHonestCopy(t *testing.T) {
	t.Parallel()
	s, dir := e2e.Start(t, e2e.Options{}), t.TempDir()
	run, first := runAt(t, dir), s.VerifierKey()
	backup, proof, file := filepath.Join(dir, "backup"), filepath.Join(dir, "proof"), filepath.Join(dir, "evidence.json")
	s.Put("a", "1")
	run(0, "verify", "a", "--endpoint", s.URL(""), "--save", proof)
	s.CLI(0, "verify", "a", "--latest", "--save", file)
	s.CLI(0, "backup", backup)
	s.CLI(0, "signing", "rotate", "--overlap", "0s")
	s.Put("b", "2")
	s.AwaitSigned()
	key, signer := s.VerifierKey(), strings.Join(strings.Split(first, "+")[:2], "+")
	for _, args := range [][]string{{"verify", "--proof", proof}, {"verify", "--proof", file},
		{"verify", "a", "--bucket", backup}, {"audit", "--bucket", backup}} {
		wantText(t, runAt(t, t.TempDir())(1, append(args, "--verifier-key", key)...), "NOT verified", signer, "operator")
	}

	// A known ledger supplies the chain that a file lacks, and the key of an older file.
	later := filepath.Join(dir, "later")
	run(0, "verify", "b", "--endpoint", s.URL(""), "--save", later)
	text, err := os.ReadFile(later)
	testkit.NoError(t, err)
	testkit.NoError(t, os.WriteFile(later, text[:bytes.LastIndex(text, []byte("— "))], 0o600))
	runAt(t, t.TempDir())(1, "verify", "--proof", later, "--verifier-key", first)
	run(0, "verify", "--proof", later, "--verifier-key", first)
	wantText(t, run(1, "verify", "--proof", proof, "--verifier-key", key), first)
	wantText(t, run(1, "verify", "--proof", file, "--verifier-key", key), first)
}

// TestRetirementIsExact first sees a ledger long after a rotation.
func TestRetirementIsExact(t *testing.T) {
	t.Parallel()
	for _, overlap := range []time.Duration{0, time.Millisecond} {
		file, retired := e2e.Keygen(t, "example.com/ledger")
		o, dir := e2e.Options{Args: []string{"--signing-key-file", file}}, t.TempDir()
		honest, other, run := e2e.Start(t, o), e2e.Start(t, o), runAt(t, dir)
		old, forged := filepath.Join(dir, "old"), filepath.Join(dir, "forged")
		honest.Put("a", "1")
		honest.CLI(0, "verify", "a", "--verifier-key", retired, "--save", old)
		honest.CLI(0, "signing", "rotate", "--overlap", overlap.String())
		time.Sleep(overlap)
		end := honest.Put("b", "2").Seq
		for range 20 {
			honest.Put("b", "3")
		}
		run(0, "verify", "b", "--endpoint", honest.URL(""))
		for other.Put("a", "forged").Seq < end {
		}
		other.CLI(0, "verify", "a", "--verifier-key", retired, "--save", forged, "--state", filepath.Join(dir, "other"))
		run(5, "verify", "--proof", forged, "--verifier-key", retired)
		run(5, "audit", "--endpoint", other.URL(""), "--verifier-key", retired)
		run(0, "verify", "--proof", old, "--verifier-key", retired)
	}
}

func TestLossIsNamedAndAccepted(t *testing.T) {
	t.Parallel()
	s, dir := e2e.Start(t, e2e.Options{}), t.TempDir()
	backup, restored, state := filepath.Join(dir, "backup"), filepath.Join(dir, "restored"), filepath.Join(dir, "state")
	s.Put("a", "1")
	s.CLI(0, "backup", backup)
	var last uint64
	for range 9 {
		last = s.Put("b", "lost").Seq
	}
	old := s.VerifierKey()
	s.CLI(0, "verify", "b", "--verifier-key", old, "--state", state)
	s.CLI(0, "audit", "--state", state)
	s.CLI(0, "restore", backup, restored)
	s.Kill()

	s = e2e.Start(t, e2e.Options{Dir: restored})
	s.AwaitSigned()
	key, lost := s.VerifierKey(), fmt.Sprintf(" to %d", last)
	wantText(t, s.CLI(1, "trust", "accept-loss", "--verifier-key", old, "--state", state), "restored")
	wantText(t, s.CLI(10, "get", "a", "--verifier-key", key, "--state", state, "--detailed-exit-codes"), lost, "scribe trust accept-loss")
	wantText(t, s.CLI(1, "audit", "--state", state), "restored", lost, "--verifier-key")
	wantText(t, s.CLI(10, "audit", "--verifier-key", key, "--state", state, "--detailed-exit-codes"), lost, "scribe trust accept-loss")
	_, err := e2e.VerifyingClient(t, s.URL(""), key, client.Options{StateFile: state}).Put(t.Context(), "c", nil, client.PutOptions{})
	if e, ok := errors.AsType[*client.NoTrustedEndpointError](err); !ok || !errors.As(e.Verdict, new(*client.LostTailError)) {
		t.Errorf("a proven write: %v", err)
	}
	s.Get("/v1/kv/c").WantStatus(404)

	c, err := client.New([]string{s.URL("")}, client.Options{Verifiers: []string{key}, StateFile: state, UnprovenWrites: true})
	if err != nil {
		t.Fatal(err)
	}
	defer c.CloseIdleConnections()
	for _, idempotencyKey := range []string{"", "order-1"} {
		if r, err := c.Put(t.Context(), "c", nil, client.PutOptions{IdempotencyKey: idempotencyKey}); !errors.As(err, new(*client.LostTailError)) {
			t.Errorf("a write with the key %q: %+v, %v", idempotencyKey, r, err)
		}
	}
	wantText(t, s.CLI(0, "trust", "accept-loss", "--verifier-key", key, "--state", state), lost)
	wantText(t, s.CLI(0, "trust", "accept-loss", "--state", state), "no verified entry was lost")
	s.CLI(0, "get", "a", "--state", state)
	s.CLI(0, "audit", "--state", state)

	proof, file := filepath.Join(dir, "proof"), filepath.Join(dir, "evidence.json")
	s.CLI(0, "verify", "a", "--state", state, "--save", proof)
	s.CLI(0, "verify", "a", "--state", state, "--latest", "--save", file)
	for _, args := range [][]string{{proof, "--verifier-key", old}, {file, "--verifier-key", old}, {file, "--fingerprint", client.Fingerprint(old)}} {
		if code, out, errs := e2e.Run(t, nil, "scribe", append([]string{"verify", "--proof"}, args...)...); code != 1 ||
			strings.Contains(out, "FAIL") || !strings.Contains(errs, "a restore") {
			t.Errorf("%q: exit status %d\n%s%s", args, code, out, errs)
		}
	}
}
