package vectors

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/tlog"
)

// define returns a definition, given the paths and types of its fields.
func define(id uint32, name string, fields ...string) *index.Definition {
	d := &index.Definition{ID: id, Name: name, Prefix: "d/"}
	for f := range slices.Chunk(fields, 2) {
		d.Fields = append(d.Fields, must(index.NewField(f[0], index.Type(f[1]))))
	}
	return d
}

func (l *ledger) appendIndexEntry(op tlog.Op, key, value []byte) *entry {
	e := l.append(op, string(key), value)
	e.Principal = system.IndexPrincipal
	return e
}

func (e *entry) isIndexEntry() bool {
	return system.IsPrincipal(e.Principal) && system.IsKey(e.Key)
}

func (l *ledger) fence() *ledger {
	l.appendIndexEntry(tlog.OpPut, []byte(system.FenceKey), nil)
	return l
}

func (l *ledger) define(d *index.Definition, ready bool) *ledger {
	l.appendIndexEntry(tlog.OpPut, index.DefinitionKey(d.Name), d.Encode(ready)).ContentType = index.DefinitionType
	return l
}

// addRows appends the rows of a version.
func (l *ledger) addRows(d *index.Definition, key, value string, seq func(rows int) uint64) *ledger {
	tuples, _ := d.Tuples([]byte(key), &index.Value{Bytes: []byte(value)})
	row := index.Row{Index: d.ID, Key: []byte(key), Seq: seq(len(tuples)), HasSiblings: len(tuples) > 1}
	for _, row.Tuple = range tuples {
		l.appendIndexEntry(tlog.OpPut, row.AppendKey(nil), nil)
	}
	return l
}

// write appends versions of a document, each after its rows.
func (l *ledger) write(d *index.Definition, key string, values ...string) *ledger {
	for _, value := range values {
		l.addRows(d, key, value, func(rows int) uint64 { return l.size() + uint64(rows) }).append(tlog.OpPut, key, []byte(value))
	}
	return l
}

// An answer is the model of the proof of an index query. Its methods return changed copies.
type answer struct {
	l *ledger
	d *index.Definition
	index.Query
	name, definition string
	history, values  bool
	size             uint64
	page             *index.Span
	chain            []*segment
	hidden           []uint64 // the seqs of the leaves that are not shown
	version          string   // as in statement

	supplement index.Supplement // the one that the proof covers
	uncovered  string           // the count that a verifier must report, with + if it is not exact
}

// query returns an answer that shows every leaf.
func (l *ledger) query(d *index.Definition, eq ...string) answer {
	return answer{l: l, d: d, Query: index.Query{Eq: eq}, name: d.Name, definition: string(d.Encode(true)), values: true,
		size: l.asOf(), chain: l.chain, uncovered: "0+"}
}

func (a answer) changed(change func(*answer)) answer {
	change(&a)
	return a
}

func (a answer) withHistory() answer { return a.changed(func(a *answer) { a.history = true }) }

func (a answer) asOf(size uint64) answer { return a.changed(func(a *answer) { a.size = size }) }

func (a answer) between(from, to string) answer {
	return a.changed(func(a *answer) { a.From, a.To = from, to })
}

func (a answer) hiding(seqs ...uint64) answer {
	return a.changed(func(a *answer) { a.hidden = slices.Concat(a.hidden, seqs) })
}

// paged restricts the answer to a page. A nil bound is that of the query.
func (a answer) paged(start, end []byte) answer {
	page := a.span()
	if start != nil {
		page.Start = start
	}
	if end != nil {
		page.End = end
	}
	a.page = &page
	return a
}

func (a answer) span() index.Span {
	if a.page != nil {
		return *a.page
	}
	span, _ := a.d.Span(a.Query)
	return span
}

func (a answer) positions(g *segment) (out []int) {
	for i, e := range g.entries {
		if !slices.Contains(a.hidden, e.Seq) {
			out = append(out, i)
		}
	}
	return out
}

func (a answer) leaves() (out []*entry) {
	for _, g := range a.chain {
		for _, i := range a.positions(g) {
			out = append(out, g.entries[i])
		}
	}
	return out
}

