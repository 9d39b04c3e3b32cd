package witness

import (
	"fmt"
	"net/url"
	"strings"

	"github.com/scribe-ledger/scribe/sign"
)

// Askable says why a ledger cannot gather the cosignatures that the policy asks for; a *PolicyError.
func (p *Policy) Askable() error {
	var all Set
	var without []string
	for i := range p.Witnesses {
		w := &p.Witnesses[i]
		if w.URL == "" {
			without = append(without, quoted(w.Name))
			continue
		}
		if problem := checkURL(w.URL); problem != "" {
			return &PolicyError{w.Line, fmt.Sprintf("the URL of witness %s %s", quoted(w.Name), problem)}
		}
		all = all.With(i)
	}
	if !p.Satisfied(all) {
		return &PolicyError{p.quorum.line, fmt.Sprintf("the quorum cannot be met: there is no URL behind the key of %s, where this ledger could "+
			"send its checkpoints", strings.Join(without, ", "))}
	}
	return nil
}

// checkURL says what is wrong with the URL of a witness. The URL itself is not repeated: it may hold a password.
func checkURL(text string) string {
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		return "is not one of http or https"
	case u.User != nil:
		return "has a user or a password; witnesses take none"
	case u.RawQuery != "" || u.Fragment != "":
		return "has something behind a ? or #; it is the prefix of the path /add-checkpoint"
	}
	return ""
}

// Names says why a policy is not for a ledger that has had one of these origins; a *PolicyError. A policy that names no log is for all,
// and so is one for a ledger of which nothing is known. A ledger that was restored goes on below the origin that it had.
func (p *Policy) Names(origins ...string) error {
	if len(p.Logs) == 0 || len(origins) == 0 {
		return nil
	}
	for i := range p.Logs {
		for _, o := range origins {
			if l := &p.Logs[i]; o == l.Origin || strings.HasPrefix(o, l.Origin+"/") {
				return nil
			}
		}
	}
	return &PolicyError{p.Logs[0].Line, fmt.Sprintf("the policy is for the log %s, and this ledger is %s", quoted(p.Logs[0].Origin), quoted(origins[0]))}
}

// knows says why none of the policy's logs has signed a checkpoint; a *PolicyError.
func (p *Policy) knows(c *sign.Signed) error {
	if len(p.Logs) == 0 {
		return nil
	}
	line, problem := p.Logs[0].Line, "the ledger's checkpoints are those of "+quoted(c.Origin)+", which the policy does not name"
	for i := range p.Logs {
		l := &p.Logs[i]
		if _, err := sign.Open(c.Note, l.Verifier); err == nil {
			return nil
		}
		if l.Origin == c.Origin {
			line, problem = l.Line, "the ledger signs with another key than this one; GET /checkpoint/key shows it"
		}
	}
	return &PolicyError{line, problem}
}
