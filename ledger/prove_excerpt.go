package ledger

import (
	"fmt"
	"maps"
	"math/bits"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
)

// An excerpt is the set of a link's leaves that a proof shows. The leaves are chosen in any order
// and share one multi-proof. Its errors name the link.
type excerpt struct {
	*link
	it      entryScan
	records map[uint64][]byte // canonical records by ordinal
	size    *EvidenceSize     // counts the leaves
}

func newExcerpt(t *link, size *EvidenceSize) *excerpt {
	return &excerpt{link: t, it: t.scan(), records: make(map[uint64][]byte), size: size}
}

// search returns the ordinal of the newest version of key with seq <= maxSeq, or the ordinal that
// this version would have. It is safe for concurrent use.
func (x *excerpt) search(key []byte, maxSeq uint64) (uint64, error) {
	_, ordinal, _, err := x.Find(key, maxSeq)
	return ordinal, x.wrapError(err)
}

// read returns the entry at an ordinal. The entry is valid until the next read; its key stays valid.
func (x *excerpt) read(ordinal uint64) (*Entry, error) {
	if x.it.SkipTo(ordinal); x.it.Next() {
		return x.it.Entry(), nil
	}
	if err := x.it.Err(); err != nil {
		return nil, x.wrapError(err)
	}
	return nil, x.corruptError(fmt.Sprintf("there is no entry at ordinal %d", ordinal))
}

// show is like read, but also adds the entry to the excerpt.
func (x *excerpt) show(ordinal uint64) (*Entry, error) {
	e, err := x.read(ordinal)
	if err != nil || x.records[ordinal] != nil {
		return e, err
	}
	record, err := x.encodeRecord(*e)
	x.records[ordinal] = record
	x.size.Leaves++
	x.size.LeafBytes += len(record)
	if x.records[ordinal-1] == nil && x.records[ordinal+1] == nil { // about the hashes of one more gap
		x.size.LeafBytes += bits.Len64(x.Entries/uint64(len(x.records))) * merkle.HashSize
	}
	return e, err
}

// showAround shows the entries at ordinal-1 and ordinal, if they exist. It returns the entry at the
// ordinal, or nil.
func (x *excerpt) showAround(ordinal uint64) (*Entry, error) {
	if ordinal > 0 {
		if _, err := x.show(ordinal - 1); err != nil {
			return nil, err
		}
	}
	if ordinal == x.Entries {
		return nil, nil
	}
	return x.show(ordinal)
}

// prove proves the leaves, of which there must be at least one, in the compact form.
func (x *excerpt) prove() (RunOfSegment, error) {
	r := run{t: x.link, ordinals: slices.Sorted(maps.Keys(x.records)), records: make([][]byte, len(x.records))}
	for i, ordinal := range r.ordinals {
		r.records[i] = x.records[ordinal]
	}
	part, err := r.prove(true)
	return part, x.wrapError(err)
}
