package security

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/mod/sumdb/note"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// signedBy returns the keys that have signed a note.
func signedBy(text string, keys ...string) []string {
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		v, err := note.NewVerifier(key)
		if err == nil {
			_, err = note.Open([]byte(text), note.VerifierList(v))
		}
		return err != nil
	})
}

// TestSigningKeyRotation checks that both keys sign during the overlap, clients follow from the
// first key to the last, an old proof verifies under its original key, and signing keys appear only
// in their file.
func TestSigningKeyRotation(t *testing.T) {
	const origin = "example.com/ledger"
	file, first := e2e.Keygen(t, origin)
	s := e2e.Start(t, e2e.Options{Args: []string{"--signing-key-file", file, "--log-level", "trace"}, Env: []string{"SCRIBE_TIER_POLICY_MIN_AGE=1h"}})
	s.AwaitLine(first)
	s.Put("a", "one")
	s.Seal()
	saved := filepath.Join(t.TempDir(), "a.tlog-proof")
	s.AwaitSigned()
	s.CLI(0, "verify", "a", "--verifier-key", first, "--save", saved)

	second := s.CLI(0, "signing", "rotate", "--overlap", "1d")
	if both := []string{second, first}; !slices.Equal(s.VerifierKeys(), both) || !slices.Equal(signedBy(s.AwaitSigned(), both...), both) {
		t.Errorf("the keys are %q, and the checkpoint is %s", s.VerifierKeys(), s.AwaitSigned())
	}

	next, third := e2e.Keygen(t, origin)
	if printed := s.CLI(1, "signing", "rotate", "--to", third); !strings.Contains(printed, "signing.key_file") {
		t.Errorf("a key that the node lacks: %s", printed)
	}
	secret, err := os.ReadFile(next)
	if err != nil {
		t.Fatal(err)
	}
	e2e.EditFile(t, file, func(b []byte) []byte { return append(b, secret...) })
	s.Signal(syscall.SIGHUP)
	e2e.Eventually(t, func() string {
		if code, _, printed := e2e.Run(t, nil, "scribe", "signing", "rotate", "--to", third, "--overlap", "0s", "--endpoint", s.URL("")); code != 0 {
			return printed
		}
		return ""
	})
	if got := signedBy(s.AwaitSigned(), first, second, third); !slices.Equal(got, []string{third}) || !slices.Equal(s.VerifierKeys(), got) {
		t.Errorf("%q sign, of the keys %q", got, s.VerifierKeys())
	}
	s.Do("POST", "/v1/admin/signing/rotate", []byte(`{"replaces":"`+second+`"}`), "Content-Type", "application/json").
		WantProblem(409, "signing_key_conflict")
	s.CLI(0, "verify", "a", "--verifier-key", first)
	s.CLI(0, "verify", "--proof", saved, "--verifier-key", first)
	s.CLI(1, "verify", "--proof", saved, "--verifier-key", third)

	s.Publish() // covers entries from before the rotations
	archive := filepath.Join(s.Dir, "cold")
	s.CLI(0, "verify", "a", "--bucket", archive, "--verifier-key", first)
	s.CLI(0, "audit", "--bucket", archive, "--verifier-key", first)
	s.CLI(0, "fsck", "--bucket", archive)
	if shown := s.CLI(0, "checkpoint", "--verifier-key", "--bucket", archive); shown != third {
		t.Errorf("the archive shows the key %s", shown)
	}
	s.Stop()
	s.CLI(0, "fsck", s.Dir)
	err = filepath.WalkDir(s.Dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || d.Name() == "signing-key" {
			return err
		}
		b, err := os.ReadFile(name)
		if bytes.Contains(b, []byte("PRIVATE+KEY")) {
			t.Errorf("%s has a private key", name)
		}
		return err
	})
	if err != nil || strings.Contains(s.Log.String(), "PRIVATE+KEY") {
		t.Errorf("a private key may be in the log: %v", err)
	}
}

func TestArchiveReaderFromBeforeARotationIsNotAccused(t *testing.T) {
	s := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_TIER_POLICY_MIN_AGE=1h"}})
	s.Put("a", "one")
	s.Seal()
	s.Publish()
	archive := filepath.Join(t.TempDir(), "archive")
	if err := os.CopyFS(archive, os.DirFS(filepath.Join(s.Dir, "cold"))); err != nil {
		t.Fatal(err)
	}
	reader := e2e.Start(t, e2e.Options{Args: []string{"--read-only", "--bucket", archive}})
	reader.CLI(0, "verify", "a", "--verifier-key", s.VerifierKeys()[0])

	rotated := s.CLI(0, "signing", "rotate", "--overlap", "0s")
	if printed := reader.CLI(1, "verify", "a", "--verifier-key", rotated); !strings.Contains(printed, "NOT verified") {
		t.Errorf("with only the new key: %s", printed)
	}
}

// TestLostSigningKey runs without TLS, so only one member holds the supplied key and signs for any
// leader. Without that member the others keep serving, and the operator can start a new key, which
// clients do not follow automatically.
func TestLostSigningKey(t *testing.T) {
	t.Parallel()
	file, first := e2e.Keygen(t, "example.com/ledger")
	c := e2e.NewCluster(t, e2e.ClusterOptions{Args: []string{"--signing-origin", "example.com/ledger"}})
	holder, other := c.Nodes[0], c.Nodes[1]
	holder.Args = append(holder.Args, "--signing-key-file", file)
	c.StartAll()
	c.AwaitReady(c.Nodes...)
	other.CLI(0, "transfer", "2")
	if keys := other.VerifierKeys(); keys[0] != first || other.HasSigningKey() || !holder.HasSigningKey() {
		t.Fatalf("the keys are %q; node 2 has a private one: %v", keys, other.HasSigningKey())
	}
	e2e.Eventually(t, func() string {
		if printed := c.Nodes[2].CLI(1, "signing", "rotate"); !strings.Contains(printed, holder.Addr) {
			return printed
		}
		return ""
	})
	other.CLI(0, "put", "a", "one")
	other.AwaitSigned()

	holder.Kill()
	other.CLI(0, "put", "a", "two")
	if why := other.CLI(1, "verify", "a", "--verifier-key", first); !strings.Contains(why, "no_signer") {
		t.Errorf("without a signer: %s", why)
	}
	second := other.CLI(0, "signing", "rotate", "--lost")
	other.AwaitSigned()
	saved := filepath.Join(t.TempDir(), "proof")
	other.CLI(0, "verify", "a", "--verifier-key", second, "--save", saved)
	wantText(t, other.CLI(1, "verify", "--proof", saved, "--verifier-key", first), "NOT verified")
	other.CLI(1, "verify", "a", "--verifier-key", first)
	if changes := other.Get("/checkpoint/key/changes").WantStatus(200).Body; !bytes.Contains(changes, []byte("reason lost")) {
		t.Errorf("the ledger does not record the lost key: %s", changes)
	}
}
