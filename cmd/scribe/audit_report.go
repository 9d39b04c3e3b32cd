package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/payments/journal"
)

// auditJSON is the result of one audit.
type auditJSON struct {
	Source     string        `json:"source"`
	Clean      bool          `json:"clean"`
	Origin     string        `json:"origin,omitempty"`
	TreeSize   uint64        `json:"tree_size"`
	Root       string        `json:"root,omitempty"`
	Before     uint64        `json:"audited_before"`
	Entries    uint64        `json:"entries"`
	ValueBytes uint64        `json:"value_bytes"`
	Segments   uint64        `json:"segments"`
	Filters    uint64        `json:"filters,omitempty"`
	Extracts   uint64        `json:"extracts,omitempty"`
	Indexes    int           `json:"indexes,omitempty"`
	Uncovered  uint64        `json:"uncovered,omitempty"`
	Behind     bool          `json:"behind,omitempty"`
	More       bool          `json:"more,omitempty"`
	Stopped    string        `json:"stopped,omitempty"`
	NoValues   bool          `json:"no_values,omitempty"`
	ShownKeys  []string      `json:"shown_keys,omitempty"`
	NewKeys    []string      `json:"new_keys,omitempty"`
	Former     string        `json:"former_origin,omitempty"`
	Findings   []findingJSON `json:"findings"`
	Checkpoint string        `json:"checkpoint,omitempty"`
	Known      string        `json:"known_checkpoint,omitempty"` // set if it contradicts Checkpoint

	Audited     uint64             `json:"audited"`
	AuditedTime string             `json:"audited_time,omitempty"`
	Newer       uint64             `json:"newer,omitempty"`
	Skipped     []string           `json:"skipped,omitempty"`
	Answers     audit.AnswerCounts `json:"answers,omitzero"`
	ConfirmedBy string             `json:"confirmed_by,omitempty"`
	Cleared     int                `json:"cleared,omitempty"`
	Books       []bookCoverageJSON `json:"books,omitempty"`
	Gaps        []gapJSON          `json:"unchecked,omitempty"`
}

type bookCoverageJSON struct {
	Rules string `json:"rules"`
	Since uint64 `json:"since"`
}

type gapJSON struct {
	Kind     journal.GapKind `json:"kind"`
	Records  string          `json:"records,omitempty"`
	FirstSeq uint64          `json:"first_seq"`
	LastSeq  *uint64         `json:"last_seq,omitempty"` // absent while the period lasts
	Count    uint64          `json:"count"`
}

type findingJSON struct {
	Kind    audit.Kind `json:"kind"`
	Segment string     `json:"segment,omitempty"`
	File    string     `json:"file,omitempty"`
	Offset  *uint64    `json:"offset,omitempty"`
	Seq     *uint64    `json:"seq,omitempty"`
	Last    *uint64    `json:"last_seq,omitempty"`
	*humanize.JSONKey
	Problem string     `json:"problem"`
	Rule    string     `json:"rule,omitempty"`
	Known   bool       `json:"known,omitempty"`
	Fork    *[2]string `json:"fork,omitempty"`
}

func formatAuditedTime(r *audit.Report) string {
	if r.AuditedTime == nil {
		return ""
	}
	return time.UnixMicro(*r.AuditedTime).UTC().Format("2006-01-02T15:04:05.000000Z")
}

