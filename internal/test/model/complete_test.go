package model

import (
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/ledger/prove"
)

// The checks in this file assert that an answer that is called complete equals the oracle's.

func (w *world) wantResults(read string, got, want []result) {
	if w.t.Helper(); !slices.Equal(got, want) {
		w.t.Fatalf("%s: got %v\nwant %v", read, got, want)
	}
}

// drawAsOf returns the seq of an earlier write, or nil for the present.
func (w *world) drawAsOf() *uint64 {
	if all := w.oracle.all(); len(all) > 0 && w.oneIn(4) {
		return &pick(w.rand, all).seq
	}
	return nil
}

func (w *world) drawPageSize() uint64 { return pick(w.rand, []uint64{2, 1000}) }

func (w *world) checkKey() {
	key := pick(w.rand, w.config.keys)
	want, history := w.oracle.current(key), resultsOf(w.oracle[key])
	slices.Reverse(history)
	for _, c := range w.clients() {
		switch got, err := c.Get(w.ctx, key, client.GetOptions{}); {
		case want == nil && client.IsCode(err, client.CodeKeyNotFound):
		case want != nil && want.isErased && client.IsCode(err, client.CodeErased):
		case want == nil || err != nil || want.result() != result{key: key, value: string(got.Data), subject: got.Subject}:
			w.t.Fatalf("get %.12s: got %+v, %v; its versions are %v", key, got, err, history)
		}
		if len(history) > 0 {
			w.wantResults("history", w.collect(c.History(w.ctx, key, client.HistoryOptions{Values: true, PageSize: w.drawPageSize()})), history)
		}
	}
}

func (w *world) checkRange() {
	o := client.RangeOptions{Prefix: pick(w.rand, []string{"t", "t/", "t/a", "u/"}), AsOfSeq: w.drawAsOf(), PageSize: w.drawPageSize()}
	under := func(versions []*version) []result {
		return resultsOf(filter(versions, func(v *version) bool { return strings.HasPrefix(v.key, o.Prefix) }))
	}
	for _, c := range w.clients() {
		w.wantResults("range "+o.Prefix, w.collect(c.Range(w.ctx, o)), under(w.oracle.asOf(o.AsOfSeq).live()))
	}
	if len(w.oracle) == 0 {
		return
	}
	_, current := w.makeEvidence(client.EvidenceOptions{Prefix: o.Prefix})
	w.wantResults("evidence of "+o.Prefix, current, under(w.oracle.live()))
	_, history := w.makeEvidence(client.EvidenceOptions{Prefix: o.Prefix, History: true})
	slices.SortStableFunc(history, func(a, b result) int { return strings.Compare(a.key, b.key) })
	w.wantResults("evidence of the history of "+o.Prefix, history, under(w.oracle.all()))
}

// checkFilter compares a filter, for which the server may use an index, with the verifying client's
// own scan. The oracle decides only about regular documents.
func (w *world) checkFilter() {
	field, value := pick(w.rand, fieldNames), w.rand.IntN(fieldValues)
	o := client.RangeOptions{Prefix: "t/a", Filter: &client.Filter{Expr: fmt.Sprint(field, " == ", value)}}
	if w.oneIn(2) {
		o.Filter = &client.Filter{Where: []string{fmt.Sprint(field, ":", value)}}
	}
	o.AllowIncomplete = true // The filter cannot evaluate every irregular document.
	read := fmt.Sprintf("filter %+v", o.Filter)
	got := w.collect(w.plain.Range(w.ctx, o))
	w.wantResults(read, got, w.collect(w.verifying.Range(w.ctx, o)))
	w.wantResults(read, got, resultsOf(filter(w.oracle.live(), func(v *version) bool {
		if v.isOdd {
			return slices.Contains(got, v.result()) && !v.isErased
		}
		return strings.HasPrefix(v.key, o.Prefix) && !v.isErased && v.fields[field][0] == value
	})))
	w.reach("filter used an index", strings.Contains(w.fetch(w.server, fmt.Sprint("/v1/range?prefix=t/a&where=", field, ":", value)), `"index":`))
}

