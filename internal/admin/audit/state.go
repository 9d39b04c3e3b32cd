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

// State is what an auditor remembers of a ledger between two runs: a few kilobytes. The zero State is that of a ledger that it has
// never seen.
type State struct {
	Keys       []string       // the log's public keys that it trusts, as sign.Key.Verifier returns them
	Given      []string       // the keys that it was given, which have led to these
	Checkpoint sign.Signed    // the newest one that it has accepted
	Source     string         // that has shown the checkpoint
	NoValues   bool           // some entries were audited without their values
	Edge       *tlog.Frontier // of the entries that were audited: a beginning of the checkpoint's
	// Sorted has the roots of segments whose entries were audited, and which the ledger has yet to record.
	Sorted []tlog.Descriptor
}

const (
	stateFormat = 1
	// MaxStateBytes bounds what is read as a state.
	MaxStateBytes = 256 << 10
	// maxSorted bounds the roots that are kept. One that is not is computed again when the ledger records it.
	maxSorted = 32
)

// ErrState says that a text is no state.
var ErrState = errors.New("it is no state of an audit")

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

// Audited is how many entries were.
func (s *State) Audited() uint64 {
	if s.Edge == nil {
		return 0
	}
	return s.Edge.Size()
}

func (s *State) edge() tlog.Frontier {
	if s.Edge == nil {
		return tlog.Frontier{}
	}
	return *s.Edge
}

// Encode returns the state as text.
func (s *State) Encode() []byte {
	edge := s.edge()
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

// DecodeState reads what Encode returns, and checks that its parts fit together. Every error is ErrState.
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
		return wrong("JSON", errors.New("there is more behind its end"))
	}
	if t.Format != stateFormat {
		return wrong("format", fmt.Errorf("%d, this program knows %d", t.Format, stateFormat))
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
		return wrong("frontier", errors.New("it is not that of the checkpoint"))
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
