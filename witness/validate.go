package witness

import (
	"fmt"
	"net/url"
	"strings"

	"github.com/scribe-ledger/scribe/sign"
)

// Askable returns a *PolicyError if a ledger cannot collect the cosignatures that the policy
// requires.
func (p *Policy) Askable() error {
	var all Set
	var without []string
	for i := range p.Witnesses {
		w := &p.Witnesses[i]
		if w.URL == "" {
			without = append(without, quoteName(w.Name))
			continue
		}
		if problem := checkURL(w.URL); problem != "" {
			return &PolicyError{w.Line, fmt.Sprintf("the URL of witness %s %s", quoteName(w.Name), problem)}
		}
		all = all.With(i)
	}
	if !p.Satisfied(all) {
		return &PolicyError{p.quorum.line, fmt.Sprintf("the quorum cannot be met: no URL to send checkpoints to is given for %s", strings.Join(without, ", "))}
	}
	return nil
}

// checkURL describes the problem with a witness URL, or returns "". It does not include the URL,
// which may contain a password.
func checkURL(text string) string {
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https"):
		return "is not an http or https URL"
	case u.User != nil:
		return "must not contain a user or password"
	case u.RawQuery != "" || u.Fragment != "":
		return "must not contain a query or fragment; it is the prefix of the path /add-checkpoint"
	}
	return ""
}

// Names checks that the policy applies to a ledger that has had the given origins, and returns a
// *PolicyError if it does not. A policy that lists no log applies to every ledger, and any policy
// applies if origins is empty. A log in the policy also matches an extension of its origin, because
// a restored ledger continues under such an extension.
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
	return &PolicyError{p.Logs[0].Line, fmt.Sprintf("the policy is for the log %s, but this ledger is %s", quoteName(p.Logs[0].Origin), quoteName(origins[0]))}
}

// checkLog returns a *PolicyError if none of the policy's logs signed the checkpoint.
func (p *Policy) checkLog(c *sign.Signed) error {
	if len(p.Logs) == 0 {
		return nil
	}
	line, problem := p.Logs[0].Line, "the ledger's checkpoints have the origin "+quoteName(c.Origin)+", which the policy does not list"
	for i := range p.Logs {
		l := &p.Logs[i]
		if _, err := sign.Open(c.Note, l.Verifier); err == nil {
			return nil
		}
		if l.Origin == c.Origin {
			line, problem = l.Line, "the ledger signs with a different key; GET /checkpoint/key shows it"
		}
	}
	return &PolicyError{line, problem}
}
