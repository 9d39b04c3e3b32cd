package sign

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/mod/sumdb/note"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A Change sets the ledger's signing keys. It is transmitted and stored as a signed note, so it
// carries the proof of who approved it. Its text has one line per field:
//
//	scribe ledger keys, version 1
//	origin example.com/ledger
//	after 1
//	cluster 5fd4…
//	reason replaced
//	key example.com/ledger+1f3a…+AQ…
//	key example.com/ledger+99c0…+AT… until 2027-01-31T00:00:00.000000Z
type Change struct {
	Origin  string
	After   uint64 // number of earlier changes: the State.Changes that it was validated against
	Cluster string // the cluster that uses these keys
	Reason  Reason
	Former  Former // the log that a new origin continues from; zero if the origin is unchanged
	Keys    []Public
}

// Former identifies the log that a new origin continues from. Entries that the former log signed
// beyond Size may be lost.
type Former struct {
	Origin string
	Size   uint64      // number of entries that the two logs share
	Root   merkle.Hash // root of those entries in a succession; otherwise zero
}

// Reason is the reason for a key change.
type Reason string

const (
	Founded  Reason = "founded"  // the ledger had no key
	Replaced Reason = "replaced" // an operator supplied a new key, and the previous keys signed the change
	Lost     Reason = "lost"     // an operator supplied a new key, and the previous keys are lost
	Restored Reason = "restored" // the ledger was restored or recovered
)

const (
	changeTitle = "scribe ledger keys, version 1"
	timeLayout  = "2006-01-02T15:04:05.000000Z"
	// MaxKeys is the maximum number of keys that a ledger can have at one time.
	MaxKeys = 8
	// MaxChangeBytes is the maximum size of a change with its signatures.
	MaxChangeBytes = 16 << 10
	maxClusterID   = 64
)

// ErrChanged indicates that a key change was validated against keys that are no longer current.
var ErrChanged = errors.New("sign: the ledger's keys have changed since this change was validated")

// Sign returns the change as a note signed by keys, which must include one of c.Keys.
func (c *Change) Sign(keys ...*Key) (string, error) {
	if err := c.validate(); err != nil {
		return "", err
	}
	signed, err := signText(c.noteText(), keys...)
	if err != nil {
		return "", err
	}
	_, _, err = ParseChange(signed)
	return signed, err
}

func (c *Change) noteText() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\norigin %s\nafter %d\ncluster %s\nreason %s\n", changeTitle, c.Origin, c.After, c.Cluster, c.Reason)
	if c.Former != (Former{}) {
		fmt.Fprintf(&b, "former %s %d\n", c.Former.Origin, c.Former.Size)
	}
	if end, ok := c.End(); ok {
		fmt.Fprintf(&b, "ends %s\n", end.Root)
	}
	for _, k := range c.Keys {
		b.WriteString("key " + k.Verifier)
		if k.Until != 0 {
			b.WriteString(" until " + time.UnixMicro(k.Until).UTC().Format(timeLayout))
		}
		b.WriteString("\n")
	}
	return b.String()
}

// validate checks the fields of a change, but not who has signed it. Clients ignore a change that
// fails; see "Keys" in docs/reference/format/trust.md.
func (c *Change) validate() error {
	if err := CheckOrigin(c.Origin); err != nil {
		return err
	}
	if c.Former != (Former{}) {
		if err := CheckOrigin(c.Former.Origin); err != nil {
			return err
		}
	}

	// Clients reject every checkpoint beyond the end of an origin. A change that ended its own
	// origin would make them reject the ledger that it continues.
	end, endsOrigin := c.End()
	if endsOrigin && (c.Reason != Restored || end.Origin == c.Origin) {
		return errors.New("sign: only a restored ledger that continues under a new origin can end the previous one")
	}

	switch c.Reason {
	case Founded, Replaced, Lost, Restored:
	default:
		return fmt.Errorf("sign: unknown key change reason %.20q", c.Reason)
	}
	if len(c.Keys) == 0 || len(c.Keys) > MaxKeys {
		return fmt.Errorf("sign: a ledger must have 1 to %d keys, got %d", MaxKeys, len(c.Keys))
	}

	// The id is one word of the note's text, in which a newline would start another field.
	if c.Cluster == "" || len(c.Cluster) > maxClusterID || strings.ContainsAny(c.Cluster, " \n") {
		return fmt.Errorf("sign: invalid cluster id %.80q", c.Cluster)
	}

	// A key signs for the origin in its name, so a key with another name would extend the ledger's
	// trust to another log. A key that was listed twice could have two different expiries.
	for i, k := range c.Keys {
		v, err := note.NewVerifier(k.Verifier)
		if err != nil || v.Name() != c.Origin || k.Until < 0 {
			return fmt.Errorf("%w: public key %d of the change", ErrKey, i+1)
		}
		for _, other := range c.Keys[:i] {
			if other.Verifier == k.Verifier {
				return fmt.Errorf("%w: public key %d of the change is a duplicate", ErrKey, i+1)
			}
		}
	}
	return nil
}

