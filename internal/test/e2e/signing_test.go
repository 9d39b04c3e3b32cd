package e2e

import (
	"bytes"
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/mod/sumdb/note"
)

// verifierKeys waits until all of the node's entries are signed and returns the current verifier
// keys.
func (s *process) verifierKeys() []string {
	s.t.Helper()
	s.awaitSigned()
	return strings.Fields(string(s.get("/checkpoint/key").wantStatus(200).body))
}

// awaitSigned waits for a signed checkpoint that covers all of the node's entries.
func (s *process) awaitSigned() (text string) {
	s.t.Helper()
	eventually(s.t, func() string {
		a := s.get("/checkpoint")
		if text = string(a.body); a.status != 200 {
			return text
		}
		if size, _ := parseCheckpoint(s.t, text); size != s.status().TreeSize {
			return "the checkpoint lags: " + text
		}
		return ""
	})
	return text
}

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

// cli runs a CLI command with this node as the default endpoint and checks its exit status. It
// returns stdout, or stderr if code is not 0.
func (s *process) cli(code int, args ...string) string {
	s.t.Helper()
	got, out, errs := run(s.t, []string{"SCRIBE_ENDPOINT=" + s.url("")}, "scribe", args...)
	if got != code {
		s.t.Fatalf("scribe %q: exit status %d, want %d\n%s%s", args, got, code, out, errs)
	}
	if code != 0 {
		return errs
	}
	return strings.TrimSpace(out)
}

// keygen creates a signing key file and returns its name and verifier key.
func keygen(t *testing.T, origin string) (file, public string) {
	t.Helper()
	file = filepath.Join(t.TempDir(), "signing.key")
	return file, (&process{t: t}).cli(0, "signing", "keygen", origin, file)
}

func (s *process) hasSigningKey() bool {
	var h struct {
		Signing struct {
			HasKey bool `json:"has_key"`
		}
	}
	if err := json.Unmarshal(s.get("/health").body, &h); err != nil {
		s.t.Fatal(err)
	}
	return h.Signing.HasKey
}

// TestSigningKeyRotation checks that both keys sign during the overlap, clients follow from the
// first key to the last, an old proof verifies under its original key, and signing keys appear only
// in their file.
func TestSigningKeyRotation(t *testing.T) {
	const origin = "example.com/ledger"
	file, first := keygen(t, origin)
	s := start(t, options{args: []string{"--signing-key-file", file, "--log-level", "trace"}, env: []string{"SCRIBE_TIER_POLICY_MIN_AGE=1h"}})
	s.awaitLine(first)
	s.put("a", "one")
	s.seal()
	saved := filepath.Join(t.TempDir(), "a.tlog-proof")
	s.awaitSigned()
	s.cli(0, "verify", "a", "--key", first, "--save", saved)

	second := s.cli(0, "signing", "rotate", "--overlap", "1d")
	if both := []string{second, first}; !slices.Equal(s.verifierKeys(), both) || !slices.Equal(signedBy(s.awaitSigned(), both...), both) {
		t.Errorf("the keys are %q, and the checkpoint is %s", s.verifierKeys(), s.awaitSigned())
	}

	next, third := keygen(t, origin)
	if printed := s.cli(1, "signing", "rotate", "--to", third); !strings.Contains(printed, "signing.key_file") {
		t.Errorf("a key that the node lacks: %s", printed)
	}
	secret, err := os.ReadFile(next)
	if err != nil {
		t.Fatal(err)
	}
	editFile(t, file, func(b []byte) []byte { return append(b, secret...) })
	s.signal(syscall.SIGHUP)
	eventually(t, func() string {
		if code, _, printed := run(t, nil, "scribe", "signing", "rotate", "--to", third, "--overlap", "0s", "--endpoint", s.url("")); code != 0 {
			return printed
		}
		return ""
	})
	if got := signedBy(s.awaitSigned(), first, second, third); !slices.Equal(got, []string{third}) || !slices.Equal(s.verifierKeys(), got) {
		t.Errorf("%q sign, of the keys %q", got, s.verifierKeys())
	}
	s.do("POST", "/v1/admin/signing/rotate", []byte(`{"replaces":"`+second+`"}`), "Content-Type", "application/json").
		wantProblem(409, "signing_key_conflict")
	s.cli(0, "verify", "a", "--key", first)
	s.cli(0, "verify", "--proof", saved, "--key", first)
	s.cli(5, "verify", "--proof", saved, "--key", third)

	s.publish() // covers entries from before the rotations
	archive := filepath.Join(s.dir, "cold")
	s.cli(0, "verify", "a", "--bucket", archive, "--key", first)
	s.cli(0, "audit", "--bucket", archive, "--key", first)
	s.cli(0, "fsck", "--bucket", archive)
	if shown := s.cli(0, "checkpoint", "--key", "--bucket", archive); shown != third {
		t.Errorf("the archive shows the key %s", shown)
	}
	s.stop()
	s.cli(0, "fsck", s.dir)
	err = filepath.WalkDir(s.dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || d.Name() == "signing-key" {
			return err
		}
		b, err := os.ReadFile(name)
		if bytes.Contains(b, []byte("PRIVATE+KEY")) {
			t.Errorf("%s has a private key", name)
		}
		return err
	})
	if err != nil || strings.Contains(s.log.String(), "PRIVATE+KEY") {
		t.Errorf("a private key may be in the log: %v", err)
	}
}

// TestLostSigningKey runs without TLS, so only one member holds the supplied key and signs for any
// leader. Without that member the others keep serving, and the operator can start a new key, which
// clients do not follow automatically.
func TestLostSigningKey(t *testing.T) {
	file, first := keygen(t, "example.com/ledger")
	c := newCluster(t, clusterOptions{args: []string{"--signing-origin", "example.com/ledger"}})
	holder, other := c.nodes[0], c.nodes[1]
	holder.args = append(holder.args, "--signing-key-file", file)
	c.startAll()
	c.awaitReady(c.nodes...)
	other.cli(0, "transfer", "2")
	if keys := other.verifierKeys(); keys[0] != first || other.hasSigningKey() || !holder.hasSigningKey() {
		t.Fatalf("the keys are %q; node 2 has a private one: %v", keys, other.hasSigningKey())
	}
	eventually(t, func() string {
		if printed := c.nodes[2].cli(1, "signing", "rotate"); !strings.Contains(printed, holder.addr) {
			return printed
		}
		return ""
	})
	other.cli(0, "put", "a", "one")
	other.awaitSigned()

	holder.kill()
	other.cli(0, "put", "a", "two")
	if why := other.cli(1, "verify", "a", "--key", first); !strings.Contains(why, "no_signer") {
		t.Errorf("without a signer: %s", why)
	}
	second := other.cli(0, "signing", "rotate", "--lost")
	other.awaitSigned()
	other.cli(0, "verify", "a", "--key", second)
	other.cli(5, "verify", "a", "--key", first)
	if changes := other.get("/checkpoint/key/changes").wantStatus(200).body; !bytes.Contains(changes, []byte("reason lost")) {
		t.Errorf("the ledger does not record the lost key: %s", changes)
	}
}
