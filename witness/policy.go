package witness

import (
	"errors"
	"fmt"
	"math/bits"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/cosig"
	"github.com/scribe-ledger/scribe/sign"
)

// ErrUnsatisfied indicates that a checkpoint lacks cosignatures that the policy requires.
var ErrUnsatisfied = errors.New("cosignatures are missing")

// A Policy is a parsed C2SP tlog-policy file. It lists the trusted logs and the cosignatures that
// their checkpoints need.
type Policy struct {
	Logs      []Log
	Witnesses []Witness

	groups []group // in file order; members always precede their group
	quorum group   // has one member, or none if no cosignature is required
}

// A Log is a log that the policy trusts.
type Log struct {
	Verifier string // in the form returned by sign.Key.Verifier
	Origin   string // first line of its checkpoints
	URL      string
	Line     int // line number in the file
}

// A Witness is a party that checks logs for consistency and cosigns their checkpoints.
type Witness struct {
	Name string // local to the file; signatures use the key's name
	Key  Key
	URL  string // where to send checkpoints; empty if the file has none
	Line int
}

// A Set is a set of a policy's witnesses, by index in Policy.Witnesses, or of its groups.
type Set uint64

// Has reports whether the set contains i.
func (s Set) Has(i int) bool { return s>>i&1 == 1 }

// With returns the set with i added.
func (s Set) With(i int) Set { return s | 1<<i }

// Len returns the number of elements in the set.
func (s Set) Len() int { return bits.OnesCount64(uint64(s)) }

// A group has signed a checkpoint once threshold of its members have.
type group struct {
	name      string
	threshold int
	witnesses Set
	groups    Set // by index in Policy.groups
	line      int
}

// countSigned returns the number of members that have signed.
func (g *group) countSigned(signed, groups Set) int {
	return (g.witnesses & signed).Len() + (g.groups & groups).Len()
}

// Satisfied reports whether cosignatures from the given witnesses satisfy the policy.
func (p *Policy) Satisfied(signed Set) bool {
	return p.quorum.countSigned(signed, p.signedGroups(signed)) >= p.quorum.threshold
}

// signedGroups returns the groups that have reached their thresholds.
func (p *Policy) signedGroups(signed Set) (groups Set) {
	for i := range p.groups {
		if g := &p.groups[i]; g.countSigned(signed, groups) >= g.threshold {
			groups = groups.With(i)
		}
	}
	return groups
}

// Lacks describes what the policy still requires, given cosignatures from these witnesses. It
// returns "" if they suffice.
func (p *Policy) Lacks(signed Set) string {
	groups := p.signedGroups(signed)
	if p.quorum.countSigned(signed, groups) >= p.quorum.threshold {
		return ""
	}
	var out []string
	count := p.quorum.groups // the groups that the quorum depends on
	for i := len(p.groups) - 1; i >= 0; i-- {
		if g := &p.groups[i]; count.Has(i) && !groups.Has(i) {
			count |= g.groups
			out = append(out, fmt.Sprintf("%s has %d of %d", g.name, g.countSigned(signed, groups), g.threshold))
		}
	}
	if len(out) == 0 { // the quorum is a single witness
		return p.quorum.name + " has not signed"
	}
	return strings.Join(out, ", ")
}

// Signers returns the witnesses that have cosigned c. An invalid signature that claims one of their
// keys is an error, because other verifiers would reject the checkpoint too.
func (p *Policy) Signers(c *sign.Signed) (Set, error) {
	text, err := c.Text()
	if err != nil {
		return 0, err
	}
	_, lines, _ := strings.Cut(c.Note, "\n\n")
	var signed Set
	for i := range p.Witnesses {
		w := &p.Witnesses[i]
		switch _, err := w.Key.findCosignature(text, lines); err {
		case nil:
			signed = signed.With(i)
		case cosig.ErrNotSigned:
		default:
			return 0, fmt.Errorf("witness %s: %w", w.Name, err)
		}
	}
	return signed, nil
}

// Open parses a checkpoint and checks that it is signed by one of the policy's logs and by enough
// witnesses. If there are verifiers, one of them must also have signed it, and the policy need not
// list a log. Open returns the same errors as sign.Open, or ErrUnsatisfied.
func (p *Policy) Open(note string, verifiers ...string) (sign.Signed, error) {
	if len(p.Logs) > 0 && len(verifiers) > 0 {
		if _, err := sign.Open(note, verifiers...); err != nil {
			return sign.Signed{}, err
		}
		verifiers = nil
	}
	for i := range p.Logs {
		verifiers = append(verifiers, p.Logs[i].Verifier)
	}
	c, err := sign.Open(note, verifiers...)
	if err != nil {
		return sign.Signed{}, err
	}
	signed := sign.Signed{Checkpoint: c, Note: note}
	have, err := p.Signers(&signed)
	if err != nil {
		return sign.Signed{}, fmt.Errorf("%w: %w", ErrUnsatisfied, err)
	}
	if lacks := p.Lacks(have); lacks != "" {
		return sign.Signed{}, fmt.Errorf("%w: %s", ErrUnsatisfied, lacks)
	}
	return signed, nil
}