// ParseChange parses the output of Sign. The result signed lists the keys that have validly signed
// the change. Only verifiers and the keys in the change itself are considered. At least one of the
// keys in the change must have signed it. ParseChange may return tlog.ErrMalformed or ErrUnsigned.
func ParseChange(text string, verifiers ...string) (c Change, signed []string, err error) {
	malformed := func(what string) error { return fmt.Errorf("%w: key change: %s", tlog.ErrMalformed, what) }
	body, _, ok := strings.Cut(text, "\n\n")
	if len(text) > MaxChangeBytes || !ok {
		return c, nil, malformed("not a signed note")
	}

	// An unknown line is rejected, because it could restrict the change in a way that this version
	// would not enforce.
	for i, line := range strings.Split(body, "\n") {
		name, value, _ := strings.Cut(line, " ")
		switch {
		case i == 0 && line != changeTitle:
			return c, nil, malformed("invalid first line")
		case i == 0:
		case name == "origin":
			c.Origin = value
		case name == "after":
			c.After, err = strconv.ParseUint(value, 10, 64)
		case name == "cluster":
			c.Cluster = value
		case name == "reason":
			c.Reason = Reason(value)
		case name == "former":
			origin, size, _ := strings.Cut(value, " ")
			c.Former.Origin = origin
			c.Former.Size, err = strconv.ParseUint(size, 10, 64)
		case name == "ends":
			c.Former.Root, err = merkle.ParseHash(value)
		case name == "key" && len(c.Keys) < MaxKeys:
			key, until, limited := strings.Cut(value, " until ")
			k := Public{Verifier: key}
			if limited {
				var t time.Time
				t, err = time.Parse(timeLayout, until)
				k.Until = t.UnixMicro()
			}
			c.Keys = append(c.Keys, k)
		default:
			return c, nil, malformed("unexpected line")
		}
		if err != nil {
			return c, nil, malformed(name)
		}
	}

	if err := c.validate(); err != nil {
		return c, nil, fmt.Errorf("%w: %w", tlog.ErrMalformed, err)
	}

	// The loop accepts lines that are repeated or out of order, and numbers with leading zeros.
	// Another parser could read such a text differently, so only the text that Sign writes is
	// valid.
	if c.noteText() != body+"\n" {
		return c, nil, malformed("not in canonical form")
	}

	// The signature of a listed key shows that the author holds that key. It does not make the
	// change trusted, because anyone can list a key of their own. HandOver and Succeed decide that
	// from the signers.
	own := false
	for _, k := range c.Keys {
		if isSignedBy(text, k.Verifier) {
			own = true
			signed = append(signed, k.Verifier)
		}
	}
	if !own {
		return c, nil, fmt.Errorf("%w: no new key has signed the change", ErrUnsigned)
	}
	for _, v := range verifiers {
		if isSignedBy(text, v) {
			signed = append(signed, v)
		}
	}
	return c, signed, nil
}

// changesBefore extracts Change.After from a note without validating it. It returns 0 if there is
// none.
func changesBefore(text string) uint64 {
	_, text, _ = strings.Cut(text, "\nafter ")
	text, _, _ = strings.Cut(text, "\n")
	n, _ := strconv.ParseUint(text, 10, 64)
	return n
}

// isSignedBy reports whether the note has a valid signature by the verifier's key.
func isSignedBy(text, verifier string) bool {
	v, err := note.NewVerifier(verifier)
	if err != nil {
		return false
	}
	_, err = note.Open([]byte(text), note.VerifierList(v))
	return err == nil
}

// WithChange returns the state after applying a committed key change. It returns the same errors as
// ParseChange, or ErrChanged. It also returns an error if the change sets a new origin although the
// state is not inherited (see [State.Inherited]).
func (s *State) WithChange(text string) (*State, error) {
	c, _, err := ParseChange(text)
	if err != nil {
		return nil, err
	}
	next := &State{Cluster: c.Cluster, Origin: c.Origin, First: cmp.Or(c.Former.Origin, c.Origin), Keys: c.Keys, Changes: c.After + 1}
	if s != nil {
		next.First, next.Restored, next.Successions = s.First, s.Restored, s.Successions
	}
	if _, ok := c.End(); ok {
		kept := next.Successions[max(0, len(next.Successions)+1-MaxSuccessions):]
		next.Successions = append(slices.Clone(kept), text)
	}
	if c.Reason == Restored {
		next.Restored = text
	}
	switch {
	case s == nil && c.After != 0, s != nil && c.After != s.Changes:
		return nil, ErrChanged
	case s != nil && s.Origin == c.Origin:
		next.Newest, next.Shown, next.Audits = s.Newest, s.Shown, s.Audits
	case s != nil && !s.Inherited(c.Cluster):
		return nil, fmt.Errorf("sign: the ledger's origin is permanently %q and cannot change to %q", s.Origin, c.Origin)
	}
	return next, nil
}
