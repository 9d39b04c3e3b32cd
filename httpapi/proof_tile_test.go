package httpapi

import (
	"compress/gzip"
	"fmt"
	"io"
	"strings"
	"testing"

	"golang.org/x/mod/sumdb/note"
	sumdb "golang.org/x/mod/sumdb/tlog"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

func TestCheckpoint(t *testing.T) {
	r := newTestServer(t, nil)
	r.model.put("a", "x")
	r.get("/checkpoint").wantProblem(t, 404, codeNoRoute)
	r.get("/checkpoint/key").wantProblem(t, 404, codeNoRoute)
	key := r.model.enableSigning(t)
	if p := r.get("/checkpoint/key").wantStatus(t, 200).wantHeaders(t, "Content-Type", "text/plain; charset=utf-8"); p.body != key.Verifier()+"\n" {
		t.Errorf("key %q", p.body)
	}
	p := r.get("/checkpoint").wantStatus(t, 200).wantHeaders(t, "Content-Type", "text/plain; charset=utf-8", "Cache-Control", "public, max-age=1")
	verifier, err := note.NewVerifier(key.Verifier())
	if err != nil {
		t.Fatal(err)
	}
	if n, err := note.Open([]byte(p.body), note.VerifierList(verifier)); err != nil || !strings.HasPrefix(n.Text, "example.com/ledger\n1\n") {
		t.Errorf("%+v, %v", n, err)
	}
	r.do("HEAD", "/checkpoint", "").wantStatus(t, 200).wantHeaders(t, "Content-Length", fmt.Sprint(len(p.body)))
	r.get("/checkpoint?consistency=stale").wantStatus(t, 200).wantHeaders(t, "X-Scribe-Applied", "0")
	r.do("POST", "/checkpoint", "").wantProblem(t, 405, codeMethodNotAllowed)
}

// TestTiles reads the log's tiles with golang.org/x/mod/sumdb/tlog at every signed size, and checks
// the entries against the leaves.
func TestTiles(t *testing.T) {
	r := newTestServer(t, nil)
	for i := range 600 {
		r.model.put(fmt.Sprint(i%50), strings.Repeat("x", i%7))
	}
	r.model.enableSigning(t)
	r.model.put("a", "not signed yet")
	signed := r.model.signing.state.Newest
	for _, size := range []int64{1, 255, 256, 257, 512, 599, 600} {
		root, err := sumdb.TreeHash(size, sumdb.TileHashReader(sumdb.Tree{N: 600, Hash: sumdb.Hash(signed.Root)}, &tileReader{r}))
		want, _ := merkle.RootAt(uint64(size), r.model.subtreeHash)
		if err != nil || root != sumdb.Hash(want) {
			t.Errorf("root of %d entries: %v, %v", size, root, err)
		}
	}
	for _, tile := range []string{"000", "001", "002.p/88", "002.p/1", "000.p/255"} {
		leaves := r.get("/tile/0/"+tile).wantStatus(t, 200).wantHeaders(t, "Content-Type", "application/octet-stream",
			"Cache-Control", "public, max-age=31536000, immutable").body
		p := r.get("/tile/entries/"+tile).wantStatus(t, 200).wantHeaders(t, "Content-Type", "application/octet-stream",
			"Cache-Control", "public, max-age=31536000, immutable", "Vary", "Accept-Encoding", "Content-Encoding", "")
		n := 0
		for b := []byte(p.body); len(b) > 0; n++ {
			size := int(b[0])<<8 | int(b[1])
			leaf := merkle.LeafHash(b[2 : 2+size])
			if _, err := tlog.ParseRecord(b[2 : 2+size]); err != nil || leaf != merkle.Hash([]byte(leaves[n*32:][:32])) {
				t.Fatalf("entry %d of bundle %s: %v", n, tile, err)
			}
			b = b[2+size:]
		}
		if n*32 != len(leaves) {
			t.Errorf("%d entries in bundle %s, %d bytes of hashes", n, tile, len(leaves))
		}
		packed := r.get("/tile/entries/"+tile, "Accept-Encoding: br, gzip;q=0.5").wantStatus(t, 200).wantHeaders(t, "Content-Encoding", "gzip")
		z, err := gzip.NewReader(strings.NewReader(packed.body))
		if err != nil {
			t.Fatal(err)
		}
		if b, err := io.ReadAll(z); err != nil || string(b) != p.body {
			t.Errorf("compressed bundle %s: %v", tile, err)
		}
		r.do("HEAD", "/tile/entries/"+tile, "").wantStatus(t, 200).wantHeaders(t, "Content-Length", fmt.Sprint(len(p.body)))
	}
	for _, target := range []string{"0/002.p/89", "0/002", "0/003.p/1", "1/000.p/3", "1/000", "2/000.p/1", "63/000", "entries/002.p/89",
		"entries/002", "0/0", "0/000.p/0", "0/000.p/256", "0/000.p/01", "64/000", "-1/000", "entries/x000/001", "0/%3000", "", "0", "0/000/",
		"entries/000.p/x"} {
		r.get("/tile/"+target).wantHeaders(t, "Cache-Control", "no-store").wantProblem(t, 404, codeNoRoute)
	}
	r.get("/tile/1/000.p/2").wantStatus(t, 200)
	r.get("/tile").wantProblem(t, 404, codeNoRoute)
	r.waitIdle()
}

// tileReader reads tiles over HTTP for package sumdb/tlog.
type tileReader struct{ r *testServer }

func (*tileReader) Height() int { return merkle.TileHeight }

func (*tileReader) SaveTiles([]sumdb.Tile, [][]byte) {}

func (t *tileReader) ReadTiles(tiles []sumdb.Tile) ([][]byte, error) {
	out := make([][]byte, len(tiles))
	for i, tile := range tiles {
		path := merkle.Tile{Level: tile.L, Index: uint64(tile.N), Width: tile.W}.Path()
		out[i] = []byte(t.r.get("/"+path).wantStatus(t.r.t, 200).body)
	}
	return out, nil
}

// TestProtectedTiles checks that responses to authenticated requests are not cacheable by shared
// caches.
func TestProtectedTiles(t *testing.T) {
	m := newModel()
	m.put("a", "x")
	m.enableSigning(t)
	ring := protectModel(t, m)
	api := New(Options{Backend: serving(m)})
	for target, want := range map[string]string{"/checkpoint": "private, max-age=1", "/tile/0/000.p/1": "private, max-age=31536000, immutable",
		"/tile/entries/000.p/1": "private, max-age=31536000, immutable"} {
		doRequest(api, "GET "+target, "", bearer(ring["auditor"])).wantStatus(t, 200).wantHeaders(t, "Cache-Control", want)
	}
}

// TestVerifyUnderCheckpoint checks that a proof uses the current signed checkpoint, and that
// proving a newer entry triggers a new signature.
func TestVerifyUnderCheckpoint(t *testing.T) {
	r := newTestServer(t, nil)
	r.model.put("a", "x")
	key := r.model.enableSigning(t)
	check := func(target string, size uint64) {
		t.Helper()
		var p proofJSON
		r.get(target).wantStatus(t, 200).decodeInto(t, &p)
		c, err := sign.Open(p.Ledger.Checkpoint, key.Verifier())
		if err != nil || c.Size != size || p.Ledger.TreeSize != size || p.Ledger.Root != c.Root.String() {
			t.Errorf("%s: %+v, %v", target, p.Ledger, err)
		}
	}
	r.model.put("b", "x")
	check("/verify/a", 1)
	check("/verify/b", 2)
	check("/verify/a", 2)
	if r.model.signing.signRequests != 1 {
		t.Errorf("%d signing requests", r.model.signing.signRequests)
	}
	r.model.signing.unavailable = true
	r.model.put("c", "x")
	var p proofJSON
	if r.get("/verify/c", acceptUnsigned).wantStatus(t, 200).decodeInto(t, &p); p.Ledger.TreeSize != 3 || p.Ledger.Checkpoint != "model\n\"note\"\n" {
		t.Errorf("without a signer: %+v", p.Ledger)
	}
	check("/verify/a", 2)
}

// TestWaitForCheckpoint checks that a write returns its proof, or the reason why there is none.
func TestWaitForCheckpoint(t *testing.T) {
	r := newTestServer(t, nil)
	key := r.model.enableSigning(t)
	r.put("/v1/kv/a", "x").wantStatus(t, 201)
	for i, p := range []reply{r.put("/v1/kv/a?wait=checkpoint", "x").wantStatus(t, 201), r.do("DELETE", "/v1/kv/a?wait=checkpoint", "").wantStatus(t, 200)} {
		m := p.decodeJSON(t)
		text, _ := m["proof"].(string)
		proof, err := tlog.ParseProof(text)
		if err != nil {
			t.Fatalf("%v in %s", err, p.body)
		}
		c, err := sign.Open(proof.Checkpoint, key.Verifier())
		if err != nil || proof.Index != uint64(i+1) || m["seq"] != float64(i+1) {
			t.Fatalf("%+v, %v", proof, err)
		}
		leaf := merkle.LeafHash(proof.Extra)
		if err := merkle.VerifyInclusion(leaf, proof.Index, c.Size, proof.Path, c.Root); err != nil || m["leaf_hash"] != leaf.String() {
			t.Error(err)
		}
	}
	batch := `{"ops":[{"op":"put","key":"a","value":"b"},{"op":"put","key":"b","value":"b"}]}`
	m := r.do("POST", "/v1/batch?wait=checkpoint", batch, "Content-Type: application/json").wantStatus(t, 201).decodeJSON(t)
	text, _ := m["checkpoint"].(string)
	if c, err := sign.Open(text, key.Verifier()); err != nil || c.Size != 5 {
		t.Errorf("%v, %v", m, err)
	}
	r.model.signing.unavailable = true
	m = r.put("/v1/kv/a?wait=checkpoint", "x").wantStatus(t, 201).decodeJSON(t)
	if proof, there := m["proof"]; proof != nil || !there || !strings.HasPrefix(fmt.Sprint(m["proof_missing"]), "the write succeeded, but ") {
		t.Errorf("%v", m)
	}
	m = r.do("POST", "/v1/batch?wait=checkpoint", batch, "Content-Type: application/json").wantStatus(t, 201).decodeJSON(t)
	if checkpoint, there := m["checkpoint"]; checkpoint != nil || !there || m["count"] != 2.0 {
		t.Errorf("%v", m)
	}
	size := len(r.model.log)
	for _, bad := range []string{"wait=", "wait=1", "wait=checkpoint&wait=checkpoint"} {
		r.put("/v1/kv/a?"+bad, "x").wantProblem(t, 400, codeBadRequest)
		r.do("POST", "/v1/batch?"+bad, batch, "Content-Type: application/json").wantProblem(t, 400, codeBadRequest)
	}
	if len(r.model.log) != size {
		t.Error("a rejected request wrote an entry")
	}
}

func TestAcceptsGzip(t *testing.T) {
	for text, want := range map[string]bool{"": false, "gzip": true, "br, GZIP": true, "gzip;q=0": false, "*": true, "*, gzip;q=0": false,
		"identity": false, "x-gzip;q=0.1": true, "*;q=0": false, "zgzip": false} {
		if got := acceptsGzip([]string{text}); got != want {
			t.Errorf("%q: %v", text, got)
		}
	}
	if acceptsGzip(nil) {
		t.Error("gzip is accepted without being requested")
	}
}
