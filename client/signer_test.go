package client

import (
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// signer configures how a fake signs.
type signer struct {
	keys          []*sign.Key // if empty, checkpoints are unsigned
	shown         string      // the response of /checkpoint; empty means the newest size
	changes       []string
	consistencies int  // requests
	declines      bool // to sign answers
}

func ledgerKey(t testing.TB, seed byte) *sign.Key {
	t.Helper()
	k, err := sign.NewKey(origin, rand.NewChaCha8([32]byte{seed}))
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// signedFake returns a filled fake with a signing key, and a client that trusts the key.
func signedFake(t *testing.T, o Options) (*fake, *Client, *sign.Key) {
	f, _ := newFake(t)
	fill(f)
	k := ledgerKey(t, 1)
	f.signer.keys = []*sign.Key{k}
	if o.Verifiers == nil {
		o.Verifiers = []string{k.Verifier()}
	}
	return f, f.client(o), k
}

func (f *fake) checkpoint(size uint64) string {
	c := tlog.Checkpoint{Origin: origin, Size: size, Root: merkle.RootOf(f.leaves[:size])}
	if len(f.signer.keys) > 0 {
		c.Origin = f.signer.keys[0].Origin()
	}
	text, err := c.Text()
	if len(f.signer.keys) > 0 {
		text, err = sign.Checkpoint(&c, f.signer.keys...)
	}
	if err != nil {
		f.t.Error(err)
	}
	return text
}

func (f *fake) signed(w http.ResponseWriter, path string) {
	switch {
	case path == "/checkpoint/key/changes":
		f.send(w, path, 200, map[string]any{"changes": f.signer.changes})
	case path == "/checkpoint/key" && len(f.signer.keys) > 0:
		for _, k := range f.signer.keys {
			io.WriteString(w, k.Verifier()+"\n")
		}
	case path == "/checkpoint" && f.signer.shown != "":
		io.WriteString(w, f.signer.shown)
	case path == "/checkpoint" && len(f.signer.keys) > 0:
		io.WriteString(w, f.checkpoint(uint64(len(f.leaves))))
	default:
		f.problem(w, 404, "no_route", nil)
	}
}

func (f *fake) asked() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.signer.consistencies
}

// change returns a signed change of the fake's signing keys, as the ledger stores it.
func change(t *testing.T, after uint64, keys []sign.Public, by ...*sign.Key) string {
	t.Helper()
	c := sign.Change{Origin: origin, After: after, Cluster: "c", Reason: sign.Replaced, Keys: keys}
	text, err := c.Sign(by...)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func public(k *sign.Key, until time.Time) sign.Public {
	p := sign.Public{Verifier: k.Verifier()}
	if !until.IsZero() {
		p.Until = until.UnixMicro()
	}
	return p
}

// flip replaces one character of a text with a different base64 character.
func flip(s string, at int) string {
	c := "A"
	if s[at] == 'A' {
		c = "B"
	}
	return s[:at] + c + s[at+1:]
}

func lastSignature(note string) int { return strings.LastIndex(note, " ") + 20 }

// redate recomputes an entry's leaf hash after a change.
func (f *fake) redate(seq uint64) {
	e := &f.all[seq]
	e.LeafHash = merkle.LeafHash(f.record(e))
	f.leaves[seq] = e.LeafHash
}

// resign signs a checkpoint under another origin.
func resign(t *testing.T, note string, k *sign.Key) string {
	t.Helper()
	c, _, err := tlog.ParseCheckpoint(note)
	if err != nil {
		t.Fatal(err)
	}
	c.Origin = k.Origin()
	text, err := sign.Checkpoint(&c, k)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// addProof adds the proof of a new entry to its receipt.
func (f *fake) addProof(doc map[string]any, e *Entry) {
	if len(f.signer.keys) == 0 {
		doc["proof"], doc["proof_missing"] = nil, "nobody can sign"
		return
	}
	size := uint64(len(f.leaves))
	path, err := merkle.InclusionProof(e.Seq, size, nodes(f.leaves))
	if err != nil {
		f.t.Error(err)
	}
	p := tlog.Proof{Extra: f.record(e), Index: e.Seq, Path: path, Checkpoint: f.checkpoint(size)}
	if doc["proof"], err = p.Text(); err != nil {
		f.t.Error(err)
	}
}
