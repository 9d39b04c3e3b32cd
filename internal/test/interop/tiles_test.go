package interop

import (
	"bytes"
	"net/http"
	"testing"

	"filippo.io/torchwood"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const (
	binaryType = "application/octet-stream"
	immutable  = "public, max-age=31536000, immutable"
	bundles    = -1 // the level of entry bundles in package tlog
)

// testHeaders checks content types, caching and compression against C2SP tlog-tiles.
func (l *ledger) testHeaders(t *testing.T) {
	for _, c := range []struct {
		path, accept            string
		status                  int
		kind, caching, encoding string
	}{
		{"/checkpoint", "gzip", 200, "text/plain; charset=utf-8", "public, max-age=1", ""},
		{"/tile/0/000", "gzip", 200, binaryType, immutable, ""},
		{"/tile/entries/000", "gzip", 200, binaryType, immutable, "gzip"},
		{"/tile/entries/000", "identity", 200, binaryType, immutable, ""},
		{"/tile/0/x001/000", "gzip", 404, "application/problem+json", "no-store", ""},
		{"/tile/2/000.p/2", "gzip", 404, "application/problem+json", "no-store", ""},
		{"/tile/entries/999.p/1", "gzip", 404, "application/problem+json", "no-store", ""},
	} {
		for _, n := range l.nodes {
			for _, method := range []string{"GET", "HEAD"} {
				r, _ := n.do(t, method, c.path, "", "Accept-Encoding", c.accept)
				if h := r.Header; r.StatusCode != c.status || h.Get("Content-Type") != c.kind || h.Get("Cache-Control") != c.caching ||
					h.Get("Content-Encoding") != c.encoding {
					t.Errorf("node %d, %s: %s %v, want %+v", n.id, method, r.Status, h, c)
				}
			}
		}
	}
}

// testEveryWidth reads every width of all upper tiles, and of the level-0 tiles and bundles at the
// ends of the tree and of each segment.
func (l *ledger) testEveryWidth(t *testing.T) {
	ends := map[int64]bool{0: true, (l.tree.N - 1) / 256: true}
	for _, s := range l.node(0).segments(t) {
		ends[s.Last/256] = true
	}
	for _, tile := range tlog.NewTiles(torchwood.TileHeight, 0, l.tree.N) {
		if tile.L == 0 && !ends[tile.N] {
			continue
		}
		for ; tile.W > 0; tile.W-- {
			hashes, err := tlog.ReadTileData(tile, l.hashes)
			testkit.NoError(t, err)
			l.checkTile(t, tile, hashes)
			if tile.L == 0 {
				l.checkTile(t, tlog.Tile{H: tile.H, L: bundles, N: tile.N, W: tile.W}, l.bundle(t, tile))
			}
		}
	}
}

// bundle encodes the records under a level-0 tile.
func (l *ledger) bundle(t *testing.T, tile tlog.Tile) (out []byte) {
	for _, record := range l.records[tile.N*256:][:tile.W] {
		var err error
		out, err = torchwood.AppendTileEntry(out, record)
		testkit.NoError(t, err)
	}
	return out
}

func (l *ledger) checkTile(t *testing.T, tile tlog.Tile, want []byte) {
	n, path := l.node(tile.W), "/"+torchwood.TilePath(tile)
	r, got := n.do(t, "GET", path, "")
	if r.StatusCode != http.StatusOK || r.Header.Get("Content-Type") != binaryType || r.Header.Get("Cache-Control") != immutable {
		t.Fatalf("node %d, %s: %s %v", n.id, path, r.Status, r.Header)
	}
	if !bytes.Equal(got, want) {
		t.Fatalf("node %d, %s: its %d bytes are not the %d that the records give", n.id, path, len(got), len(want))
	}
}
