package audit

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// TestInconsistentProgress covers state files with which an audit could skip entries, or trust
// a root that it has not computed.
func TestInconsistentProgress(t *testing.T) {
	f := filledFeed(t)
	var state *State
	requireClean(t, f.resume(&state, Options{}))
	size := state.Audited()

	for want, edit := range map[string]func(*State){
		"not covered by the pinned one": func(s *State) {
			f.size = 10
			var earlier *State
			f.resume(&earlier, Options{})
			s.Pin = earlier.Pin
		},
		"does not match the checkpoint": func(s *State) { s.Edge = new(tlog.Frontier); s.Edge.AppendLeaves(make([]merkle.Hash, size)) },
		"wrong length":                  func(s *State) { s.indexes = &indexState{Secret: []byte{1}} },
		"is not an audited entry":       func(s *State) { s.nextExtract = &size },
		"sorted: segment":               func(s *State) { s.Sorted = []tlog.Descriptor{{LastSeq: size}} },
		" segments":                     func(s *State) { s.Sorted = make([]tlog.Descriptor, maxSorted+1) },
	} {
		edited := *state
		edit(&edited)
		if _, err := DecodeState(edited.Encode()); !errors.Is(err, ErrState) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// FuzzState checks that a decoded state round-trips and is consistent.
func FuzzState(f *testing.F) {
	l := newLedger(f)
	l.Fill(300)
	l.publish()
	_, s := l.audit(nil, Options{})
	f.Add(s.Encode())
	f.Add(bytes.Replace(s.Encode(), []byte(`"format": 2`), []byte(`"format": 3`), 1))
	f.Add([]byte("{}"))
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := DecodeState(b)
		if err != nil {
			if !errors.Is(err, ErrState) {
				t.Errorf("another error: %v", err)
			}
			return
		}
		again, err := DecodeState(s.Encode())
		if err != nil || !bytes.Equal(again.Encode(), s.Encode()) {
			t.Errorf("%s is read as %s, %v", b, s.Encode(), err)
		}
		if s.Audited() > s.Checkpoint.Size {
			t.Errorf("%d of %d entries are audited", s.Audited(), s.Checkpoint.Size)
		}
	})
}
