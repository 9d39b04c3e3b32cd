package witness

import (
	"errors"
	"fmt"
	"math/bits"
	"strings"

	"github.com/scribe-ledger/scribe/sign"
)

// ErrUnsatisfied says that witnesses which a policy asks for have not signed a checkpoint.
var ErrUnsatisfied = errors.New("cosignatures are missing")

// Policy says which logs are known, and whose cosignatures make a checkpoint of theirs count: a C2SP tlog-policy file.
type Policy struct {
	Logs      []Log
	Witnesses []Witness

	groups []group // in the order of the file: each has members that stand before it
	quorum group   // of one member, or of none, which every checkpoint has
}

// Log is a log whose checkpoints count.
type Log struct {
	Verifier string // its key, as sign.Key.Verifier returns it
	Origin   string // first line of its checkpoints
	URL      string
	Line     int // of the file
}

// Witness is somebody who looks after logs, and says so by cosignatures.
type Witness struct {
	Name string // in the file alone; its signatures have that of the key
	Key  Key
	URL  string // where it is sent checkpoints; empty where the file has none
	Line int
}

// Set is a set of the witnesses of a policy, by their place in Policy.Witnesses; or of its groups.
type Set uint64

// Has says whether the set has a witness.
func (s Set) Has(i int) bool { return s>>i&1 == 1 }

// With returns the set with one more witness.
func (s Set) With(i int) Set { return s | 1<<i }

// Len is the number of witnesses in the set.
func (s Set) Len() int { return bits.OnesCount64(uint64(s)) }

// group has signed a checkpoint once threshold of its members have.
type group struct {
	name      string
	threshold int
	witnesses Set
	groups    Set // by their place in Policy.groups
	line      int
}

// reached counts the members that have signed.
func (g *group) reached(signed, groups Set) int {
	return (g.witnesses & signed).Len() + (g.groups & groups).Len()
}

// Satisfied says whether the cosignatures of these witnesses are enough.
func (p *Policy) Satisfied(signed Set) bool {
	return p.quorum.reached(signed, p.reached(signed)) >= p.quorum.threshold
}

// reached returns the groups that have signed.
func (p *Policy) reached(signed Set) (groups Set) {
	for i := range p.groups {
		if g := &p.groups[i]; g.reached(signed, groups) >= g.threshold {
			groups = groups.With(i)
		}
	}
	return groups
}

// Lacks says in words what these witnesses leave the policy to wait for; empty when they are enough.
func (p *Policy) Lacks(signed Set) string {
	groups := p.reached(signed)
	if p.quorum.reached(signed, groups) >= p.quorum.threshold {
		return ""
	}
	var out []string
	count := p.quorum.groups // the groups that the quorum depends on
	for i := len(p.groups) - 1; i >= 0; i-- {
		if g := &p.groups[i]; count.Has(i) && !groups.Has(i) {
			count |= g.groups
			out = append(out, fmt.Sprintf("%s has %d of %d", g.name, g.reached(signed, groups), g.threshold))
		}
	}
	if len(out) == 0 { // the quorum is one witness
		return p.quorum.name + " has not signed"
	}
	return strings.Join(out, ", ")
}

// Signers returns the witnesses that have cosigned a signed checkpoint. A signature that says to be of one of them, and is not, is an
// error, since nobody else would take the checkpoint either.
func (p *Policy) Signers(c *sign.Signed) (Set, error) {
	text, err := c.Text()
	if err != nil {
		return 0, err
	}
	_, lines, _ := strings.Cut(c.Note, "\n\n")
	var signed Set
	for i := range p.Witnesses {
		w := &p.Witnesses[i]
		switch _, err := w.Key.find(text, lines); err {
		case nil:
			signed = signed.With(i)
		case errNotSigned:
		default:
			return 0, fmt.Errorf("witness %s: %w", w.Name, err)
		}
	}
	return signed, nil
}

// Open reads a checkpoint that one of the policy's logs has signed, and enough of its witnesses. Where the policy names no log, the
// caller says whose keys count. Errors: those of sign.Open, and ErrUnsatisfied.
func (p *Policy) Open(note string, verifiers ...string) (sign.Signed, error) {
	if len(p.Logs) > 0 {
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
