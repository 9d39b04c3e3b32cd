package main

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// evidenceQueryFlags holds the flags of scribe evidence that select the answer to an index query.
type evidenceQueryFlags struct {
	client.IndexQuery
	seq              uint64
	allowsIncomplete bool
}

func (q *evidenceQueryFlags) register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&q.Index, "index", "", "include the documents that the index `NAME` finds, instead of a key range")
	f.StringArrayVar(&q.Eq, "eq", nil, "with --index, the `VALUE` of the first field; repeat it for the next fields")
	f.StringVar(&q.From, "from", "", "with --index, the least `VALUE` of the field after those of --eq")
	f.StringVar(&q.To, "to", "", "with --index, the `VALUE` before which that field ends")
	f.Uint64Var(&q.seq, "as-of-seq", 0, "with --index, include the documents as of this `SEQ`")
	addIncompleteFlag(cmd, &q.allowsIncomplete)
	for _, name := range []string{"prefix", "start", "end", "from-time", "to-time"} {
		cmd.MarkFlagsMutuallyExclusive("index", name)
	}
	cmd.MarkFlagsMutuallyExclusive("as-of-seq", "as-of-time")
}

// parse returns the query that the flags describe, or nil without --index.
func (q *evidenceQueryFlags) parse(cmd *cobra.Command) (*client.IndexQuery, error) {
	f := cmd.Flags()
	for _, name := range []string{"index", "eq", "from", "to", "as-of-seq"} {
		switch {
		case !f.Changed(name):
		case !f.Changed("index") && (name == "from" || name == "to"):
			return nil, &usageError{fmt.Sprintf("--%s requires --index; for a period, use --%[1]s-time", name)}
		case !f.Changed("index"):
			return nil, &usageError{"--" + name + " requires --index"}
		case f.Lookup(name).Value.String() == "": // an unset shell variable must not widen the query
			return nil, &usageError{"--" + name + " must not be empty"}
		}
	}
	if !f.Changed("index") {
		return nil, nil
	}
	if f.Changed("as-of-seq") {
		q.AsOfSeq = &q.seq
	}
	q.AllowIncomplete = true // The command checks the coverage itself, once it has written the file.
	return &q.IndexQuery, nil
}

// checkCoverage returns an error if f is the answer to a query that may omit a readable document,
// unless the user allows that.
func checkCoverage(f *client.EvidenceFile, allowsIncomplete bool) error {
	if allowsIncomplete || f.Index == nil || !mayOmitReadable(f.Index.Coverage) {
		return nil
	}
	return incompleteAnswerError(f.Claim.Query.Index, f.Index.Coverage)
}

// describeAnswer returns the lines of a summary that state the claim of an index query.
func describeAnswer(f *client.EvidenceFile) [][2]string {
	q, x := f.Claim.Query, f.Index
	var fields, conditions []string
	for i, field := range x.Fields {
		path := humanize.Line(field.Path)
		fields = append(fields, path+":"+field.Type)
		if i < len(q.Eq) {
			conditions = append(conditions, path+" = "+strconv.Quote(q.Eq[i]))
		}
		if i == len(q.Eq) && q.From != "" {
			conditions = append(conditions, path+" >= "+strconv.Quote(q.From))
		}
		if i == len(q.Eq) && q.To != "" {
			conditions = append(conditions, path+" < "+strconv.Quote(q.To))
		}
	}
	if conditions == nil {
		conditions = []string{"every document that has " + humanize.Line(x.Fields[0].Path)}
	}
	asOf := fmt.Sprintf("the first %d entries", x.Size)
	if !x.CompleteBefore.IsZero() {
		asOf += ", which include all written before " + formatClaimTime(x.CompleteBefore)
	}
	coverage := "complete: the index has evaluated every document"
	if !x.Coverage.IsComplete() {
		coverage = "the answer " + describeOmissions(x.Coverage)
	}
	return [][2]string{
		{"index", fmt.Sprintf("%s on %s, over %s", q.Index, strings.Join(fields, ", "), describeKeys(&client.EvidenceOptions{Prefix: x.Prefix}))},
		{"query", strings.Join(conditions, " and ") + describeLimit(x)},
		{"as of", asOf},
		{"coverage", coverage},
	}
}

// describeLimit returns the clause that limits an answer to prefixes, or "".
func describeLimit(x *client.IndexEvidence) (clause string) {
	for i, prefix := range x.LimitedTo {
		if i == 0 {
			clause = ", only among the keys with the prefix " + humanize.Key(prefix)
		} else {
			clause += " or " + humanize.Key(prefix)
		}
	}
	return clause
}

// noteOtherRows reports the rows outside the query that a file reveals.
func noteOtherRows(w io.Writer, x *client.IndexEvidence) {
	if len(x.OtherRows) == 0 {
		return
	}
	fmt.Fprintf(w, "scribe: it also reveals the indexed field values in %s outside the query:\n", humanize.Count(len(x.OtherRows), "row", "rows"))
	decoded := slices.DeleteFunc(slices.Clone(x.OtherRows), func(row client.OtherRow) bool { return row.Values == nil })
	for _, row := range decoded {
		fmt.Fprintf(w, "  %s  %q\n", humanize.Key(row.Key), row.Values)
	}
	if n := len(x.OtherRows) - len(decoded); n > 0 {
		fmt.Fprintf(w, "  %s of other indexes\n", humanize.Count(n, "row", "rows"))
	}
}

// answerJSON is the part of a report that describes the answer to an index query.
type answerJSON struct {
	Prefix         humanize.JSONKey    `json:"prefix"`
	Fields         []client.IndexField `json:"fields"`
	LimitedTo      []humanize.JSONKey  `json:"limited_to,omitempty"`
	CompleteBefore string              `json:"complete_before,omitempty"`
	OtherRows      int                 `json:"other_rows"`
	Complete       bool                `json:"complete"`
	Uncovered      uint64              `json:"uncovered"`
	UncoveredExact bool                `json:"uncovered_exact"`
	OnlyErased     bool                `json:"only_erased,omitempty"`
}

func toAnswerJSON(x *client.IndexEvidence) *answerJSON {
	if x == nil {
		return nil
	}
	out := &answerJSON{Prefix: humanize.KeyJSON(x.Prefix), Fields: x.Fields, OtherRows: len(x.OtherRows),
		Complete: x.Coverage.IsComplete(), Uncovered: x.Coverage.Uncovered, UncoveredExact: x.Coverage.Exact, OnlyErased: x.Coverage.OnlyErased}
	if !x.CompleteBefore.IsZero() {
		out.CompleteBefore = formatClaimTime(x.CompleteBefore)
	}
	for _, prefix := range x.LimitedTo {
		out.LimitedTo = append(out.LimitedTo, humanize.KeyJSON(prefix))
	}
	return out
}
