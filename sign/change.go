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

// Change says which keys sign from now on. It travels, and stands in the ledger, as a signed note, so it says for itself who has
// agreed to it. Its text has a line for each field:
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
	After   uint64 // changes before this one: State.Changes by which it was judged
	Cluster string // the cluster that goes on with these keys
	Reason  Reason
	Former  Former // what a new origin goes on from; zero while the origin stays
	Keys    []Public
}

// Former is a log that another one goes on from: entries that it has signed behind Size may be gone.
type Former struct {
	Origin string
	Size   uint64      // entries that both have in common
	Root   merkle.Hash // of these entries, in a succession; else zero
}

// Reason is why keys change.
type Reason string

const (
	Founded  Reason = "founded"  // the ledger had no key
	Replaced Reason = "replaced" // an operator has given a new one; the keys before have signed the change, too
	Lost     Reason = "lost"     // the same, and nobody has the keys before any more
	Restored Reason = "restored" // the ledger was restored or recovered
)

const (
	changeTitle = "scribe ledger keys, version 1"
	timeLayout  = "2006-01-02T15:04:05.000000Z"
	// MaxKeys bounds the keys that a ledger has at a time.
	MaxKeys = 8
	// MaxChangeBytes bounds a change with its signatures.
	MaxChangeBytes = 16 << 10
	maxClusterID   = 64
)

// ErrChanged says that a change of the keys was judged by others than there are now.
var ErrChanged = errors.New("sign: the ledger's keys have changed since this change was judged")

// Sign returns the change as a note signed by these keys, one of c.Keys among them.
func (c *Change) Sign(keys ...*Key) (string, error) {
	if err := c.check(); err != nil {
		return "", err
	}
	signed, err := signText(c.text(), keys...)
	if err != nil {
		return "", err
	}
	_, _, err = ParseChange(signed)
	return signed, err
}

func (c *Change) text() string {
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

func (c *Change) check() error {
	if err := CheckOrigin(c.Origin); err != nil {
		return err
	}
	if c.Former != (Former{}) {
		if err := CheckOrigin(c.Former.Origin); err != nil {
			return err
		}
	}
	if end, ok := c.End(); ok && (c.Reason != Restored || end.Origin == c.Origin) {
		return errors.New("sign: only a ledger that goes on under a new origin ends the former one")
	}
	switch c.Reason {
	case Founded, Replaced, Lost, Restored:
	default:
		return fmt.Errorf("sign: a change of keys for the reason %.20q", c.Reason)
	}
	if len(c.Keys) == 0 || len(c.Keys) > MaxKeys {
		return fmt.Errorf("sign: a ledger has 1 to %d keys at a time, not %d", MaxKeys, len(c.Keys))
	}
	if c.Cluster == "" || len(c.Cluster) > maxClusterID || strings.ContainsAny(c.Cluster, " \n") {
		return fmt.Errorf("sign: a cluster id %.80q", c.Cluster)
	}
	for i, k := range c.Keys {
		v, err := note.NewVerifier(k.Verifier)
		if err != nil || v.Name() != c.Origin || k.Until < 0 {
			return fmt.Errorf("%w: public key %d of the change", ErrKey, i+1)
		}
		for _, other := range c.Keys[:i] {
			if other.Verifier == k.Verifier {
				return fmt.Errorf("%w: public key %d of the change is there twice", ErrKey, i+1)
			}
		}
	}
	return nil
}

// ParseChange reads what Sign returns. signed are those of verifiers, and of the change's own keys, whose signature it has; there is at
// least one of its own. Errors: tlog.ErrMalformed, ErrUnsigned.
func ParseChange(text string, verifiers ...string) (c Change, signed []string, err error) {
	malformed := func(what string) error { return fmt.Errorf("%w: change of keys: %s", tlog.ErrMalformed, what) }
	body, _, ok := strings.Cut(text, "\n\n")
	if len(text) > MaxChangeBytes || !ok {
		return c, nil, malformed("no signed note")
	}
	for i, line := range strings.Split(body, "\n") {
		name, value, _ := strings.Cut(line, " ")
		switch {
		case i == 0 && line != changeTitle:
			return c, nil, malformed("its first line")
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
			return c, nil, malformed("a line that it does not have")
		}
		if err != nil {
			return c, nil, malformed(name)
		}
	}
	if err := c.check(); err != nil {
		return c, nil, fmt.Errorf("%w: %w", tlog.ErrMalformed, err)
	}
	if c.text() != body+"\n" {
		return c, nil, malformed("not as it is written")
	}
	own := false
	for _, k := range c.Keys {
		if signedBy(text, k.Verifier) {
			own, signed = true, append(signed, k.Verifier)
		}
	}
	if !own {
		return c, nil, fmt.Errorf("%w: no new key has signed the change", ErrUnsigned)
	}
	for _, v := range verifiers {
		if signedBy(text, v) {
			signed = append(signed, v)
		}
	}
	return c, signed, nil
}

// changesBefore reads Change.After from a note without checking anything; 0 where it has none.
func changesBefore(text string) uint64 {
	_, text, _ = strings.Cut(text, "\nafter ")
	text, _, _ = strings.Cut(text, "\n")
	n, _ := strconv.ParseUint(text, 10, 64)
	return n
}

// signedBy says whether a note has a good signature of a key.
func signedBy(text, verifier string) bool {
	v, err := note.NewVerifier(verifier)
	if err != nil {
		return false
	}
	_, err = note.Open([]byte(text), note.VerifierList(v))
	return err == nil
}

// WithChange returns the state after a change of the keys has come through the log. Errors: those of ParseChange, and ErrChanged.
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
		next.Newest, next.Shown = s.Newest, s.Shown
	case s != nil && !s.Inherited(c.Cluster):
		return nil, fmt.Errorf("sign: the ledger's origin is %q for good, and not %q", s.Origin, c.Origin)
	}
	return next, nil
}