// selects reports whether the answer's span has the row with this key.
func (a answer) selects(key []byte) bool {
	return a.span().Contains(key) || a.supplement.Exists && a.supplement.Place(a.d.ID, a.span().Intersect(a.d.Reach(a.Query).Results)).Contains(key)
}

// selectFrom returns the result that follows from some entries.
func (a answer) selectFrom(entries []*entry) (out []*entry) {
	entries = slices.SortedFunc(slices.Values(entries), compareInSegment)
	byPosition := func(x, y *entry) int { return bytes.Compare(index.Position(x.Key), index.Position(y.Key)) }
	for _, e := range slices.SortedStableFunc(slices.Values(entries), byPosition) {
		row, ok := a.d.ParseRow(e.Key)
		if !ok || !a.selects(e.Key) {
			continue
		}
		i := slices.IndexFunc(entries, func(v *entry) bool {
			return v.isVersionOf(string(row.Key)) && v.Seq < a.size && (!a.history || v.Seq == row.Seq)
		})
		if i >= 0 && entries[i].Seq == row.Seq && !slices.Contains(out, entries[i]) {
			out = append(out, entries[i])
		}
	}
	return out
}

func (a answer) id() string {
	digit, root, page := map[bool]string{false: "0", true: "1"}, a.l.root(), index.Span{}
	if a.page != nil {
		page = *a.page
	}
	lines := []string{"scribe-index-evidence-v" + cmp.Or(a.version, "1"), origin + a.l.restores, decimal(a.l.size()), b64(root[:]), a.name, fmt.Sprint(len(a.Eq))}
	for _, value := range a.Eq {
		lines = append(lines, b64(value))
	}
	lines = append(lines, b64(a.From), b64(a.To), digit[a.history], digit[a.values], decimal(a.size), b64(page.Start), b64(page.End), "")
	return fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(lines, "\n"))))
}

// file returns the document. Its records and its id agree with the leaves that it shows, so a
// forgery fails only for what it omits.
func (a answer) file() object {
	file := object{"format": "scribe-index-evidence-v" + cmp.Or(a.version, "1"), "id": a.id(), "definition": a.definition,
		"claim": object{"index": a.name, "eq": listOf(a.Eq, strings.Clone), "history": a.history, "values": a.values, "size": a.size}.
			withOptional("from", a.From, "to", a.To),
		"records": listOf(a.selectFrom(a.leaves()), statement{values: a.values}.row), "verifier_key": ledgerKey.verifier,
		"checkpoint": a.l.checkpoint(), "as_of": a.chain[0].last + 1,
		"segments": listOf(a.chain, func(g *segment) object { return g.multi(a.positions(g)...) })}
	ordinary := a.changed(func(a *answer) { a.supplement = index.Supplement{} })
	if len(a.selectFrom(a.leaves())) > len(ordinary.selectFrom(a.leaves())) {
		file["supplement"] = true
	}
	if a.page != nil {
		file["page"] = object{"start": b64(a.page.Start), "end": b64(a.page.End)}
	}
	return file
}

// result returns what a verifier must report. The records come from the whole ledger.
func (a answer) result() object {
	records, keys, otherRows := a.selectFrom(a.l.entries), map[string]bool{}, 0
	for _, e := range a.leaves() {
		if row, ok := a.d.ParseRow(e.Key); ok && len(row.Key) > 0 {
			keys[string(row.Key)] = true
		} else if e.Op != tlog.OpSegment && !e.isIndexEntry() {
			keys[string(e.Key)] = true
		}
		if _, isDeclaration := index.DeclaredIndex(e.Key); index.IsRow(e.Key) && !isDeclaration && !a.selects(e.Key) {
			otherRows++
		}
	}
	for _, e := range records {
		delete(keys, string(e.Key))
	}
	return a.l.result(object{"id": a.id(), "size": decimal(a.size), "records": listOf(records, (*entry).describe),
		"neighbor_keys_b64": listOf(slices.Sorted(maps.Keys(keys)), b64), "other_rows": fmt.Sprint(otherRows), "uncovered": a.uncovered})
}
