package prove

import (
	"errors"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// A misindexedTree has the keys a, b and c, but finds every key at one ordinal, as a bug would write it.
type misindexedTree struct {
	ledger.SortedTree
	ordinal uint64
}

func (m misindexedTree) Find([]byte, uint64) (ledger.Entry, uint64, bool, error) {
	return ledger.Entry{}, m.ordinal, false, nil
}

func (misindexedTree) Scan() ledger.EntryScan           { return new(letterScan) }
func (misindexedTree) IsCold() bool                     { return false }
func (misindexedTree) WrapError(err error) error        { return err }
func (misindexedTree) CorruptError(reason string) error { return errors.New("corrupt: " + reason) }

// A letterScan iterates over one version each of a, b and c.
type letterScan struct{ next uint64 }

func (s *letterScan) SkipTo(ordinal uint64) { s.next = ordinal }
func (s *letterScan) Err() error            { return nil }

func (s *letterScan) Next() bool {
	s.next++
	return s.next <= 3
}

func (s *letterScan) Entry() *ledger.Entry {
	e := new(ledger.Entry)
	e.Seq, e.Op, e.Key = s.next-1, tlog.OpDelete, []byte{'a' + byte(s.next-1)}
	return e
}

// A prover that followed such an index would return to a key that it has passed.
func TestProversRejectIndexThatLeadsBack(t *testing.T) {
	findingAt := func(ordinal uint64) *link {
		descriptor := tlog.Descriptor{LastSeq: 2, Entries: 3}
		return &link{RecordedTree: ledger.RecordedTree{SortedTree: misindexedTree{ordinal: ordinal}, Descriptor: descriptor}}
	}
	wantCorruption := func(err error) {
		t.Helper()
		isReported := err != nil && strings.HasPrefix(err.Error(), "corrupt: ") && strings.Contains(err.Error(), "inconsistent with entry 1")
		if !isReported {
			t.Errorf("got %v, want corruption at entry 1", err)
		}
	}

	r, err := beginRun(findingAt(1), []byte("b"), 3)
	testkit.NoError(t, err)
	wantCorruption(r.countVersions([]byte("b"), 0))

	for isReverse, ordinal := range map[bool]uint64{false: 1, true: 2} {
		part := &statePart{excerpt: excerpt{link: findingAt(ordinal), size: new(EvidenceSize)}}
		cursor := keyCursor{statePart: part, isReverse: isReverse}
		testkit.NoError(t, cursor.moveTo(1))
		_, err := cursor.skipKey(3)
		wantCorruption(err)
	}
}
