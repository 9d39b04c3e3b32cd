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

// A cosigner is a fake witness that cosigns every checkpoint.
type cosigner struct {
	env        string       // configures a policy with this witness
	failStatus atomic.Int32 // error status to respond with; 0 for none
}

func newCosigner(t *testing.T) *cosigner {
	w := &cosigner{}
	private := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	public := append([]byte{4}, private.Public().(ed25519.PublicKey)...)
	id := sha256.Sum256(append([]byte("north\n"), public...))
	server := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if status := w.failStatus.Load(); status != 0 {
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

// startAuditor saves the ledger's verifier key in keyFile and starts an auditor for a node. The
// result's address serves the auditor's metrics.
func startAuditor(t *testing.T, of *peer, keyFile string) *process {
	of.awaitSigned()
	saveText(t, keyFile, of.cli(0, "checkpoint", "--key"))
	addr := freePorts(t, 1)[0]
	return startAuxiliary(t, addr, filepath.Join(binDir(), "scribe"), "audit", "--endpoint", of.addr, "--key", keyFile,
		"--state", keyFile+".audit", "--follow", "1s", "--metrics", addr)
}

// startAuxiliary runs a process other than a node, listening on addr, until the test ends.
func startAuxiliary(t *testing.T, addr, program string, args ...string) *process {
	s := &process{t: t, addr: addr, cmd: exec.Command(program, args...), log: &output{}, done: make(chan struct{})}
	s.cmd.Env, s.cmd.Stdout, s.cmd.Stderr = cleanEnv(), s.log, s.log
	if err := s.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = s.cmd.Wait() // the result is in ProcessState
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

// certify issues the member's certificate from the CA in dir and returns the variables that
// configure it.
func (p *peer) certify(dir, days string) []string {
	name := fmt.Sprint("node", p.id)
	issueCert(p.t.(*testing.T), dir, "node", name, "127.0.0.1", "--ledger", "payments", "--node-id", fmt.Sprint(p.id), "--days", days)
	return memberTLS(dir, name, "require")
}

// saveText writes a file and returns its name.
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
