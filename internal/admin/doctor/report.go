package doctor

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/scribe-ledger/scribe/internal/cluster/runbook"
)

// Urgency indicates how soon an operator must act.
type Urgency int

// The urgencies, in increasing order.
const (
	OK     Urgency = iota // no findings
	Notice                // nothing is failing
	// something is failing or unchecked, but the ledger is not known to reject requests
	Warning
	Critical // the ledger rejects requests, or may have forked
)

func (u Urgency) String() string { return [...]string{"ok", "notice", "warning", "critical"}[u] }

// MarshalText returns the urgency's name.
func (u Urgency) MarshalText() ([]byte, error) { return []byte(u.String()), nil }

// Report is the result of a diagnosis.
type Report struct {
	Status   Urgency   `json:"status"` // the urgency of the first finding
	Members  int       `json:"members"`
	Answered int       `json:"answered"`
	Leader   uint64    `json:"leader"`
	DataDir  string    `json:"data_dir,omitempty"`
	Findings []Finding `json:"findings"`
}

// A Finding is one cause with all of its evidence.
type Finding struct {
	Urgency  Urgency         `json:"urgency"`
	Heading  runbook.Heading `json:"heading"`
	Runbook  string          `json:"runbook"`
	Problem  string          `json:"problem"`
	Evidence []string        `json:"evidence"`
	Steps    []Step          `json:"steps"`
}

// A Step is an action and the command that performs it.
type Step struct {
	Do      string `json:"do"`
	Command string `json:"command"`
}

// shownEvidence limits the evidence lines printed per finding.
const shownEvidence = 8

// String formats the report for a terminal.
func (r Report) String() string {
	var b strings.Builder
	line := func(format string, args ...any) { b.WriteString(sanitizeText(fmt.Sprintf(format, args...)) + "\n") }
	for _, f := range r.Findings {
		line("%s: %s", strings.ToUpper(f.Urgency.String()), f.Problem)
		for _, e := range f.Evidence[:min(len(f.Evidence), shownEvidence)] {
			line("  - %s", e)
		}
		if more := len(f.Evidence) - shownEvidence; more > 0 {
			line("  - and %d more, which --json shows", more)
		}
		for _, s := range f.Steps {
			line("  %s:", s.Do)
			line("      %s", s.Command)
		}
		line("  Runbook: %q, %s", f.Heading, f.Runbook)
		line("")
	}
	summary := fmt.Sprintf("Nodes that answered: %d", r.Answered)
	if r.Members >= max(r.Answered, 1) {
		summary += fmt.Sprintf(" of %d", r.Members)
	}
	if r.Leader != 0 {
		summary += fmt.Sprintf(". Leader: node %d", r.Leader)
	}
	if r.DataDir != "" {
		summary += ". Read here: " + r.DataDir
	}
	if r.Status == OK {
		summary = "Nothing wrong was found. " + summary
	}
	line("%s", summary)
	return b.String()
}

// sanitizeText replaces unprintable characters, so that a node cannot send terminal escapes.
func sanitizeText(text string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, text)
}
