//go:build sdk

package sdk

import (
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/test/dishonest"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

const dishonestStepsPerSeed = 50

var (
	firstSeed = flag.Uint64("from", 1, "the first seed of the dishonest and the failing relay")
	seedCount = flag.Uint64("seeds", 2, "the number of seeds of each relay")
)

// sdkDishonestRelay runs the search of package dishonest with each SDK, against a real node. The model
// test runs it with the Go client.
func sdkDishonestRelay(t *testing.T) {
	for _, l := range languages {
		if l.command == nil {
			continue
		}
		ops := dishonest.LibraryOps
		if l.name == "typescript" {
			ops = slices.Concat(ops, dishonest.TypeScriptOps)
		}
		t.Run(l.name, func(t *testing.T) {
			for seed := *firstSeed; seed < *firstSeed+*seedCount; seed++ {
				t.Run(fmt.Sprint(seed), func(t *testing.T) { searchWithDriver(t, l.newDriver(t), ops, seed) })
			}
		})
	}
}

func searchWithDriver(t *testing.T, d *driver, ops []dishonest.Op, seed uint64) {
	node := &restorableNode{t: t, masterKey: e2e.NewMasterKeyFile(t)}
	node.start("")
	relay := dishonest.NewRelay()
	server := httptest.NewServer(relay)
	t.Cleanup(server.Close)
	reached := map[string]int{}
	dishonest.Search(t, dishonest.Options{
		Environment: dishonest.Environment{Node: node, Restore: node.restore},
		Seed:        seed, Steps: dishonestStepsPerSeed, Relay: relay, Client: relayedDriver{d, server.URL, ops},
		Reached: reached, IsVerbose: *seedCount == 1,
	})
	t.Logf("reached: %v", reached)
}

// A restorableNode sends requests to a node, or to the one that was restored in its place.
type restorableNode struct {
	t         *testing.T
	masterKey e2e.MasterKeyFile
	current   atomic.Pointer[e2e.Process]
}

func (n *restorableNode) start(dir string) {
	env := append(e2e.SharedDirStore(n.t), n.masterKey.Env())
	n.current.Store(e2e.Start(n.t, e2e.Options{Dir: dir, Env: env, Quiet: true}))
}

func (n *restorableNode) restore(from objstore.Store, adminKey string) {
	n.current.Load().Kill()
	dir := filepath.Join(n.t.TempDir(), "data")
	_, err := backup.Restore(n.t.Context(), from, backup.RestoreOptions{FS: vfs.NewOS(), Dir: dir, NodeID: 1})
	testkit.NoError(n.t, err)
	n.start(dir)
	n.current.Load().Key.Store(&adminKey)
	n.current.Load().AwaitSigned()
	for _, mark := range []string{"erasures", "access", "holds"} {
		n.current.Load().Do("POST", "/v1/admin/checklist?mark="+mark, nil).WantStatus(200)
	}
}

// RoundTrip implements http.RoundTripper.
func (n *restorableNode) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.URL.Host, r.Host = n.current.Load().Addr, ""
	return http.DefaultTransport.RoundTrip(r)
}

// A relayedDriver is the dishonest.Client for an SDK.
type relayedDriver struct {
	*driver
	relayURL string
	ops      []dishonest.Op // the calls that the SDK has
}

// Open implements dishonest.Client. It gives the client its pin in a state file.
func (d relayedDriver) Open(id dishonest.Identity) {
	options := sdkRequest{"verify": []string{id.VerifierKey}, "access_key": id.AccessKey, "attempts": 2,
		"unproven_writes": id.UnprovenWrites}
	if id.Pin.Origin != "" {
		file := filepath.Join(d.t.TempDir(), "ledger.trust")
		pinned, err := client.New([]string{d.relayURL}, client.Options{Verifiers: []string{id.VerifierKey}, Pin: id.Pin})
		testkit.NoError(d.t, err)
		testkit.NoError(d.t, pinned.SaveState(d.t.Context(), file))
		options["state_file"] = file
	}
	d.open(options, d.relayURL)
}

// Supports implements dishonest.Client.
func (d relayedDriver) Supports(c dishonest.Call) bool {
	return slices.Contains(d.ops, c.Op) && !c.InclusionOnly
}

// Do implements dishonest.Client.
func (d relayedDriver) Do(c dishonest.Call) (result dishonest.Result) {
	d.decode(sdkRequest{"op": "relayed", "call": c}, &result)
	return result
}
