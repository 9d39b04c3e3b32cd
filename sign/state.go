package sign

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/tlog"
)

// State is the replicated state of the ledger's signatures.
type State struct {
	Cluster string   // ID of the cluster that set the keys
	Origin  string   // origin of all future checkpoints
	First   string   // the ledger's first origin; equals Origin unless it was restored or recovered
	Keys    []Public // current keys, including expired ones
	Changes uint64   // number of key changes, including the one that set the first keys
	Newest  Signed   // the latest signed checkpoint
	Shown   Signed   // the latest published checkpoint; lags Newest while awaiting witnesses
	// Restored is the note of the change that followed the latest restore or recovery, or empty if
	// there was none.
	Restored string
	// Successions holds the notes of the changes that followed failovers, oldest first, up to
	// MaxSuccessions.
	Successions []string
	// Audits holds the confirmations of this origin, largest first.
	Audits []Audit
}

// Public is one of the ledger's public keys.
type Public struct {
	Verifier string // see Key.Verifier
	Until    int64  // expiry in microseconds since the epoch, or 0 for never
}

// Verifiers returns the keys that are valid at time now, in microseconds since the epoch.
func (s *State) Verifiers(now int64) []string {
	if s == nil {
		return nil
	}
	var out []string
	for _, k := range s.Keys {
		if k.Until == 0 || now < k.Until {
			out = append(out, k.Verifier)
		}
	}
	return out
}

// Inherited reports whether a different cluster set the keys. If so, the ledger has since been
// restored or recovered and may lack entries that were signed.
func (s *State) Inherited(cluster string) bool { return s != nil && s.Cluster != cluster }

// Generation orders the clusters that have hosted the ledger. It is 0 for the first cluster. For a
// later cluster, it is the number of that cluster's first key change, even if the change has not
// been made yet. All members of a cluster compute the same value.
func (s *State) Generation(cluster string) uint64 {
	switch {
	case s.Inherited(cluster):
		return s.Changes + 1
	case s == nil || s.Restored == "":
		return 0
	}
	return changesBefore(s.Restored) + 1
}

// WithCheckpoint returns the state after applying a committed signed checkpoint to a ledger of size
// entries. shown indicates that the checkpoint is published. A checkpoint has no effect if the
// ledger did not sign it, if it has more than size entries, or if it would replace neither Newest
// nor Shown. Any other checkpoint is passed to compare, which checks it against this member's root.
// Only errors from compare are returned.
func (s *State) WithCheckpoint(text string, shown bool, size uint64, compare func(*tlog.Checkpoint) error) (*State, error) {
	return (*KeyCache)(nil).WithCheckpoint(s, text, shown, size, compare)
}

// WithCheckpoint is like [State.WithCheckpoint].
func (kc *KeyCache) WithCheckpoint(
	s *State, text string, shown bool, size uint64, compare func(*tlog.Checkpoint) error,
) (*State, error) {
	if s == nil {
		return s, nil
	}
	verifiers := make([]string, len(s.Keys))
	for i, k := range s.Keys {
		verifiers[i] = k.Verifier
	}
	c, err := kc.Open(text, verifiers...)
	if err != nil || c.Origin != s.Origin || c.Size > size {
		return s, nil
	}
	newer, show := c.Size > s.Newest.Size, shown && c.Size >= s.Shown.Size
	if !newer && !show {
		return s, nil
	}
	if err := compare(&c); err != nil {
		return nil, err
	}
	next := *s
	if newer {
		next.Newest = Signed{c, text}
	}
	if show {
		next.Shown = Signed{c, text}
	}
	return &next, nil
}

// stateText is the JSON encoding of a State.
type stateText struct {
	Version  uint8        `json:"version"` // always 1
	Cluster  string       `json:"cluster"`
	Origin   string       `json:"origin"`
	First    string       `json:"first_origin,omitempty"` // empty if equal to Origin
	Keys     []publicText `json:"keys"`
	Changes  uint64       `json:"changes"`
	Newest   string       `json:"newest,omitempty"`
	Shown    string       `json:"shown,omitempty"`
	Restored string       `json:"restored,omitempty"`

	Successions []string `json:"successions,omitempty"`
	Audits      []Audit  `json:"audits,omitempty"` // from feature level 7
}

type publicText struct {
	Verifier string `json:"key"`
	Until    int64  `json:"until,omitempty"`
}

const stateVersion = 1

// Encode returns the state as text, or "" for a nil State.
func (s *State) Encode() string {
	if s == nil {
		return ""
	}
	t := stateText{Version: stateVersion, Cluster: s.Cluster, Origin: s.Origin, Changes: s.Changes, Newest: s.Newest.Note, Shown: s.Shown.Note,
		Restored: s.Restored, Successions: s.Successions, Audits: s.Audits}
	if s.First != s.Origin {
		t.First = s.First
	}
	for _, k := range s.Keys {
		t.Keys = append(t.Keys, publicText(k))
	}
	b, err := json.Marshal(t)
	if err != nil {
		panic("sign: " + err.Error()) // strings and numbers always encode
	}
	return string(b)
}

// Decode parses the output of Encode.
func Decode(text string) (*State, error) {
	if text == "" {
		return nil, nil
	}
	var t stateText
	d := json.NewDecoder(strings.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&t); err != nil || t.Version != stateVersion {
		return nil, fmt.Errorf("%w: signature state of version %d", tlog.ErrMalformed, t.Version)
	}
	s := &State{Cluster: t.Cluster, Origin: t.Origin, First: cmp.Or(t.First, t.Origin), Changes: t.Changes, Restored: t.Restored,
		Successions: t.Successions, Audits: t.Audits}
	for _, k := range t.Keys {
		s.Keys = append(s.Keys, Public(k))
	}
	for _, c := range []struct {
		text string
		to   *Signed
	}{{t.Newest, &s.Newest}, {t.Shown, &s.Shown}} {
		if c.text == "" {
			continue
		}
		read, _, err := tlog.ParseCheckpoint(c.text)
		if err != nil {
			return nil, err
		}
		*c.to = Signed{read, c.text}
	}
	if s.Encode() != text {
		return nil, fmt.Errorf("%w: signature state is not in canonical form", tlog.ErrMalformed)
	}
	return s, nil
}

// Equal reports whether s and t are the same state.
func (s *State) Equal(t *State) bool {
	return s == t || (s != nil && t != nil && s.Cluster == t.Cluster && s.Origin == t.Origin && s.First == t.First && s.Changes == t.Changes &&
		slices.Equal(s.Keys, t.Keys) && s.Newest == t.Newest && s.Shown == t.Shown && s.Restored == t.Restored &&
		slices.Equal(s.Successions, t.Successions) && slices.Equal(s.Audits, t.Audits))
}
