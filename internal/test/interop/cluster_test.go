package interop

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"filippo.io/torchwood"
	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

const origin = "example.com/judged"

// ledgerKey is a key for the origin, made by package note.
type ledgerKey struct {
	private, public string
	verifier        note.Verifier
	signed          torchwood.Policy // wants this key's signature, and no witness
}

func newKey(t *testing.T) *ledgerKey {
	private, public, err := note.GenerateKey(rand.Reader, origin)
	check(t, err)
	verifier, err := note.NewVerifier(public)
	check(t, err)
	return &ledgerKey{private, public, verifier, parsePolicy(t, "log "+public+"\nquorum none\n")}
}

func parsePolicy(t *testing.T, text string) torchwood.Policy {
	t.Helper()
	policy, err := torchwood.ParsePolicy([]byte(text))
	check(t, err)
	return policy
}

// cluster is a ledger whose nodes all have its key, and share a folder as their object store.
type cluster struct {
	key   *ledgerKey
	nodes []*node
	store string
}

// startCluster starts so many nodes, with more settings from env, and waits until they are ready.
func startCluster(t *testing.T, size int, key *ledgerKey, env ...string) *cluster {
	c := &cluster{key: key, store: t.TempDir()}
	env = append([]string{
		"SCRIBE_SIGNING_KEY_FILE=" + writeFile(t, key.private+"\n"),
		"SCRIBE_TIER_DIR=" + c.store,
		"SCRIBE_TIER_POLICY_FETCH_READS=0", // cold segments stay cold, however much the judges read
		"SCRIBE_STORAGE_COMPACT_FAN_IN=0",
		"SCRIBE_RAFT_ELECTION_MIN=3s", // a busy machine causes no election: some judges do not retry
		"SCRIBE_RAFT_ELECTION_MAX=6s",
	}, env...)
	var founders []string
	for id := 1; id <= size; id++ {
		listen, raft := freeAddr(t), freeAddr(t)
		args := []string{"--node-id", strconv.Itoa(id), "--data-dir", t.TempDir(), "--listen", listen, "--raft-listen", raft}
		c.nodes = append(c.nodes, &node{process{program: "scribe-node", args: args, env: env}, id, "http://" + listen})
		founders = append(founders, fmt.Sprintf("%d=%s", id, raft))
	}
	for _, n := range c.nodes {
		if size > 1 {
			n.args = append(n.args, "--initial-cluster", strings.Join(founders, ","))
		}
		n.start(t)
	}
	for _, n := range c.nodes {
		n.get(t, nil, "/readyz")
	}
	return c
}

// node spreads a number over the nodes.
func (c *cluster) node(i int) *node { return c.nodes[i%len(c.nodes)] }

func (c *cluster) running() (out []*node) {
	for _, n := range c.nodes {
		if n.cmd != nil {
			out = append(out, n)
		}
	}
	return out
}

func (c *cluster) leader(t *testing.T) (leader *node) {
	t.Helper()
	eventually(t, func() error {
		var status struct{ Role string }
		for _, leader = range c.running() {
			if leader.get(t, &status, "/cluster/status"); status.Role == "leader" {
				return nil
			}
		}
		return fmt.Errorf("none of %d nodes leads", len(c.running()))
	})
	return leader
}

// awaitCheckpoint waits until /checkpoint of every running node covers an entry and satisfies a policy. It returns the last node's tree.
func (c *cluster) awaitCheckpoint(t *testing.T, seq int64, policy torchwood.Policy) (tree tlog.Tree) {
	t.Helper()
	for _, n := range c.running() {
		eventually(t, func() error {
			_, text := n.do(t, "GET", "/checkpoint", "")
			checkpoint, _, err := torchwood.VerifyCheckpoint(text, policy)
			if tree = checkpoint.Tree; err != nil || tree.N <= seq {
				return fmt.Errorf("node %d has no checkpoint for entry %d (%v):\n%s", n.id, seq, err, text)
			}
			return nil
		})
	}
	return tree
}

// keepWriting has each node take puts of a key, which may end with a query, until the test ends.
func (c *cluster) keepWriting(t *testing.T, key string, interval time.Duration) {
	var writers sync.WaitGroup
	t.Cleanup(writers.Wait)
	for _, n := range c.nodes {
		writers.Go(func() {
			for tick := time.Tick(interval); t.Context().Err() == nil; <-tick {
				response, body, err := n.send("PUT", "/v1/kv/"+key, "meanwhile")
				if err != nil || response.StatusCode != http.StatusCreated && response.StatusCode < http.StatusServiceUnavailable {
					t.Errorf("a write to node %d: %v %s", n.id, err, body)
					return
				}
			}
		})
	}
}
