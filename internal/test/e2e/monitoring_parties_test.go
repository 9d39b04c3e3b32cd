package e2e

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// cosigner stands in for a witness. It cosigns whatever it is sent.
type cosigner struct {
	env     string       // names a policy with it
	refusal atomic.Int32 // the status that it answers with instead; 0 for none
}

func newCosigner(t *testing.T) *cosigner {
	w := &cosigner{}
	private := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	public := append([]byte{4}, private.Public().(ed25519.PublicKey)...)
	id := sha256.Sum256(append([]byte("north\n"), public...))
	server := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if status := w.refusal.Load(); status != 0 {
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
	policy := fmt.Sprintf("witness north north+%x+%s %s\nquorum north\n", id[:4], base64.StdEncoding.EncodeToString(public), server.URL)
	w.env = "SCRIBE_WITNESS_POLICY_FILE=" + saveText(t, filepath.Join(t.TempDir(), "policy"), policy)
	return w
}

// startAuditor saves the ledger's public key in keyFile, and runs an auditor of a node. Its address is that of its metrics.
func startAuditor(t *testing.T, of *peer, keyFile string) *scribe {
	of.signedAll()
	saveText(t, keyFile, of.cli(0, "checkpoint", "--key"))
	addr := freePorts(t, 1)[0]
	return startBeside(t, addr, filepath.Join(programs(), "scribe"), "audit", "--endpoint", of.addr, "--key", keyFile,
		"--state", keyFile+".audit", "--follow", "1s", "--metrics", addr)
}

// startBeside runs a program that is no node, and listens on addr, until the test ends.
func startBeside(t *testing.T, addr, program string, args ...string) *scribe {
	s := &scribe{t: t, addr: addr, cmd: exec.Command(program, args...), log: &output{}, done: make(chan struct{})}
	s.cmd.Env, s.cmd.Stdout, s.cmd.Stderr = cleanEnv(), s.log, s.log
	if err := s.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = s.cmd.Wait() // the state says what became of it
		close(s.done)
	}()
	t.Cleanup(func() {
		s.kill()
		if t.Failed() {
			t.Logf("%s wrote:\n%s", program, s.log.tail(1<<10))
		}
	})
	return s
}

// certify has the CA in dir make the member's certificate, and returns the variables that name it.
func (p *peer) certify(dir, days string) []string {
	name := fmt.Sprint("node", p.id)
	issue(p.t.(*testing.T), dir, "node", name, "127.0.0.1", "--ledger", "payments", "--node-id", fmt.Sprint(p.id), "--days", days)
	return memberTLS(dir, name, "require")
}

// saveText writes a file, and returns its name.
func saveText(t *testing.T, name, text string) string {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func fetchText(c *http.Client, url string) (string, error) {
	resp, err := c.Get(url)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return string(b), err
}
