package interop

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/transparency-dev/merkle/proof"
	"github.com/transparency-dev/merkle/rfc6962"
	tessera "github.com/transparency-dev/tessera/client"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// testTesseraFsck runs Tessera's fsck, which rebuilds the tree from each node's bundles and
// compares every tile.
func (l *ledger) testTesseraFsck(t *testing.T) {
	// The program always exits with 0, so check its output.
	const passed, failed = "Successfully fsck'd log with size ", "fsck failed"
	keyFile := writeFile(t, run(t, 0, "scribe", "checkpoint", "--verifier-key", "--endpoint", l.node(0).url))
	fsck := func(url string) string {
		return run(t, 0, "interop/fsck", "-ui=false", "-N=2", "-public_key", keyFile, "-storage_url", url)
	}
	for _, n := range l.nodes {
		out := fsck(n.url)
		_, verdict, _ := strings.Cut(out, passed)
		var size int64
		if _, err := fmt.Sscan(verdict, &size); err != nil || size < l.tree.N || strings.Contains(out, failed) {
			t.Errorf("node %d, with at least %d entries:\n%s", n.id, l.tree.N, out)
		}
	}

	// One changed bit shows that the program can fail.
	last := fmt.Sprintf("/tile/entries/%03d", l.tree.N/256-1)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response, body, err := l.node(0).send("GET", r.URL.Path, "")
		if err != nil {
			t.Error(err)
			return
		}
		if r.URL.Path == last {
			body[len(body)-1] ^= 1
		}
		w.WriteHeader(response.StatusCode)
		_, _ = w.Write(body)
	}))
	defer proxy.Close()
	if out := fsck(proxy.URL); strings.Contains(out, passed) || !strings.Contains(out, failed) {
		t.Errorf("with a changed entry:\n%s", out)
	}
}

// testTesseraClient follows the growing ledger with checkpoints from one node and tiles from
// another, as if behind a load balancer.
func (l *ledger) testTesseraClient(t *testing.T) {
	ctx, random := t.Context(), rand.New(rand.NewPCG(1, 1))
	fetcher := func(n *node) *tessera.HTTPFetcher {
		u, err := url.Parse(n.url)
		testkit.NoError(t, err)
		f, err := tessera.NewHTTPFetcher(u, nil)
		testkit.NoError(t, err)
		return f
	}
	for i := range l.nodes {
		checkpoints, tiles := tessera.UnilateralConsensus(fetcher(l.node(i)).ReadCheckpoint), fetcher(l.node(i+1))
		tracker, err := tessera.NewLogStateTracker(ctx, tiles.ReadTile, nil, l.key.verifier, origin, checkpoints)
		testkit.NoError(t, err)
		first := tracker.Latest().Size
		testkit.AwaitSuccess(t, func() error {
			_, _, _, err := tracker.Update(ctx) // checks consistency
			if testkit.NoError(t, err); tracker.Latest().Size == first {
				return fmt.Errorf("the checkpoint stays at %d entries", first)
			}
			return nil
		})
		latest := tracker.Latest()
		builder, err := tessera.NewProofBuilder(ctx, latest.Size, tiles.ReadTile)
		testkit.NoError(t, err)
		for range 20 {
			seq := random.Uint64N(uint64(l.tree.N))
			bundle, err := tessera.GetEntryBundle(ctx, tiles.ReadEntryBundle, seq/256, latest.Size)
			testkit.NoError(t, err)
			record := bundle.Entries[seq%256]
			if !bytes.Equal(record, l.records[seq]) {
				t.Fatalf("entry %d is %x, want %x", seq, record, l.records[seq])
			}
			path, err := builder.InclusionProof(ctx, seq)
			testkit.NoError(t, err)
			testkit.NoError(t, proof.VerifyInclusion(rfc6962.DefaultHasher, seq, latest.Size, rfc6962.DefaultHasher.HashLeaf(record), path, latest.Hash))
		}
	}
}