func (w *world) checkQueries() {
	for _, d := range w.indexes {
		for range 3 {
			w.checkQuery(d)
		}
	}
}

// drawQuery returns a query with the versions that it selects.
func (w *world) drawQuery(d client.IndexDefinition) (client.QueryOptions, []*version) {
	o := client.QueryOptions{History: w.oneIn(4), Reverse: w.oneIn(2), AsOfSeq: w.drawAsOf(), PageSize: pick(w.rand, []uint64{7, 1000})}
	past := w.oracle.asOf(o.AsOfSeq)
	selected := past.live()
	if o.History {
		selected = past.all()
	}
	require := func(f client.IndexField, from, to int) {
		selected = filter(selected, func(v *version) bool {
			return strings.HasPrefix(v.key, d.Prefix) && slices.ContainsFunc(v.fields[f.Path], func(n int) bool { return from <= n && n < to })
		})
	}
	require(d.Fields[0], 0, fieldValues)
	for _, f := range d.Fields[:w.rand.IntN(len(d.Fields)+1)] {
		value := w.rand.IntN(fieldValues)
		o.Eq = append(o.Eq, fmt.Sprint(value))
		require(f, value, value+1)
	}
	if len(o.Eq) < len(d.Fields) && w.oneIn(2) {
		from := w.rand.IntN(fieldValues)
		o.From, o.To = fmt.Sprint(from), fmt.Sprint(from+2)
		require(d.Fields[len(o.Eq)], from, from+2)
	}
	return o, selected
}

// checkQuery asks plainly, with proofs and for evidence. The three answers must agree, have only
// matching documents, and count at least those that they omit.
func (w *world) checkQuery(d client.IndexDefinition) {
	o, selected := w.drawQuery(d)
	read := fmt.Sprintf("query %+v of %+v", o, d)
	file, got := w.makeEvidence(client.EvidenceOptions{History: o.History,
		Query: &client.IndexQuery{Index: d.Name, Eq: o.Eq, From: o.From, To: o.To, AsOfSeq: o.AsOfSeq}})
	w.checkAnswer(read+", as evidence", got, file.Index.Coverage, selected)
	for i, c := range w.clients() {
		var coverage client.IndexCoverage
		o.OnCoverage = func(v client.IndexCoverage) { coverage = v }
		listed := w.collect(c.Query(w.ctx, d.Name, o))
		read := fmt.Sprint(read, ", by client ", i)
		if w.checkAnswer(read, listed, coverage, selected); len(listed) != len(got) || !haveSameCount(coverage, file.Index.Coverage) {
			w.t.Fatalf("%s: got %v with %+v\nbut the evidence has %v with %+v", read, listed, coverage, got, file.Index.Coverage)
		}
	}
}

func (w *world) checkAnswer(read string, got []result, coverage client.IndexCoverage, selected []*version) {
	omitted := resultsOf(selected)
	for _, r := range got {
		i := slices.Index(omitted, r)
		if i < 0 {
			w.t.Fatalf("%s: this result does not match, or is repeated: %v", read, r)
		}
		omitted = slices.Delete(omitted, i, i+1)
	}
	if isCapped := coverage.Uncovered >= prove.MaxUncovered; !isCapped && (!coverage.Exact || uint64(len(omitted)) > coverage.Uncovered) {
		w.t.Fatalf("%s: the answer has the coverage %+v, but omits %v", read, coverage, omitted)
	}
	if coverage.OnlyErased && slices.ContainsFunc(omitted, func(r result) bool { return !r.isErased }) {
		w.t.Fatalf("%s: the answer claims to omit only erased documents, but omits %v", read, omitted)
	}
	w.reach("complete answer", coverage.IsComplete() && len(got) > 0)
	w.reach("incomplete answer", len(omitted) > 0)
	w.reach("complete answer with an erased document", coverage.IsComplete() && slices.ContainsFunc(got, func(r result) bool { return r.isErased }))
}

func haveSameCount(a, b client.IndexCoverage) bool {
	return a.Uncovered == b.Uncovered && a.Exact == b.Exact
}
