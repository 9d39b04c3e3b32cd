package doctor

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/scribe-ledger/scribe/internal/base/runbook"
)

// Urgency says how soon somebody has to act.
type Urgency int

// The urgencies, the least first.
const (
	OK       Urgency = iota // of a Report without findings
	Notice                  // nothing fails
	Warning                 // something fails or could not be checked, and the ledger is not known to refuse requests
	Critical                // the ledger refuses requests, or may have forked
)

func (u Urgency) String() string { return [...]string{"ok", "notice", "warning", "critical"}[u] }

// MarshalText writes the name.
func (u Urgency) MarshalText() ([]byte, error) { return []byte(u.String()), nil }

// Report is the result of a diagnosis.
type Report struct {
	Status   Urgency   `json:"status"` // that of the first finding
	Members  int       `json:"members"`
	Answered int       `json:"answered"`
	Leader   uint64    `json:"leader"`
	DataDir  string    `json:"data_dir,omitempty"`
	Findings []Finding `json:"findings"`
}

// Finding is one cause, with all that shows it.
type Finding struct {
	Urgency  Urgency         `json:"urgency"`
	Heading  runbook.Heading `json:"heading"`
	Runbook  string          `json:"runbook"`
	Problem  string          `json:"problem"`
	Evidence []string        `json:"evidence"`
	Steps    []Step          `json:"steps"`
}

// Step is something to do, and the command for it.
type Step struct {
	Do      string `json:"do"`
	Command string `json:"command"`
}

// shownEvidence bounds the lines of one finding on a terminal.
const shownEvidence = 8

// String is the report for a terminal.
func (r Report) String() string {
	var b strings.Builder
	line := func(format string, args ...any) { b.WriteString(printable(fmt.Sprintf(format, args...)) + "\n") }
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

// printable keeps what a node says from steering the terminal.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, text)
}

// word quotes a text as one word of a shell, where it needs that.
func word(text string) string {
	if !strings.ContainsFunc(text, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("/:.,=_-", r)
	}) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