func (pr *printer) printAuditJSON(source, known, shown string, r *audit.Report) error {
	isClean := r.Clean() && !r.Behind && len(r.LogProblems) == 0
	out := auditJSON{Source: source, Clean: isClean, Origin: r.Checkpoint.Origin, TreeSize: r.Checkpoint.Size,
		Before: r.Before, Entries: r.Entries, ValueBytes: r.ValueBytes, Segments: r.Records,
		Filters: r.Filters, Extracts: r.Extracts, Indexes: r.Indexes, Uncovered: r.Uncovered, Behind: r.Behind,
		More: r.More, Findings: []findingJSON{}, Checkpoint: r.Note, NoValues: r.NoValues,
		ShownKeys: strings.Fields(shown), NewKeys: r.NewKeys, Former: r.FormerOrigin, Audited: r.Audited,
		AuditedTime: formatAuditedTime(r), Newer: r.Newer, Skipped: r.Skipped, Answers: r.Answers, ConfirmedBy: r.ConfirmedBy,
		Cleared: r.Cleared}
	if r.Stopped != nil {
		out.Stopped = r.Stopped.Error()
	}
	if r.Checkpoint.Origin != "" {
		out.Root = r.Checkpoint.Root.String()
	}
	for _, b := range r.Books {
		out.Books = append(out.Books, bookCoverageJSON{b.Key, b.Since})
	}
	for _, g := range r.Gaps {
		j := gapJSON{Kind: g.Kind, Records: g.Records, FirstSeq: g.First, Count: g.Count}
		if !g.IsOpen() {
			j.LastSeq = &g.Last
		}
		out.Gaps = append(out.Gaps, j)
	}
	for i := range r.Findings {
		f := &r.Findings[i]
		j := findingJSON{Kind: f.Kind, Segment: f.Segment, File: f.File, Offset: f.Offset, Seq: f.Seq,
			Last: f.Last, Problem: f.Problem, Rule: f.Rule, Known: f.Known, Fork: f.Fork}
		if f.Key != nil {
			key := humanize.KeyJSON(string(f.Key))
			j.JSONKey = &key
		}
		if f.Kind == audit.KindHistory && known != r.Note {
			out.Known = known
		}
		out.Findings = append(out.Findings, j)
	}
	encode := json.NewEncoder(pr.stdout)
	encode.SetEscapeHTML(false)
	return encode.Encode(out)
}

// printAuditReport prints the result of one audit. known is the previously accepted checkpoint, and
// shown holds the verifier keys that were taken from the source.
func (pr *printer) printAuditReport(source, known, shown string, r *audit.Report) error {
	if pr.json {
		return pr.printAuditJSON(source, known, shown, r)
	}
	out := &humanize.Printer{W: pr.stdout}
	if r.Checkpoint.Origin != "" {
		out.Printf("ledger      %s, %s\n", humanize.Key(r.Checkpoint.Origin), source)
		out.Printf("checkpoint  %d entries, root %s\n", r.Checkpoint.Size, r.Checkpoint.Root)
	}
	if shown != "" {
		out.Printf("key         %s, as presented by the source; confirm it with the ledger's operator\n",
			humanize.Line(shown))
	}
	if r.NewKeys != nil {
		out.Printf("new key     %s, the successor of a trusted key\n", humanize.Line(strings.Join(r.NewKeys, " ")))
	}
	if r.FormerOrigin != "" {
		out.Printf("continues   %s after a restore or failover; no entry that was seen before is lost\n", humanize.Key(r.FormerOrigin))
	}
	if r.Before > 0 {
		out.Printf("before      %d entries were audited; --all reads them again\n", r.Before)
	}
	if r.Entries > 0 {
		out.Printf("read        %d entries, %s of values\n", r.Entries, humanize.Size(r.ValueBytes))
		out.Printf("segments    %d segment records compared with their sorted entries\n", r.Records)
	}
	if r.Filters > 0 {
		out.Printf("filters     %d filter records compared with their segments' keys\n", r.Filters)
	}
	if r.Extracts > 0 {
		out.Printf("extracts    %d extract records compared with the entries that they select\n", r.Extracts)
	}
	if r.Indexes > 0 {
		out.Printf("indexes     %d compared with their documents\n", r.Indexes)
	}
	for _, b := range r.Books {
		out.Printf("accounts    entries compared with the rules in %s, unchanged since entry %d\n", humanize.Key(b.Key), b.Since)
	}
	for _, g := range r.Gaps {
		out.Printf("unchecked   %s\n", describeGap(g))
	}
	if r.Cleared > 0 {
		out.Printf("cleared     %s: what the ledger signed is true\n", humanize.Count(r.Cleared, "earlier finding", "earlier findings"))
	}
	printCoverage(out, r)
	for i := range r.Findings {
		f := &r.Findings[i]
		printFinding(out, f)
		if notes := cmp.Or(f.Fork, &[2]string{known, r.Note}); f.Kind == audit.KindHistory {
			out.Printf("  seen before:\n%s  now:\n%s", indentNote(notes[0]), indentNote(notes[1]))
		}
	}
	if r.More {
		out.Printf("There may be more findings: the audit was incomplete.\n")
	}
	switch {
	case r.Stopped != nil:
		out.Printf("stopped     %s\n", humanize.Line(oneLine(r.Stopped.Error())))
	case !r.Clean():
		out.Printf("violations  %d new, %d known\n", r.NewFindings(), len(r.Findings)-r.NewFindings())
	case r.Behind:
	case r.NoValues:
		out.Printf("result      the records hold; values were not checked\n")
	case r.Uncovered+r.Newer > 0:
		out.Printf("result      the first %d entries hold; the others were not audited\n", r.Checkpoint.Size)
	case len(r.Skipped) > 0 || r.Answers.Pending > 0:
		out.Printf("result      what was checked holds; the rest is skipped or pending\n")
	default:
		out.Printf("result      all holds\n")
	}
	return out.Err
}

