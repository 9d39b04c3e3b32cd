package ledger

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/extractfile"
	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/sstable"
)

// sortedCandidates returns the candidates of x in each segment and memtable, and an upper bound of their
// number. The sources are valid while the caller holds v.
func (s *segments) sortedCandidates(v *view, x stateproof.Extract) (sources []extractfile.Source, count uint64, _ error) {
	only := selectionOf(x.Scope, stateproof.Span{})
	tables := slices.DeleteFunc(slices.Clone(v.tables), func(t *table) bool { return t.last < x.First || t.first >= x.Size })
	sources = make([]extractfile.Source, len(tables))
	counts := make([]uint64, len(tables))
	if err := s.forEach(len(tables), slices.ContainsFunc(tables, (*table).isCold), func(i int) (err error) {
		sources[i], counts[i], err = v.gated(tables[i]).sortedCandidates(&x, only)
		return tables[i].wrapError(err)
	}); err != nil {
		return nil, 0, err
	}
	for _, n := range counts {
		count += n
	}
	add := func(m *memtable.Table, end uint64) {
		from := max(x.First, m.First())
		source, n := sortedRefs(m, scanMemtable(m, only, from, max(from, min(end, x.Size))), &x)
		sources, count = append(sources, source), count+n
	}
	for _, sealed := range v.sealed {
		add(sealed.mem, sealed.last+1)
	}
	add(v.active, x.Size)
	return sources, min(count, x.Size-x.First), nil
}

func (t *table) sortedCandidates(x *stateproof.Extract, only *Selection) (_ extractfile.Source, count uint64, _ error) {
	var runs []stateproof.Run // of ordinals
	info := t.Info()
	for _, span := range only.Spans {
		if bytes.Compare(span.Start, info.MaxKey) > 0 || (span.End != nil && bytes.Compare(span.End, info.MinKey) <= 0) {
			continue
		}
		_, first, _, err := t.Find(span.Start, math.MaxUint64)
		end := info.Entries
		if err != nil {
			return nil, 0, err
		}
		if span.End != nil {
			_, end, _, err = t.Find(span.End, math.MaxUint64)
			if err != nil {
				return nil, 0, err
			}
		}
		runs, count = append(runs, stateproof.Run{First: first, End: end}), count+end-first
	}
	it := t.ByOrdinal(sstable.ScanOptions{LeaveLarge: true, NoFill: true})
	return func() ([]byte, error) {
		for ; len(runs) > 0; runs = runs[1:] {
			for r := &runs[0]; r.First < r.End; {
				it.SkipTo(r.First)
				if !it.Next() {
					return nil, t.wrapError(cmp.Or(it.Err(), ErrVersionNotFound))
				}
				r.First++
				if x.IsCandidate(&it.Entry().Record) {
					return encodeRecord(*it.Entry())
				}
			}
		}
		return nil, nil
	}, count, nil
}

// sortedRefs sorts the candidates of x that scan yields.
func sortedRefs(m *memtable.Table, scan memtableScan, x *stateproof.Extract) (extractfile.Source, uint64) {
	var refs []memtable.Ref
	for r := scan.nextRef(); r != 0; r = scan.nextRef() {
		refs = append(refs, r)
	}
	slices.SortFunc(refs, func(a, b memtable.Ref) int { return cmp.Or(bytes.Compare(m.Key(a), m.Key(b)), cmp.Compare(b, a)) })
	return func() ([]byte, error) {
		for len(refs) > 0 {
			var e Entry
			loadEntry(m, refs[0], &e)
			refs = refs[1:]
			if x.IsCandidate(&e.Record) {
				return encodeRecord(e)
			}
		}
		return nil, nil
	}, uint64(len(refs))
}
