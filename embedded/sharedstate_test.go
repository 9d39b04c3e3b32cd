package embedded

import (
	"errors"
	"math/big"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/vfs"
)

// workers are clients of one ledger that share a state file, like the processes of a server.
type workers struct {
	t       *testing.T
	ledger  *localLedger
	file    string
	clients []*client.Client

	// These fields are about the requests of the first client.
	links         int    // the number of requests for a consistency proof
	before, after func() // run around its next request
}

// startWorkers returns three workers that have each seen another one change the state file.
func startWorkers(t *testing.T, dir string) *workers {
	w := &workers{t: t, file: filepath.Join(t.TempDir(), "trust")}
	w.start(dir)
	verifiers := w.ledger.node.SigningStatus().Keys[:1]
	for i := range 3 {
		c, err := client.New([]string{"http://localhost"}, client.Options{
			HTTPClient: &http.Client{Transport: workerTransport{w, i == 0}}, Verifiers: verifiers, StateFile: w.file,
		})
		testkit.NoError(t, err)
		w.clients = append(w.clients, c)
	}
	for i := range 9 {
		testkit.NoError(t, w.pay(i%3))
	}
	w.links = 0
	t.Cleanup(w.stop)
	return w
}

func (w *workers) start(dir string) {
	s, err := newSettings(nil)
	testkit.NoError(w.t, err)
	c, err := config.Load(nil, nil, os.ReadFile)
	testkit.NoError(w.t, err)
	c.Node.DataDir = dir
	useSmallLogFiles(&c)
	self, err := inspectDirectory(vfs.NewOS(), dir, s)
	testkit.NoError(w.t, err)
	w.ledger, err = startLedger(vfs.NewOS(), c, self, nil, s.logger)
	testkit.NoError(w.t, err)
}

func (w *workers) stop() { testkit.NoError(w.t, w.ledger.close()) }

func (w *workers) pay(worker int) error {
	_, _, err := w.clients[worker].Add(w.t.Context(), "a", big.NewInt(1), client.AddOptions{Prove: true})
	return err
}

type workerTransport struct {
	*workers
	isFirst bool
}

func (w workerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if w.isFirst && r.URL.Path == "/v1/proof/consistency" {
		w.links++
	}
	if !w.isFirst || w.before == nil {
		return w.ledger.RoundTrip(r)
	}
	w.before()
	w.before = nil
	defer w.after()
	return w.ledger.RoundTrip(r)
}

func TestWorkersLinkTheirPinsWithSharedHashes(t *testing.T) {
	edits := map[string]func(nodes []byte) []byte{
		"intact": func(nodes []byte) []byte { return nodes },
		"empty":  func([]byte) []byte { return nil },
		"torn":   func(nodes []byte) []byte { return append(nodes, 0) },
		"full":   func(nodes []byte) []byte { return append(make([]byte, 48<<15), nodes...) },
		"forged": func(nodes []byte) []byte {
			for i := 16; i < len(nodes); i += 48 {
				clear(nodes[i : i+32])
			}
			return nodes
		},
	}
	for name, edit := range edits {
		t.Run(name, func(t *testing.T) {
			w := startWorkers(t, t.TempDir())
			hashes := w.file + ".hashes"
			for i := range 6 {
				w.before = func() { testkit.NoError(t, w.pay(1)) }
				w.after = func() {
					if i%2 == 1 {
						testkit.NoError(t, w.pay(2))
					}
					nodes, err := os.ReadFile(hashes)
					testkit.NoError(t, err)
					testkit.NoError(t, os.WriteFile(hashes, edit(nodes), 0o600))
				}
				testkit.NoError(t, w.pay(0))
			}
			if (w.links == 0) != (name == "intact") {
				t.Errorf("6 payments requested %d consistency proofs", w.links)
			}
			info, err := os.Stat(hashes)
			testkit.NoError(t, err)
			if info.Size()%48 != 0 || info.Size() > 1<<20 {
				t.Errorf("the file of hashes has %d bytes", info.Size())
			}
		})
	}
}

func TestSharedHashesHideNoRollbackOrFork(t *testing.T) {
	dir := t.TempDir()
	w := startWorkers(t, dir)
	w.stop()
	old := copyDir(t, dir)
	w.start(dir)
	for range 9 {
		testkit.NoError(t, w.pay(2))
	}
	w.stop()
	w.start(old)
	_, err := w.clients[0].Get(t.Context(), "a", client.GetOptions{})
	if !errors.As(err, new(*client.RollbackError)) {
		t.Errorf("a read of the older copy: %v", err)
	}
	if err := w.pay(1); !errors.As(err, new(*client.RollbackError)) {
		t.Errorf("a write to the older copy: %v", err)
	}
	plain, err := client.New([]string{"http://localhost"}, client.Options{HTTPClient: &http.Client{Transport: w.ledger}})
	testkit.NoError(t, err)
	for range 20 {
		put(t, plain, "x", "")
	}
	_, err = w.clients[0].Get(t.Context(), "x", client.GetOptions{})
	if !errors.As(err, new(*client.ForkError)) {
		t.Errorf("a read of the fork: %v", err)
	}
}
