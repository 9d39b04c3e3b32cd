package witness

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/mod/sumdb/note"

	"github.com/scribe-ledger/scribe/internal/security/cosig"
)

const (
	// MaxPolicyBytes is the maximum size of a policy file.
	MaxPolicyBytes = 256 << 10
	maxNamed       = 64 // maximum number of witnesses, and of groups; the capacity of a Set
	maxLogs        = 256
	none           = "none" // the quorum that needs no witness
)

// A PolicyError describes a problem in a policy file.
type PolicyError struct {
	Line    int // 0 if the problem concerns the whole file
	Problem string
}

func (e *PolicyError) Error() string {
	if e.Line == 0 {
		return "witness: the policy " + e.Problem
	}
	return fmt.Sprintf("witness: policy line %d: %s", e.Line, e.Problem)
}

// A parser parses a policy line by line.
type parser struct {
	policy Policy
	named  map[string]member
	used   map[string]int    // line on which each name was added to a group
	keys   map[string]string // name of each public key's owner, by kind and key
	line   int
}

// A member is what a name in the file refers to: a set containing one witness or one group.
type member struct{ witnesses, groups Set }

// ParsePolicy parses a policy file. Any error is a *PolicyError.
func ParsePolicy(text []byte) (*Policy, error) {
	if len(text) > MaxPolicyBytes {
		return nil, &PolicyError{0, fmt.Sprintf("has %d bytes, more than the limit of %d", len(text), MaxPolicyBytes)}
	}
	p := parser{named: make(map[string]member), used: make(map[string]int), keys: make(map[string]string)}
	for line := range bytes.Lines(text) {
		p.line++
		if problem := p.parseLine(string(bytes.TrimSuffix(line, []byte("\n")))); problem != "" {
			return nil, &PolicyError{p.line, problem}
		}
	}
	if p.policy.quorum.line == 0 {
		return nil, &PolicyError{0, `has no quorum line; add "quorum NAME" or "quorum none" to specify the required cosignatures`}
	}
	return &p.policy, nil
}

// parseLine parses one line and returns a description of its problem, or "".
func (p *parser) parseLine(line string) (problem string) {
	for i := range len(line) {
		switch c := line[i]; {
		case c == '\r':
			return "contains a carriage return; lines must end with a line feed only"
		case c < 0x20 && c != '\t', c == 0x7f:
			return fmt.Sprintf("contains the control character 0x%02x", c)
		}
	}
	words := strings.FieldsFunc(line, func(r rune) bool { return r == ' ' || r == '\t' })
	if len(words) == 0 || words[0][0] == '#' {
		return ""
	}
	switch args := words[1:]; words[0] {
	case "log":
		return p.parseLog(args)
	case "witness":
		return p.parseWitness(args)
	case "group":
		return p.parseGroup(args)
	case "quorum":
		return p.parseQuorum(args)
	}
	return fmt.Sprintf("unknown keyword %.40q; expected log, witness, group or quorum", words[0])
}

func (p *parser) parseLog(args []string) string {
	if len(args) < 1 || len(args) > 2 {
		return "expected: log KEY [URL]"
	}
	_, _, kind, key, err := cosig.SplitKey(args[0])
	if err != nil {
		return "the log's key " + err.Error()
	}
	if kind != cosig.TypeNote {
		return fmt.Sprintf("the log's key has unsupported type %d; this release supports only type 1 (Ed25519)", kind)
	}
	v, err := note.NewVerifier(args[0])
	if err != nil {
		return "the log key's name, id and key data do not match; copy the whole key again"
	}
	if problem := p.registerKey("log", key, v.Name()); problem != "" {
		return problem
	}
	if len(p.policy.Logs) == maxLogs {
		return fmt.Sprintf("there are more than %d logs", maxLogs)
	}
	p.policy.Logs = append(p.policy.Logs, Log{Verifier: args[0], Origin: v.Name(), URL: optionalArg(args, 1), Line: p.line})
	return ""
}

func (p *parser) parseWitness(args []string) string {
	if len(args) < 2 || len(args) > 3 {
		return "expected: witness NAME KEY [URL]"
	}
	key, err := ParseKey(args[1])
	if err != nil {
		return "witness " + quoteName(args[0]) + ": " + err.Error()
	}
	if problem := p.registerKey("witness", key.key.Public(), args[0]); problem != "" {
		return problem
	}
	i := len(p.policy.Witnesses)
	if problem := p.defineName(args[0], member{witnesses: Set(0).With(i)}, i); problem != "" {
		return problem
	}
	p.policy.Witnesses = append(p.policy.Witnesses, Witness{Name: args[0], Key: key, URL: optionalArg(args, 2), Line: p.line})
	return ""
}

func (p *parser) parseGroup(args []string) string {
	if len(args) < 3 {
		return "expected: group NAME all|any|NUMBER MEMBER..."
	}
	g := group{name: args[0], line: p.line}
	members := args[2:]
	switch args[1] {
	case "all":
		g.threshold = len(members)
	case "any":
		g.threshold = 1
	default:
		n, err := strconv.Atoi(args[1])
		if err != nil || strconv.Itoa(n) != args[1] || n < 1 || n > len(members) {
			return fmt.Sprintf("group %s has %d members, so its threshold must be all, any or a number from 1 to %d, not %.20q",
				quoteName(g.name), len(members), len(members), args[1])
		}
		g.threshold = n
	}
	for _, name := range members {
		m, ok := p.named[name]
		if !ok {
			return "no earlier line defines the witness or group " + quoteName(name)
		}
		if line := p.used[name]; line != 0 {
			return fmt.Sprintf("%s is already a group member on line %d and can count only once", quoteName(name), line)
		}
		p.used[name] = p.line
		g.witnesses |= m.witnesses
		g.groups |= m.groups
	}
	i := len(p.policy.groups)
	if problem := p.defineName(g.name, member{groups: Set(0).With(i)}, i); problem != "" {
		return problem
	}
	p.policy.groups = append(p.policy.groups, g)
	return ""
}

func (p *parser) parseQuorum(args []string) string {
	if len(args) != 1 {
		return "expected: quorum NAME, or quorum none"
	}
	if line := p.policy.quorum.line; line != 0 {
		return fmt.Sprintf("the quorum is already defined on line %d", line)
	}
	q := group{name: args[0], line: p.line}
	if args[0] != none {
		m, ok := p.named[args[0]]
		if !ok {
			return "no earlier line defines the witness or group " + quoteName(args[0])
		}
		q.threshold, q.witnesses, q.groups = 1, m.witnesses, m.groups
	}
	p.policy.quorum = q
	return ""
}

// defineName assigns a name to the i'th witness or group.
func (p *parser) defineName(name string, is member, i int) string {
	switch _, taken := p.named[name]; {
	case taken:
		return "the name " + quoteName(name) + " is already defined on an earlier line"
	case name == none:
		return `"none" cannot be the name of a witness or group`
	case i >= maxNamed:
		return fmt.Sprintf("there are more than %d witnesses or groups", maxNamed)
	}
	p.named[name] = is
	return ""
}

// registerKey rejects a public key that the file already uses for another log or witness, because
// one witness would count twice.
func (p *parser) registerKey(kind string, key []byte, name string) string {
	if other, ok := p.keys[kind+string(key)]; ok {
		return fmt.Sprintf("%s %s has the same public key as %s", kind, quoteName(name), quoteName(other))
	}
	p.keys[kind+string(key)] = name
	return ""
}

func optionalArg(args []string, i int) string {
	if i < len(args) {
		return args[i]
	}
	return ""
}

func quoteName(name string) string { return fmt.Sprintf("%.60q", name) }
