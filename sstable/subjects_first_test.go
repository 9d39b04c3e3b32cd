package sstable

import (
	"encoding/base64"
	"fmt"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/tlog"
)

func TestFirstOfSubject(t *testing.T) {
	const first, foreign = 1000, 2 * subjectBatch
	var entries []Entry
	add := func(prefix string, id SubjectID, n int) (firstSeq uint64) {
		firstSeq = first + uint64(len(entries))
		for range n {
			// The keys descend, so that key order differs from seq order.
			e := put(fmt.Sprint(prefix, 9999-len(entries)), nil)
			e.ContentType = tlog.EncryptedPrefix + base64.RawURLEncoding.EncodeToString(append(id[:], 0, 0))
			entries = append(entries, e)
		}
		return firstSeq
	}
	ids := []SubjectID{{1}, {2}, {3}}
	add("a", ids[0], foreign)
	early := add("b", ids[1], 100)
	late := add("b", ids[0], 100)
	small := add("c", ids[0], 2)
	file, _ := newModel(first, entries).build(t, WriterOptions{IndexSubjects: true})
	table := open(t, file, Options{})
	between := func(start, end string) *Selection {
		return &Selection{Spans: []KeySpan{{[]byte(start), []byte(end)}}}
	}
	for name, test := range map[string]struct {
		opts SeqOptions
		want []uint64
	}{
		"all keys":                   {SeqOptions{}, []uint64{first, early}},
		"after unselected values":    {SeqOptions{Only: between("b", "c")}, []uint64{early, late}},
		"within seqs":                {SeqOptions{Only: between("b", "c"), From: early + 1, End: late}, []uint64{early + 1}},
		"small selection is scanned": {SeqOptions{Only: between("c", "d")}, []uint64{small, small + 1}},
		"empty selection":            {SeqOptions{Only: between("x", "y")}, nil},
	} {
		test.opts.Subjects, test.opts.FirstOfSubject = &ids, true
		var got []uint64
		it := table.BySeq(test.opts)
		for it.Next() {
			got = append(got, it.Entry().Seq)
		}
		if it.Err() != nil || !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v; %v", name, got, test.want, it.Err())
		}
	}
}
