package sign

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/tlog"
)

// State is what all members know of the ledger's signatures.
type State struct {
	Cluster string   // id of the cluster that decided on the keys
	Origin  string   // of all checkpoints that are signed from now on
	First   string   // the origin with which the ledger began; Origin, unless it was restored or recovered since
	Keys    []Public // that sign now, or have until their time was up
	Changes uint64   // how often the keys were changed; the first ones count as 1
	Newest  Signed   // the newest checkpoint that was signed
	Shown   Signed   // the newest one that is published as the ledger's; it lags Newest where witnesses sign, too
	// Restored is the note of the change by which the ledger went on after its last restore or recovery; empty for none.
	Restored string
	// Successions are the notes of the changes by which it went on after fail-overs, the oldest first; at most MaxSuccessions.
	Successions []string
}

// Public is a public key of the ledger.
type Public struct {
	Verifier string // see Key.Verifier
	Until    int64  // microseconds since the epoch when it ceases to sign; 0 for never
}

// Verifiers returns the keys that sign at a time, in microseconds since the epoch.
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

// Inherited says that another cluster has decided on the keys: the ledger was restored or recovered since, and may lack entries
// that were signed.
func (s *State) Inherited(cluster string) bool { return s != nil && s.Cluster != cluster }

// Generation orders the clusters that a ledger has had: it is 0 for the first, and for a later one the number of the change of keys with
// which it has begun, or will. All members of a cluster come to the same.
func (s *State) Generation(cluster string) uint64 {
	switch {
	case s.Inherited(cluster):
		return s.Changes + 1
	case s == nil || s.Restored == "":
		return 0
	}
	return changesBefore(s.Restored) + 1
}

// WithCheckpoint returns the state after a signed checkpoint of a ledger with size entries has come through the log. shown says that
// it is published. One that is not signed by the ledger, or is older than those that there are, changes nothing. Any other is given to
// compare, which says whether this member has the same root; errors are those of compare.
func (s *State) WithCheckpoint(text string, shown bool, size uint64, compare func(*tlog.Checkpoint) error) (*State, error) {
	if s == nil {
		return s, nil
	}
	verifiers := make([]string, len(s.Keys))
	for i, k := range s.Keys {
		verifiers[i] = k.Verifier
	}
	c, err := Open(text, verifiers...)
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

// stateText is how a State is stored, as JSON.
type stateText struct {
	Version  uint8        `json:"version"` // 1
	Cluster  string       `json:"cluster"`
	Origin   string       `json:"origin"`
	First    string       `json:"first_origin,omitempty"` // empty for the same
	Keys     []publicText `json:"keys"`
	Changes  uint64       `json:"changes"`
	Newest   string       `json:"newest,omitempty"`
	Shown    string       `json:"shown,omitempty"`
	Restored string       `json:"restored,omitempty"`

	Successions []string `json:"successions,omitempty"`
}

type publicText struct {
	Verifier string `json:"key"`
	Until    int64  `json:"until,omitempty"`
}

const stateVersion = 1

// Encode returns the state as text; empty for nil.
func (s *State) Encode() string {
	if s == nil {
		return ""
	}
	t := stateText{Version: stateVersion, Cluster: s.Cluster, Origin: s.Origin, Changes: s.Changes, Newest: s.Newest.Note, Shown: s.Shown.Note,
		Restored: s.Restored, Successions: s.Successions}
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

// Decode reads what Encode returns.
func Decode(text string) (*State, error) {
	if text == "" {
		return nil, nil
	}
	var t stateText
	d := json.NewDecoder(strings.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&t); err != nil || t.Version != stateVersion {
		return nil, fmt.Errorf("%w: the state of signatures, version %d", tlog.ErrMalformed, t.Version)
	}
	s := &State{Cluster: t.Cluster, Origin: t.Origin, First: cmp.Or(t.First, t.Origin), Changes: t.Changes, Restored: t.Restored,
		Successions: t.Successions}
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
		return nil, fmt.Errorf("%w: the state of signatures is not as it is written", tlog.ErrMalformed)
	}
	return s, nil
}

// Equal says whether two states are the same.
func (s *State) Equal(t *State) bool {
	return s == t || s != nil && t != nil && s.Cluster == t.Cluster && s.Origin == t.Origin && s.First == t.First && s.Changes == t.Changes &&
		slices.Equal(s.Keys, t.Keys) && s.Newest == t.Newest && s.Shown == t.Shown && s.Restored == t.Restored &&
		slices.Equal(s.Successions, t.Successions)
}
