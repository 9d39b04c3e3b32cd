package fuzz

import (
	"bytes"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// ledgerReader is the common interface of a ledger and a published archive.
type ledgerReader interface {
	NextSeq() uint64
	Get(key []byte, sel ledger.Selector) (*ledger.Entry, error)
	History(key []byte, before uint64, values bool) (ledger.Iterator, error)
	Scan(opts ledger.ScanOptions) (ledger.Iterator, error)
	Entries(o ledger.EntriesOptions) (ledger.Iterator, error)
	Prove(key []byte, sel ledger.Selector, cover prove.Cover) (*prove.Proof, error)
}

// A provingLedger is the ledgerReader of a ledger.
type provingLedger struct {
	*ledger.Ledger
	*prove.Prover
}

// readAll reads everything from a ledger that has the correct root, and checks that it matches what
// was written.
func (tr *trial) readAll(l ledgerReader, valid *wholeLedger) {
	if l.NextSeq() != uint64(len(valid.entries)) {
		tr.fail("the ledger has %d entries, of %d", l.NextSeq(), len(valid.entries))
	}
	tr.walk("Entries", valid.entries)(l.Entries(ledger.EntriesOptions{}))
	newest := map[string]*sstable.Entry{}
	versions := map[string][]sstable.Entry{}
	for i := range valid.entries {
		if e := &valid.entries[i]; e.Op != tlog.OpSegment {
			newest[string(e.Key)] = e
			versions[string(e.Key)] = slices.Insert(versions[string(e.Key)], 0, *e)
		}
	}
	var live []sstable.Entry
	for key, e := range newest {
		tr.walk("History", versions[key])(l.History(e.Key, l.NextSeq(), true))
		got, err := l.Get(e.Key, ledger.Selector{})
		if e.Op == tlog.OpDelete {
			if gone := new(ledger.NotFoundError); !errors.As(err, &gone) || gone.Seq != e.Seq {
				tr.fail("Get(%q), which entry %d has deleted: %v", key, e.Seq, err)
			}
		} else if live = append(live, *e); err != nil {
			tr.fail("Get(%q): %v", key, err)
		} else if why := differs(got, e, false); why != "" {
			tr.fail("Get(%q): %s", key, why)
		}
		proof, err := l.Prove(e.Key, ledger.Selector{Kind: ledger.AsOfSeq, Seq: e.Seq}, nil)
		if e.Op == tlog.OpPut && (err != nil || proof.Root != valid.root || proof.Leaf != e.Leaf ||
			merkle.VerifyInclusion(e.Leaf, e.Seq, proof.TreeSize, proof.Inclusion, proof.Root) != nil) {
			tr.fail("Prove(%q): %+v, %v", key, proof, err)
		}
	}
	slices.SortFunc(live, func(a, b sstable.Entry) int { return bytes.Compare(a.Key, b.Key) })
	tr.walk("Scan", live)(l.Scan(ledger.ScanOptions{AsOf: l.NextSeq() - 1}))
	slices.Reverse(live)
	tr.walk("Scan back", live)(l.Scan(ledger.ScanOptions{AsOf: l.NextSeq() - 1, Reverse: true}))
}

// walk checks that an iterator returns these entries.
func (tr *trial) walk(how string, want []sstable.Entry) func(ledger.Iterator, error) {
	return func(it ledger.Iterator, err error) {
		if err != nil {
			tr.fail("%s: %v", how, err)
		}
		defer it.Close()
		n := 0
		for ; it.Next(); n++ {
			if n == len(want) {
				tr.fail("%s gives more than %d entries", how, n)
			} else if why := differs(it.Entry(), &want[n], false); why != "" {
				tr.fail("%s: %s", how, why)
			}
		}
		if it.Err() != nil || n < len(want) {
			tr.fail("%s gives %d of %d entries: %v", how, n, len(want), it.Err())
		}
	}
}
