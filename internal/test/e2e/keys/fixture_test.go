package keys

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	wrapOn  = "SCRIBE_SIGNING_WRAP_KEY=true"
	wrapOff = "SCRIBE_SIGNING_WRAP_KEY=false"
)

// A scriptService is a key service that consists of a shell script, and two files that control it.
type scriptService struct {
	t   *testing.T
	dir string
}

// newScriptService returns a service that is up, and prints masters.
func newScriptService(t *testing.T, masters ...string) *scriptService {
	s := &scriptService{t, t.TempDir()}
	// The trace puts the keys on standard error, as an operator's script might.
	e2e.SaveText(t, filepath.Join(s.dir, "script"), `set -x; cd "$(dirname "$0")"; keys=$(cat keys); echo >> runs
		if [ -e down ]; then echo the vault is sealed >&2; exit 1; fi
		echo "$keys"`)
	s.setKeys(masters...)
	return s
}

func (s *scriptService) setting() string {
	return fmt.Sprintf("SCRIBE_ERASURE_MASTER_KEY_COMMAND=sh '%s/script'", s.dir)
}

// env returns the settings of a member that wraps its signing keys.
func (s *scriptService) env() []string {
	return []string{s.setting(), wrapOn, "SCRIBE_ERASURE_DIR=" + filepath.Join(s.dir, "store")}
}

func (s *scriptService) setKeys(masters ...string) {
	testkit.NoError(s.t, vfs.WriteFileAtomic(vfs.NewOS(), s.dir, "keys", []byte(strings.Join(masters, "\n"))))
}

func (s *scriptService) stop()  { e2e.SaveText(s.t, filepath.Join(s.dir, "down"), "") }
func (s *scriptService) start() { testkit.NoError(s.t, os.Remove(filepath.Join(s.dir, "down"))) }

// countRuns returns how often the script has run.
func (s *scriptService) countRuns() int {
	runs, err := os.ReadFile(filepath.Join(s.dir, "runs"))
	testkit.NoError(s.t, err)
	return len(runs)
}

func newMasterKey() string {
	key := make([]byte, 32)
	rand.Read(key)
	return base64.StdEncoding.EncodeToString(key)
}

func keyFileOf(s *e2e.Process) string {
	text, err := os.ReadFile(filepath.Join(s.Dir, signer.KeyFileName))
	testkit.NoError(s.T, err)
	return string(text)
}

// unwrapSigningKeys returns the private keys of a node that master opens, and those in plaintext.
func unwrapSigningKeys(s *e2e.Process, master string) (secrets []string) {
	masters, err := subject.ParseMasterKeys([]byte(master))
	testkit.NoError(s.T, err)
	keys, err := signer.NewKeyFiles(signer.KeyFileOptions{FS: vfs.NewOS(), Dir: s.Dir, Master: func() *subject.MasterKeys { return masters }}).Load()
	testkit.NoError(s.T, err)
	for _, k := range keys {
		secrets = append(secrets, k.Secret())
	}
	return secrets
}

// awaitWrapped waits until a node stores no key in plaintext, and count keys wrapped with master.
func awaitWrapped(s *e2e.Process, master string, count int) {
	s.T.Helper()
	e2e.Eventually(s.T, func() string {
		got := len(unwrapSigningKeys(s, master))
		if got != count || strings.Contains(keyFileOf(s), "PRIVATE") {
			return fmt.Sprintf("%s has %d readable keys, want %d wrapped ones", s.Dir, got, count)
		}
		return ""
	})
}

func awaitHealth(s *e2e.Process, texts ...string) {
	s.T.Helper()
	e2e.Eventually(s.T, func() string {
		body := string(s.Get("/health").Body)
		if slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(body, text) }) {
			return fmt.Sprintf("/health lacks one of %q: %s", texts, body)
		}
		return ""
	})
}

const healthy = `"status":"ok"`

func putWithSubject(s *e2e.Process, key, value string) *e2e.Response {
	return s.Do("PUT", "/v1/erasable/"+key, []byte(value), "X-Scribe-Subject", key)
}

// writeAndVerify writes a key, and proves it to a client that trusts only verifier.
func writeAndVerify(s *e2e.Process, key, verifier string) {
	s.T.Helper()
	s.Put(key, "1")
	s.AwaitSigned()
	s.CLI(0, "verify", key, "--verifier-key", verifier)
}

func reload(nodes ...*e2e.Peer) {
	for _, p := range nodes {
		p.Signal(syscall.SIGHUP)
	}
}

// A search looks for keys in raw, base64 and hexadecimal form.
type search struct {
	t     *testing.T
	forms [][]byte
}

// newSearch returns a search for master keys, and for signing keys in their text form.
func newSearch(t *testing.T, masters, signingKeys []string) *search {
	s := &search{t: t}
	for _, master := range masters {
		raw, err := base64.StdEncoding.DecodeString(master)
		testkit.NoError(t, err)
		s.add(raw)
		s.add([]byte(master))
	}
	for _, secret := range signingKeys {
		raw, err := base64.StdEncoding.DecodeString(strings.SplitN(secret, "+", 5)[4])
		testkit.NoError(t, err)
		s.add(raw[1:]) // the seed follows the algorithm
		s.add([]byte(secret))
	}
	return s
}

func (s *search) add(key []byte) {
	s.forms = append(s.forms, key, hex.AppendEncode(nil, key), bytes.ToUpper(hex.AppendEncode(nil, key)))
	for skip := range 3 { // inside a longer text, base64 has three alignments
		part := key[skip:]
		part = part[:len(part)/3*3]
		s.forms = append(s.forms, base64.StdEncoding.AppendEncode(nil, part), base64.URLEncoding.AppendEncode(nil, part))
	}
}

func (s *search) finds(content []byte) bool {
	return slices.ContainsFunc(s.forms, func(form []byte) bool { return bytes.Contains(content, form) })
}

func (s *search) wantNoneInText(name, text string) {
	s.t.Helper()
	if text == "" || s.finds([]byte(text)) {
		s.t.Errorf("%s is empty, or has a key in plaintext", name)
	}
}

func (s *search) wantNoneInDir(dir string) {
	s.t.Helper()
	files := 0
	testkit.NoError(s.t, filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		files++
		content, err := os.ReadFile(name)
		if s.finds(content) {
			s.t.Errorf("%s has a key in plaintext", name)
		}
		return err
	}))
	if files == 0 {
		s.t.Errorf("%s has no files to search", dir)
	}
}
