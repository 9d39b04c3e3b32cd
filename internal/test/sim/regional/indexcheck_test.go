package regional

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// The expected answers share no code with package index. A value is represented by its rank among
// the literals of its field.

// A version is a put or delete of a document.
type version struct {
	seq         uint64
	key         string
	isPut       bool
	fields      map[string][]int // the distinct ranks; nil unless the value is JSON
	isEncrypted bool
	isLong      bool // the field text has a long string
}

func newVersion(e *ledger.Entry) version {
	v := version{seq: e.Seq, key: string(e.Key), isPut: e.Op == tlog.OpPut}
	var members map[string]json.RawMessage
	plaintext, isEncrypted := bytes.CutPrefix(e.Value, []byte(ciphertextMark))
	if v.isEncrypted = isEncrypted; json.Unmarshal(plaintext, &members) != nil {
		return v
	}
	v.fields, v.isLong = map[string][]int{}, len(members["text"]) > index.MaxValueBytes
	for name, raw := range members {
		for rank, literal := range literals[name] {
			if slices.Contains(strings.Split(strings.Trim(string(raw), "[]"), ","), literal) {
				v.fields[name] = append(v.fields[name], rank)
			}
		}
	}
	return v
}

// tuples returns the combinations of the version's ranks in d, in ascending order. There are none
// unless the version is a regular document, which has ordinary rows.
func (v *version) tuples(d *index.Definition) [][]int {
	if !strings.HasPrefix(v.key, d.Prefix) || v.isEncrypted || v.isLong && slices.ContainsFunc(d.Fields, func(f index.Field) bool { return f.Type == index.Text }) {
		return nil
	}
	tuples := [][]int{nil}
	for _, f := range d.Fields {
		var longer [][]int
		for _, tuple := range tuples {
			for _, rank := range v.fields[f.Path] {
				longer = append(longer, append(slices.Clone(tuple), rank))
			}
		}
		tuples = longer
	}
	return tuples
}

// A rankQuery selects the tuples that start with eq, and whose next rank is in [from, to).
type rankQuery struct {
	eq               []int
	from, to         int
	history, reverse bool
	asOf             uint64
}

func (q *rankQuery) matches(tuple []int) bool {
	n := len(q.eq)
	return slices.Equal(tuple[:n], q.eq) && (n == len(tuple) || q.from <= tuple[n] && tuple[n] < q.to)
}

// oracle returns the versions that a reader would say match q. It knows nothing of rows.
func (q *rankQuery) oracle(d *index.Definition, versions []version) map[uint64]*version {
	current, matching := map[string]uint64{}, map[uint64]*version{}
	for _, v := range versions {
		if v.seq > q.asOf || !strings.HasPrefix(v.key, d.Prefix) {
			continue
		}
		if old, ok := current[v.key]; ok && !q.history {
			delete(matching, old)
		}
		current[v.key] = v.seq
		isMatch := v.isPut
		for i, f := range d.Fields {
			if ranks := v.fields[f.Path]; i < len(q.eq) {
				isMatch = isMatch && slices.Contains(ranks, q.eq[i])
			} else if i == 0 || i == len(q.eq) && q.isBounded(f) {
				isMatch = isMatch && slices.ContainsFunc(ranks, func(rank int) bool { return q.from <= rank && rank < q.to })
			}
		}
		if isMatch {
			matching[v.seq] = &v
		}
	}
	return matching
}

func (q *rankQuery) isBounded(f index.Field) bool { return q.from >= 0 || q.to < len(literals[f.Path]) }

// check compares the answer of an index with the oracle, and the order of its regular documents with
// a scan.
func (q *rankQuery) check(x *index.Index, l *ledger.Ledger, versions []version, seen counts) error {
	got, uncovered, err := q.run(x, l)
	if err != nil {
		return err
	}
	omitted, want := q.oracle(x.Definition, versions), q.scan(x.Definition, versions)
	for _, seq := range got {
		if omitted[seq] == nil {
			return fmt.Errorf("the answer %v has seq %d twice, or although it does not match", got, seq)
		}
		delete(omitted, seq)
	}
	for seq := range omitted {
		if seen.add(countedOmitted); !slices.Contains(uncovered, seq) {
			return fmt.Errorf("the answer %v omits seq %d, and counts only %v as uncovered", got, seq, uncovered)
		}
	}
	if regular := slices.DeleteFunc(got, func(seq uint64) bool { return !slices.Contains(want, seq) }); !slices.Equal(regular, want) {
		return fmt.Errorf("the answer has the regular documents %v, want %v", regular, want)
	}
	if seen.add(queried); len(uncovered) == 0 {
		seen.add(calledComplete)
	}
	return nil
}

// scan returns the seqs of the regular versions that q selects, in the order of the answer.
func (q *rankQuery) scan(d *index.Definition, versions []version) (seqs []uint64) {
	type row struct {
		tuple []int
		*version
	}
	var rows []row
	isReplaced := map[string]bool{}
	for _, v := range slices.Backward(versions) {
		if v.seq > q.asOf {
			continue
		}
		for _, tuple := range v.tuples(d) {
			if q.matches(tuple) && (q.history || !isReplaced[v.key]) {
				rows = append(rows, row{tuple, &v})
			}
		}
		isReplaced[v.key] = true
	}
	slices.SortFunc(rows, func(a, b row) int {
		return cmp.Or(slices.Compare(a.tuple, b.tuple), cmp.Compare(a.key, b.key), cmp.Compare(a.seq, b.seq))
	})
	if q.reverse {
		slices.Reverse(rows)
	}
	for _, r := range rows {
		if !slices.Contains(seqs, r.seq) {
			seqs = append(seqs, r.seq)
		}
	}
	return seqs
}

