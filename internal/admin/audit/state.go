package audit

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// State is the few kilobytes that an auditor keeps between runs. The zero State represents a ledger
// that has never been audited.
type State struct {
	Keys       trust.Keys     // the audit accepts only keys without an expiry, so it needs no clock
	Pin        sign.Signed    // the newest checkpoint that any user of the state has accepted
	Accepted   []string       // see trust.State; the audit only preserves it
	Checkpoint sign.Signed    // the newest checkpoint that an audit has accepted; a prefix of Pin
	LastTime   *int64         // time of the last audited entry; nil if it is unknown
	Source     string         // name of the source of Checkpoint
	NoValues   bool           // some entries were audited without their values
	Edge       *tlog.Frontier // frontier of the audited entries, a prefix of the checkpoint
	// Sorted holds the roots of audited segments that the ledger has not recorded yet.
	Sorted []tlog.Descriptor

	indexes *indexState
	// nextExtract, if set, is the seq from which the audited entries have unchecked extract records or statuses.
	nextExtract *uint64
	rules       ruleProgress

	findings []Finding
	answers  map[string]logMark // see encodeRuns
	// isComplete indicates that no earlier version of the auditor, which has fewer checks, has audited any
	// entry. Those versions reject a state that has it, so only Options.Confirm sets it.
	isComplete bool
}

// restart discards the progress, so that the next step starts at entry 0. That step finds any
// remaining corruption again.
func (s *State) restart() {
	if hasDamage(s.findings) { // The definitions may come from modified entries.
		s.indexes, s.findings = nil, slices.DeleteFunc(slices.Clone(s.findings), Finding.isDamage)
	}
	s.Edge, s.Sorted, s.LastTime, s.NoValues, s.indexes = nil, nil, nil, false, s.indexes.restarted()
	s.nextExtract, s.rules = nil, ruleProgress{}
}

// maxSorted limits the number of saved roots. An omitted root is recomputed when the ledger records
// it.
const maxSorted = 32

// ErrState indicates that an encoded state is invalid.
var ErrState = trust.ErrInvalid

// progressText is the audit's part of a trust state.
type progressText struct {
	Checkpoint string       `json:"checkpoint"`
	Source     string       `json:"source"`
	NoValues   bool         `json:"no_values,omitempty"`
	Edge       string       `json:"frontier"`
	LastTime   *int64       `json:"last_time,omitempty"`
	Sorted     []sortedText `json:"sorted,omitempty"`
	Indexes    *indexState  `json:"indexes,omitempty"`

	NextExtract *uint64            `json:"next_extract,omitempty"`
	Rules       ruleProgress       `json:"rules,omitzero"`
	Findings    []Finding          `json:"findings,omitempty"`
	Answers     map[string]logMark `json:"answers,omitempty"`
	Complete    bool               `json:"complete,omitempty"`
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

// Encode returns the state as a trust state file.
func (s *State) Encode() []byte {
	edge := s.currentFrontier()
	t := progressText{LastTime: s.LastTime, Checkpoint: s.Checkpoint.Note, Source: s.Source, NoValues: s.NoValues,
		Edge: base64.StdEncoding.EncodeToString(edge.Marshal()), Indexes: s.indexes, NextExtract: s.nextExtract,
		Rules: s.rules, Findings: s.findings, Answers: s.answers, Complete: s.isComplete}
	for i := range s.Sorted {
		t.Sorted = append(t.Sorted, sortedText{s.Sorted[i].ID(), s.Sorted[i].Root.String()})
	}
	progress, err := json.Marshal(t)
	if err != nil {
		panic("audit: " + err.Error()) // strings and numbers always encode
	}
	if s.Checkpoint.Note == "" {
		progress = nil
	}
	return trust.State{Keys: s.Keys, Pin: s.Pin, Audit: progress, Accepted: s.Accepted}.Encode()
}

// DecodeState parses a trust state file and checks the consistency of the audit's progress. Every
// error wraps ErrState.
func DecodeState(b []byte) (*State, error) {
	shared, err := trust.Parse(b)
	if err != nil {
		return nil, err
	}
	return StateOf(shared)
}

// StateOf is like DecodeState for a parsed file.
func StateOf(shared trust.State) (*State, error) {
	wrong := func(what string, err error) (*State, error) {
		return nil, fmt.Errorf("%w: %s: %w", ErrState, what, err)
	}
	s := &State{Keys: shared.Keys, Pin: shared.Pin, Accepted: shared.Accepted}
	if shared.Audit == nil {
		// The file has only keys and a pin, so the audit starts at the first entry.
		return s, nil
	}

	// Unknown fields are rejected, because a field of a later version may restrict trust.
	var t progressText
	if err := trust.DecodeStrictly(shared.Audit, &t); err != nil {
		if json.Unmarshal(shared.Audit, &t) == nil { // It only has unknown fields.
			return wrong("audit", fmt.Errorf("%w; %w", err, trust.ErrLaterVersion))
		}
		return wrong("audit", err)
	}

	// Later checkpoints are compared with the pin, so the audited entries must lie on its history.
	// The file has no proof of that, so only a larger size, or another root at the same size, is
	// detected.
	c, _, err := tlog.ParseCheckpoint(t.Checkpoint)
	if err != nil {
		return wrong("checkpoint", err)
	}
	if c.Size > s.Pin.Size || (c.Size == s.Pin.Size && c.Root != s.Pin.Root) {
		return wrong("checkpoint", errors.New("the audited checkpoint is not covered by the pinned one"))
	}
	s.Checkpoint = sign.Signed{Checkpoint: c, Note: t.Checkpoint}
	s.Source, s.NoValues, s.LastTime = t.Source, t.NoValues, t.LastTime
	s.findings, s.answers, s.isComplete = t.Findings, t.Answers, t.Complete

	// The next audit starts at the frontier. A wrong one would skip entries, or accuse an honest
	// ledger. An unfinished audit can leave the frontier below the checkpoint, and its root cannot
	// then be compared here.
	edge, err := base64.StdEncoding.Strict().DecodeString(t.Edge)
	if err != nil {
		return wrong("frontier", err)
	}
	if s.Edge, err = tlog.UnmarshalFrontier(edge); err != nil {
		return wrong("frontier", err)
	}
	if n := s.Edge.Size(); n > c.Size || (n == c.Size && s.Edge.Root() != c.Root) {
		return wrong("frontier", errors.New("does not match the checkpoint"))
	}

	s.indexes = t.Indexes
	if s.indexes != nil {
		if err := s.indexes.parseDefinitions(); err != nil {
			return wrong("indexes", err)
		}
	}

	s.nextExtract = t.NextExtract

	// nextExtract is where the check of extracts and statuses resumes among the audited entries.
	if s.nextExtract != nil && *s.nextExtract >= s.Audited() {
		return wrong("next_extract", errors.New("is not an audited entry"))
	}

	s.rules = t.Rules
	if !s.rules.isWithin(s.Audited()) {
		return wrong("rules", errors.New("refer to entries that are not audited"))
	}

	// A saved root is used instead of reading its segment again. A segment that extends beyond the
	// checkpoint cannot have been verified, so it must not have one. An audit saves at most
	// maxSorted roots, so a longer list is not its output.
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
