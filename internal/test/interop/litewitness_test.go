package interop

import (
	"crypto/ed25519"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/torchwood"
	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// witness is a litewitness process.
type witness struct {
	process
	name, key, url, database string
}

// startWitness starts a witness that knows the ledgers with these verifier keys.
func startWitness(t *testing.T, name string, ledgers ...string) *witness {
	public, private, err := ed25519.GenerateKey(nil)
	testkit.NoError(t, err)
	verifier, err := torchwood.NewCosignatureVerifierFromKey(name+".example", public)
	testkit.NoError(t, err)
	sshKey, err := ssh.NewPublicKey(public)
	testkit.NoError(t, err)
	addr := freeAddr(t)
	w := &witness{name: name, key: verifier.String(), url: "http://" + addr, database: filepath.Join(t.TempDir(), "witness.db")}
	w.process = process{program: "interop/litewitness", args: []string{"-name", verifier.Name(), "-listen", addr, "-db", w.database,
		"-ssh-agent", startAgent(t, private), "-key", ssh.FingerprintSHA256(sshKey)}}
	for _, key := range ledgers {
		w.addLedger(t, key)
	}
	w.start(t)
	testkit.AwaitSuccess(t, func() error {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return w
}

// startAgent serves a private key as an SSH agent, which litewitness signs with, and returns the
// socket.
func startAgent(t *testing.T, key ed25519.PrivateKey) string {
	keys := agent.NewKeyring()
	testkit.NoError(t, keys.Add(agent.AddedKey{PrivateKey: key}))
	dir, err := os.MkdirTemp("", "agent") // t.TempDir may be too long for a socket's name
	testkit.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	l, err := net.Listen("unix", filepath.Join(dir, "socket"))
	testkit.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			_ = agent.ServeAgent(keys, conn) // until the witness is killed
			conn.Close()
		}
	}()
	return l.Addr().String()
}

// addLedger registers a ledger's verifier key, as a witness operator would.
func (w *witness) addLedger(t *testing.T, key string) {
	origin, _, _ := strings.Cut(key, "+")
	run(t, 0, "interop/witnessctl", "add-log", "-db", w.database, "-origin", origin)
	run(t, 0, "interop/witnessctl", "add-key", "-db", w.database, "-origin", origin, "-key", key)
}

// policyText returns a tlog-policy that requires all the witnesses. An empty key omits the log.
func policyText(key string, witnesses ...*witness) (text string) {
	if key != "" {
		text = "log " + key + "\n"
	}
	group := "group everyone all"
	for _, w := range witnesses {
		text += fmt.Sprintf("witness %s %s %s\n", w.name, w.key, w.url)
		group += " " + w.name
	}
	return text + group + "\nquorum everyone\n"
}

// awaitFault waits until the leader's metrics report a fault of a witness, and returns the leader.
func (c *cluster) awaitFault(t *testing.T, w *witness, fault string) (leader *node) {
	t.Helper()
	testkit.AwaitSuccess(t, func() error {
		leader = c.leader(t)
		if leader.metric(t, fmt.Sprintf("scribe_witness_trouble{trouble=%q,witness=%q}", fault, w.name)) != 1 {
			return fmt.Errorf("witness %s is not %s: %s", w.name, fault, leader.get(t, nil, "/health"))
		}
		return nil
	})
	return leader
}
