package e2e

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// A cosigner is a fake witness that cosigns every checkpoint.
type cosigner struct {
	Env        string       // configures a policy with this witness
	Policy     string       // the text of that policy
	FailStatus atomic.Int32 // error status to respond with; 0 for none
}

func NewCosigner(t *testing.T) *cosigner {
	w := &cosigner{}
	private := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	public := append([]byte{4}, private.Public().(ed25519.PublicKey)...)
	id := sha256.Sum256(append([]byte("north\n"), public...))
	server := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if status := w.FailStatus.Load(); status != 0 {
			rw.WriteHeader(int(status))
			return
		}
		body, _ := io.ReadAll(r.Body)
		_, note, _ := strings.Cut(string(body), "\n\n")
		text, _, _ := strings.Cut(note, "\n\n")
		now := uint64(time.Now().Unix())
		signature := ed25519.Sign(private, fmt.Appendf(nil, "cosignature/v1\ntime %d\n%s\n", now, text))
		fmt.Fprintln(rw, "— north", base64.StdEncoding.EncodeToString(slices.Concat(id[:4], binary.BigEndian.AppendUint64(nil, now), signature)))
	}))
	t.Cleanup(server.Close)
	w.Policy = fmt.Sprintf("witness north north+%x+%s %s\nquorum north\n", id[:4], base64.StdEncoding.EncodeToString(public), server.URL)
	w.Env = "SCRIBE_WITNESS_POLICY_FILE=" + SaveText(t, filepath.Join(t.TempDir(), "policy"), w.Policy)
	return w
}

// AwaitSigningKey waits until each node holds the signing key.
func AwaitSigningKey(t *testing.T, nodes ...*Peer) {
	t.Helper()
	for _, p := range nodes {
		Eventually(t, func() string {
			if !p.HasSigningKey() {
				return fmt.Sprintf("node %d lacks the signing key", p.ID)
			}
			return ""
		})
	}
}

// VerifierKeys waits until all of the node's entries are signed and returns the current verifier
// keys.
func (s *Process) VerifierKeys() []string {
	s.T.Helper()
	s.AwaitSigned()
	return strings.Fields(string(s.Get("/checkpoint/key").WantStatus(200).Body))
}

// AwaitSigned waits for a signed checkpoint that covers all of the node's entries.
func (s *Process) AwaitSigned() (text string) {
	s.T.Helper()
	Eventually(s.T, func() string {
		a := s.Get("/checkpoint")
		text = string(a.Body)
		if a.Status != 200 {
			return text
		}
		if size, _ := ParseCheckpoint(s.T, text); size != s.Status().TreeSize {
			return "the checkpoint lags: " + text
		}
		return ""
	})
	return text
}

// CLI runs a CLI command with this node as the default endpoint and checks its exit status. It
// returns stdout, or stderr if code is not 0.
func (s *Process) CLI(code int, args ...string) string {
	s.T.Helper()
	got, out, errs := Run(s.T, []string{"SCRIBE_ENDPOINT=" + s.URL("")}, "scribe", args...)
	if got != code {
		s.T.Fatalf("scribe %q: exit status %d, want %d\n%s%s", args, got, code, out, errs)
	}
	if code != 0 {
		return errs
	}
	return strings.TrimSpace(out)
}

// Keygen creates a signing key file and returns its name and verifier key.
func Keygen(t *testing.T, origin string) (file, public string) {
	t.Helper()
	file = filepath.Join(t.TempDir(), "signing.key")
	return file, (&Process{T: t}).CLI(0, "signing", "keygen", origin, file)
}

func (s *Process) HasSigningKey() bool {
	var h struct {
		Signing struct {
			HasKey bool `json:"has_key"`
		}
	}
	if err := json.Unmarshal(s.Get("/health").Body, &h); err != nil {
		s.T.Fatal(err)
	}
	return h.Signing.HasKey
}
