package cli

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/embedded"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestEmbeddedGrowsIntoCluster moves one ledger from a Go program to a node, back, and into a
// cluster. One trust file follows it throughout.
func TestEmbeddedGrowsIntoCluster(t *testing.T) {
	c := &e2e.Cluster{T: t, Dir: t.TempDir()}
	first := c.AddPeer()
	state := filepath.Join(t.TempDir(), "ledger.trust")
	var verifier string
	proofs := make(map[string]string)
	// useLedger checks what the earlier stages wrote, writes stage, and closes the client.
	useLedger := func(stage string, ledger *client.Client, err error) {
		t.Helper()
		testkit.NoError(t, err)
		keys, err := ledger.FetchVerifiers(t.Context())
		testkit.NoError(t, err)
		if verifier == "" {
			verifier = keys[0]
		}
		for key, proof := range proofs {
			v, err := ledger.Get(t.Context(), key, client.GetOptions{})
			if err != nil || string(v.Data) != key || v.Proven.Guarantee != client.Current || keys[0] != verifier {
				t.Fatalf("%s: %s is %+v under %q: %v", stage, key, v, keys, err)
			}
			_, err = client.CheckPortable(proof, keys...)
			testkit.NoError(t, err)
		}
		_, err = ledger.Put(t.Context(), stage, []byte(stage), client.PutOptions{})
		testkit.NoError(t, err)
		e, err := ledger.Verify(t.Context(), stage, client.VerifyOptions{})
		testkit.NoError(t, err)
		proofs[stage], err = e.Portable()
		testkit.NoError(t, errors.Join(err, ledger.Close()))
	}
	embed := func(stage string) {
		t.Helper()
		ledger, err := embedded.Open(first.Dir, embedded.WithStateFile(state))
		useLedger(stage, ledger, err)
	}
	connect := func(stage string, p *e2e.Peer) {
		t.Helper()
		ledger, err := client.New([]string{p.URL("")}, client.Options{StateFile: state})
		useLedger(stage, ledger, err)
	}

	embed("embedded")
	first.Start()
	c.AwaitReady(first)
	connect("node", first)
	first.Do("POST", "/v1/admin/seal", nil).WantStatus(200)
	if out := first.Evict(); len(out.Evicted) == 0 {
		t.Fatalf("%+v", out)
	}
	if _, err := embedded.Open(first.Dir); !errors.Is(err, embedded.ErrInUse) {
		t.Errorf("while the node runs: %v", err)
	}
	first.Stop()
	embed("embedded again")

	first.Start()
	c.AwaitReady(first)
	for range 2 {
		c.AddJoiner(first).Start()
	}
	c.AwaitReady(c.Nodes...)
	c.AwaitAgreement(c.Nodes...)
	connect("cluster", c.Nodes[2])
	for _, p := range c.Nodes {
		p.Kill()
		if _, err := embedded.Open(p.Dir); err == nil || !strings.Contains(err.Error(), "of a cluster") {
			t.Errorf("the directory of node %d: %v", p.ID, err)
		}
	}
}

func TestEmbeddedRejectsRegionMember(t *testing.T) {
	s := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_NODE_REGION=eu"}})
	e2e.Eventually(t, func() string {
		if !strings.Contains(string(s.Get("/cluster/members").Body), `"eu"`) {
			return "the region is not recorded yet"
		}
		return ""
	})
	s.Stop()
	if _, err := embedded.Open(s.Dir); err == nil || !strings.Contains(err.Error(), "in region eu") {
		t.Error(err)
	}
}

// TestEmbeddedGuide runs the program and the test of the guide in one test binary.
func TestEmbeddedGuide(t *testing.T) {
	const page = "docs/guides/embedded.md"
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(e2e.ReadPages(t)[page], -1)
	if len(blocks) != 2 {
		t.Fatalf("%s has %d Go blocks", page, len(blocks))
	}
	dir := t.TempDir()
	program, test := filepath.Join(dir, "main.go"), filepath.Join(dir, "main_test.go")
	testkit.NoError(t, os.WriteFile(program, []byte(blocks[0][1]), 0o600))
	testkit.NoError(t, os.WriteFile(test, []byte(blocks[1][1]+"\nfunc TestProgram(*testing.T) { main() }\n"), 0o600))
	out, err := exec.Command("go", "test", "-v", program, test).CombinedOutput() // runs in dir
	if err != nil || !strings.Contains(string(out), "entry 0: one book") || !strings.Contains(string(out), "PASS: TestOrder") {
		t.Errorf("%s: %v\n%s", page, err, out)
	}
}