// describeGap says which entries of a book the audit could not check, and why.
func describeGap(g journal.Gap) string {
	period := fmt.Sprintf("entries %d to %d", g.First, g.Last)
	if g.IsOpen() {
		period = fmt.Sprintf("since entry %d", g.First)
	}

	book := "the book " + humanize.Key(g.Records)
	if g.Records == "" {
		book = "more than one book"
	}
	if g.Kind != journal.GapRestored && g.Count > 1 {
		period += fmt.Sprintf(", in %d periods", g.Count)
	}

	switch g.Kind {
	case journal.GapDropped:
		return fmt.Sprintf("%s: %s was dropped, so no rules held for its accounts", period, book)
	case journal.GapRestored:
		return fmt.Sprintf("%s: %s that an admin has restored in %s", period, humanize.Count(int(g.Count), "decline", "declines"), book)
	}
	return fmt.Sprintf("%s: the declines of %s, which had no decided_by", period, book)
}

// printCoverage prints how far an audit reaches, and what it has left out.
func printCoverage(out *humanize.Printer, r *audit.Report) {
	if r.Answers != (audit.AnswerCounts{}) {
		out.Printf("answers     %d kept answers compared with the entries, %d pending\n", r.Answers.Checked, r.Answers.Pending)
	}
	if r.Audited > 0 {
		out.Printf("covered     up to entry %d, written at %s\n", r.Audited-1, cmp.Or(formatAuditedTime(r), "an unknown time"))
	}
	if r.Uncovered > 0 {
		out.Printf("not signed  %d newer entries are in the segments; no stored checkpoint covers them\n", r.Uncovered)
	}
	if r.Newer > 0 {
		out.Printf("not audited at least %d newer entries, which the checkpoint does not cover\n", r.Newer)
	}
	for _, what := range r.Skipped {
		out.Printf("skipped     %s\n", humanize.Line(what))
	}
	if r.ConfirmedBy != "" {
		out.Printf("confirmed   by %s\n", r.ConfirmedBy)
	}
}

// printFinding prints a violation and its location, from the outermost part to the innermost.
func printFinding(out *humanize.Printer, f *audit.Finding) {
	out.Printf("DOES NOT HOLD  %s: %s\n", f.Kind, humanize.Line(f.Problem))
	if f.Known {
		out.Printf("  known    from an earlier audit\n")
	}
	if f.Segment != "" {
		out.Printf("  segment  %s\n", f.Segment)
	}
	if f.File != "" {
		out.Printf("  in       %s\n", humanize.Key(f.File))
	}
	switch {
	case f.Offset != nil && f.Seq != nil && f.Kind != audit.KindAnswer:
		out.Printf("  block    at offset %d\n", *f.Offset)
	case f.Offset != nil:
		out.Printf("  offset   %d\n", *f.Offset)
	}
	switch {
	case f.Last != nil && f.Seq != nil:
		out.Printf("  entries  %d to %d\n", *f.Seq, *f.Last)
	case f.Seq != nil:
		out.Printf("  entry    %d\n", *f.Seq)
	}
	if f.Key != nil {
		out.Printf("  key      %s\n", humanize.Key(string(f.Key)))
	}
}

func indentNote(note string) string {
	var b strings.Builder
	for line := range strings.Lines(note) {
		b.WriteString("    " + humanize.Line(strings.TrimSuffix(line, "\n")) + "\n")
	}
	return b.String()
}
