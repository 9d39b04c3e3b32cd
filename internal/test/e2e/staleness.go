package e2e

import (
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/sign"
)

// VerifyingClient returns a client that trusts only the given verifier key and never retries.
func VerifyingClient(t testing.TB, url, verifier string, o client.Options) *client.Client {
	o.Verifiers, o.Rounds = []string{verifier}, 1
	c, err := client.New([]string{url}, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.CloseIdleConnections)
	return c
}

func (s *Process) VerifierKey() (key string) {
	Eventually(s.T, func() string {
		a := s.Get("/checkpoint/key")
		key = strings.TrimSpace(string(a.Body))
		if a.Status != 200 {
			return key
		}
		return ""
	})
	return key
}

func (a *Response) SignedTime(verifier string) (sign.Time, error) {
	note, _ := base64.StdEncoding.DecodeString(a.Header.Get("X-Scribe-Signed-Time"))
	return sign.OpenTime(string(note), verifier)
}

// AwaitSignedTime waits for a signed time later than the call.
func (s *Process) AwaitSignedTime(verifier string) (signed sign.Time) {
	s.T.Helper()
	began := time.Now()
	Eventually(s.T, func() string {
		var err error
		signed, err = s.Get("/checkpoint?consistency=stale").SignedTime(verifier)
		if !signed.At.After(began) {
			return fmt.Sprintf("the signed time is %v: %v", signed.At, err)
		}
		return ""
	})
	return signed
}

// AwaitTooStale waits until a read with a short staleness bound is rejected with the replica's age.
func (s *Process) AwaitTooStale(key string) {
	s.T.Helper()
	Eventually(s.T, func() string {
		a, err := s.Try(QuickClient, "GET", "/v1/kv/"+key+"?consistency=stale&max_staleness=300ms", nil)
		if err != nil {
			return err.Error()
		}
		age, err := strconv.ParseFloat(a.Header.Get("X-Scribe-Staleness"), 64)
		if err != nil || (age > 0.3) != (a.Status == 503) {
			s.T.Fatalf("%d at an age of %v: %v", a.Status, age, err)
		}
		if !strings.Contains(string(a.Body), "s old") {
			return "no rejection with the age: " + string(a.Body)
		}
		return ""
	})
}

// WriteAccounts writes some versions to a segment and some after it.
func (s *Process) WriteAccounts() {
	for _, key := range []string{"a/1", "a/2", "a/gone"} {
		s.Put(key, "old")
	}
	s.Seal()
	s.Put("a/1", "new")
	s.Put("a/3", "new")
	s.Del("a/gone")
}