// run returns the seqs that the index answers, and those that it counts as uncovered.
func (q *rankQuery) run(x *index.Index, l *ledger.Ledger) (seqs, uncovered []uint64, err error) {
	d := x.Definition
	textOf := func(field, rank int) (text string) {
		if all := literals[d.Fields[field].Path]; rank >= 0 && rank < len(all) && json.Unmarshal([]byte(all[rank]), &text) != nil {
			return all[rank] // a number
		}
		return text
	}
	var query index.Query
	for field, rank := range q.eq {
		query.Eq = append(query.Eq, textOf(field, rank))
	}
	if next := len(q.eq); next < len(d.Fields) {
		query.From, query.To = textOf(next, q.from), textOf(next, q.to)
	}
	span, err := d.Span(query)
	if err != nil {
		return nil, nil, err
	}
	reach := d.Reach(query)
	for _, markers := range reach.Uncovered {
		found, err := q.list(x, l, markers, markers)
		if uncovered = append(uncovered, found...); err != nil {
			return nil, nil, err
		}
	}
	seqs, err = q.list(x, l, span, reach.Results)
	return seqs, uncovered, err
}

func (q *rankQuery) list(x *index.Index, l *ledger.Ledger, span, reach index.Span) (seqs []uint64, err error) {
	it, err := l.QueryIndex(ledger.IndexQuery{Index: x.Definition, Span: span, Supplement: x.Supplement, Reach: reach, Size: l.NextSeq(),
		AsOf: q.asOf, History: q.history, Reverse: q.reverse})
	if err != nil {
		return nil, err
	}
	defer it.Close()
	for it.Next() {
		seqs = append(seqs, it.Entry().Seq)
	}
	return seqs, it.Err()
}

func (w *world) drawQuery(d *index.Definition, asOf uint64) *rankQuery {
	q := &rankQuery{history: w.rand.IntN(2) == 0, reverse: w.rand.IntN(2) == 0, asOf: asOf}
	for _, f := range d.Fields {
		n := len(literals[f.Path])
		if w.rand.IntN(2) == 0 {
			q.from, q.to = w.rand.IntN(n+1)-1, w.rand.IntN(n+2) // a rank outside the literals is no bound
			break
		}
		q.eq = append(q.eq, w.rand.IntN(n))
	}
	return q
}

// checkIndexes compares a machine's ready indexes with its entries. If isFinal is set, it queries
// each index as of every version. Otherwise it takes a sample, and the store may be unavailable.
func (w *world) checkIndexes(p *process, isFinal bool) {
	err := w.compareIndexes(p.Ledger(), isFinal)
	isUnavailable := errors.As(err, new(*ledger.ColdError)) || errors.Is(err, ledger.ErrRebuilding) || p.isSweptAfterRemoval(err)
	if err != nil && (isFinal || !isUnavailable) {
		w.failf("%v: %w", p, err)
	}
}

func (w *world) compareIndexes(l *ledger.Ledger, isFinal bool) error {
	versions, rows, err := readDocuments(l)
	if err != nil {
		return err
	}
	for _, x := range l.Indexes().All() {
		if !x.Ready {
			continue
		}
		if err := checkCounts(&x, versions, rows[x.ID]); err != nil {
			return err
		}
		for i, v := range versions {
			if !isFinal && i < len(versions)-1 && w.rand.IntN(len(versions)) > 1 {
				continue
			}
			q := w.drawQuery(x.Definition, v.seq)
			if err := q.check(&x, l, versions, w.supervisor.counts); err != nil {
				return fmt.Errorf("the query %+v of %s: %w", *q, x.Encode(true), err)
			}
		}
	}
	return nil
}

// checkCounts checks that an index has one ordinary row for each tuple, and has counted each document once.
func checkCounts(x *index.Index, versions []version, rows uint64) error {
	var wantRows, documents, counted uint64
	for _, v := range versions {
		if wantRows += uint64(len(v.tuples(x.Definition))); v.isPut && strings.HasPrefix(v.key, x.Prefix) {
			documents++
		}
	}
	for _, n := range x.Outcomes {
		counted += n
	}
	if rows != wantRows || x.Rows != wantRows || counted != documents {
		return fmt.Errorf("index %s has %d rows and counts %d, of %d documents; want %d rows of %d documents",
			x.Name, rows, x.Rows, counted, wantRows, documents)
	}
	return nil
}

// readDocuments returns the versions of the documents, and the number of rows by index. It checks
// that each segment and tree that has a row also has a fence.
func readDocuments(l *ledger.Ledger) (versions []version, rows map[uint32]uint64, err error) {
	it, err := l.Entries(ledger.EntriesOptions{})
	if err != nil {
		return nil, nil, err
	}
	defer it.Close()
	var rowSeqs, fenceSeqs []uint64
	for rows = map[uint32]uint64{}; it.Next(); {
		e := it.Entry()
		switch id, _, isRow := index.RowHeader(e.Key); {
		case e.Op == tlog.OpSegment:
			d, err := tlog.ParseDescriptor(e.Value)
			isInside := func(seq uint64) bool { return d.FirstSeq <= seq && seq <= d.LastSeq }
			if err != nil || slices.ContainsFunc(rowSeqs, isInside) && !slices.ContainsFunc(fenceSeqs, isInside) {
				return nil, nil, cmp.Or(err, fmt.Errorf("%s has rows but no fence", d.ID()))
			}
		case isRow:
			rows[id]++ // the rows of supplements have the ID 0
			rowSeqs = append(rowSeqs, e.Seq)
		case string(e.Key) == system.FenceKey:
			fenceSeqs = append(fenceSeqs, e.Seq)
		case bytes.HasPrefix(e.Key, []byte("doc/")):
			versions = append(versions, newVersion(e))
		}
	}
	return versions, rows, it.Err()
}
