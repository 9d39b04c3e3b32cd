package fuzz

import (
	"bytes"
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/ledger/prove"
)

// tryManifest runs a program on a ledger's manifest, decodes it, and opens the ledger with it.
func tryManifest(t testing.TB, code []byte) {
	valid := validLedger()
	tr := &trial{t: t, done: run(takeManifestApart(valid.state), program(code))}
	file := tr.done.files[0].data
	var state *manifest.State
	var err error
	tr.bounded("Decode", len(file), func() { state, err = manifest.Decode(file) })
	if err != nil {
		if !errors.As(err, new(*manifest.DecodeError)) {
			tr.fail("Decode error = %v, want a corruption error", err)
		}
		return
	}
	if !bytes.Equal(state.Encode(), file) {
		tr.fail("the manifest encodes to other bytes")
	}
	if !tr.done.sealed && !bytes.Equal(file, valid.state.Encode()) {
		tr.fail("Decode accepted a corrupt manifest")
	}
	for seq := range min(state.TreeSize, 64) {
		if g, ok := state.Segment(seq); !ok || seq < g.FirstSeq || seq > g.LastSeq {
			tr.fail("of %d entries, no segment holds entry %d: %+v", state.TreeSize, seq, g)
		}
	}
	l, err := valid.open(file)
	if err != nil {
		return
	}
	defer l.Close()
	if _, root := l.Root(); root == valid.root {
		tr.readAll(provingLedger{l, prove.New(l)}, valid)
	} else if l.NextSeq() >= uint64(len(valid.entries)) {
		tr.fail("the ledger has root %s of %d entries", root, l.NextSeq())
	}
}

func TestManifestTakenApart(t *testing.T) {
	s := validLedger().state
	if got := run(takeManifestApart(s), nil).files[0].data; !bytes.Equal(got, s.Encode()) {
		t.Errorf("%q is joined to %q", s.Encode(), got)
	}
	l, err := validLedger().open(s.Encode())
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	tryManifest(t, nil)
}

// TestManifests is a short run of FuzzManifest.
func TestManifests(t *testing.T) {
	draw(1, 2000, func(_ uint8, code []byte) { tryManifest(t, code) })
}

func FuzzManifest(f *testing.F) {
	draw(2, 50, func(_ uint8, code []byte) { f.Add(code) })
	f.Fuzz(func(t *testing.T, code []byte) { tryManifest(t, code) })
}
