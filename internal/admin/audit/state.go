package audit

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// State is the few kilobytes that an auditor keeps between runs. The zero State represents a ledger
// that has never been audited.
type State struct {
	Keys       []string       // trusted public keys, in the format of sign.Key.Verifier
	Given      []string       // the originally supplied keys, from which Keys descend
	Checkpoint sign.Signed    // the newest accepted checkpoint
	Source     string         // name of the source of Checkpoint
	NoValues   bool           // some entries were audited without their values
	Edge       *tlog.Frontier // frontier of the audited entries, a prefix of the checkpoint
	// Sorted holds the roots of audited segments that the ledger has not recorded yet.
	Sorted []tlog.Descriptor
}

const (
	stateFormat = 1
	// MaxStateBytes is the maximum size of an encoded state.
	MaxStateBytes = 256 << 10
	// maxSorted limits the number of saved roots. An omitted root is recomputed when the ledger
	// records it.
	maxSorted = 32
)

// ErrState indicates that an encoded state is invalid.
var ErrState = errors.New("invalid audit state")

type stateText struct {
	Format     int          `json:"format"`
	Keys       []string     `json:"keys"`
	Checkpoint string       `json:"checkpoint"`
	Given      []string     `json:"given_keys"`
	Source     string       `json:"source"`
	NoValues   bool         `json:"no_values,omitempty"`
	Edge       string       `json:"frontier"`
	Sorted     []sortedText `json:"sorted,omitempty"`
}

type sortedText struct {
	ID   string `json:"segment"`
	Root string `json:"root"`
}

// Audited returns the number of audited entries.
func (s *State) Audited() uint64 {
	if s.Edge == nil {
		return 0
	}
	return s.Edge.Size()
}

func (s *State) currentFrontier() tlog.Frontier {
	if s.Edge == nil {
		return tlog.Frontier{}
	}
	return *s.Edge
}

// Encode returns the state as JSON.
func (s *State) Encode() []byte {
	edge := s.currentFrontier()
	t := stateText{Format: stateFormat, Keys: s.Keys, Given: s.Given, Checkpoint: s.Checkpoint.Note, Source: s.Source, NoValues: s.NoValues,
		Edge: base64.StdEncoding.EncodeToString(edge.Marshal())}
	for i := range s.Sorted {
		t.Sorted = append(t.Sorted, sortedText{s.Sorted[i].ID(), s.Sorted[i].Root.String()})
	}
	var b bytes.Buffer
	encode := json.NewEncoder(&b)
	encode.SetEscapeHTML(false)
	encode.SetIndent("", "  ")
	if err := encode.Encode(t); err != nil {
		panic("audit: " + err.Error()) // strings and numbers always encode
	}
	return b.Bytes()
}

// DecodeState parses the output of Encode and checks its consistency. Every error wraps ErrState.
func DecodeState(b []byte) (*State, error) {
	wrong := func(what string, err error) (*State, error) {
		return nil, fmt.Errorf("%w: %s: %w", ErrState, what, err)
	}
	if len(b) > MaxStateBytes {
		return wrong("its length", fmt.Errorf("%d bytes", len(b)))
	}
	var t stateText
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(&t); err != nil {
		return wrong("JSON", err)
	}
	if _, err := d.Token(); err != io.EOF {
		return wrong("JSON", errors.New("unexpected trailing data"))
	}
	if t.Format != stateFormat {
		return wrong("format", fmt.Errorf("got %d, this version supports %d", t.Format, stateFormat))
	}
	s := &State{Keys: t.Keys, Given: t.Given, Source: t.Source, NoValues: t.NoValues}
	c, err := sign.Open(t.Checkpoint, t.Keys...)
	if err != nil {
		return wrong("checkpoint", err)
	}
	s.Checkpoint = sign.Signed{Checkpoint: c, Note: t.Checkpoint}
	edge, err := base64.StdEncoding.Strict().DecodeString(t.Edge)
	if err != nil {
		return wrong("frontier", err)
	}
	if s.Edge, err = tlog.UnmarshalFrontier(edge); err != nil {
		return wrong("frontier", err)
	}
	if n := s.Edge.Size(); n > c.Size || n == c.Size && s.Edge.Root() != c.Root {
		return wrong("frontier", errors.New("does not match the checkpoint"))
	}
	if len(t.Sorted) > maxSorted {
		return wrong("sorted", fmt.Errorf("%d segments", len(t.Sorted)))
	}
	for _, x := range t.Sorted {
		first, last, err := tlog.ParseSegmentID(x.ID)
		if err != nil || last >= c.Size {
			return wrong("sorted", fmt.Errorf("segment %.40q", x.ID))
		}
		root, err := merkle.ParseHash(strings.ToLower(x.Root))
		if err != nil {
			return wrong("sorted", err)
		}
		s.Sorted = append(s.Sorted, tlog.Descriptor{FirstSeq: first, LastSeq: last, Entries: last - first + 1, Root: root})
	}
	return s, nil
}
