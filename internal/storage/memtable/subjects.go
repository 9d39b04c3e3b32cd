package memtable

import (
	"slices"
	"sort"
	"sync"
)

// A subjectIndex maps subjects to their entries. Readers extend it on demand, so it costs the writer
// nothing.
type subjectIndex struct {
	mu      sync.Mutex
	covered uint32 // number of versions indexed
	refs    map[[16]byte][]Ref
}

// FindSubject returns the published entries with from <= seq < end whose content type subjectOf maps
// to id, in seq order. All calls must pass the same subjectOf. The caller must not modify the result.
func (t *Table) FindSubject(id [16]byte, from, end uint64, subjectOf func(contentType string) ([16]byte, bool)) []Ref {
	x := &t.subjects
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.refs == nil {
		x.refs = make(map[[16]byte][]Ref)
	}
	for published := t.published.Load(); x.covered < published; x.covered++ {
		r := Ref(x.covered + 1)
		if subject, ok := subjectOf(t.ContentType(r)); ok {
			x.refs[subject] = append(x.refs[subject], r)
		}
	}
	refs := x.refs[id]
	countBefore := func(seq uint64) int { return sort.Search(len(refs), func(i int) bool { return t.Seq(refs[i]) >= seq }) }
	found := refs[countBefore(min(from, end)):countBefore(end)]
	t.countVisits(len(found))
	return slices.Clip(found)
}
