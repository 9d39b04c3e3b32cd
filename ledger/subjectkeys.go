package ledger

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/sstable"
)

// ScanSubjectKeys reads a segment in seq order if it needs less than this fraction of it.
const seqScanFraction = 16

// ScanSubjectKeys calls visit with the key of each encrypted value from seq from to the end of its
// segment, or of the ledger if it is in none. It returns the seq at which to continue. It reads a
// segment sequentially, without large values and without filling the block cache, and reads nothing
// that precedes the ledger's first subject.
func (l *Ledger) ScanSubjectKeys(ctx context.Context, from uint64, visit func(erasure.KeyID) error) (next uint64, err error) {
	if next = l.NextSeq(); from >= next || l.Erasure().Revision == 0 { // the revision precedes the first value
		return max(from, next), nil
	}
	adoption, err := l.findVersion([]byte(erasure.StoreKey), Selector{}, false)
	if err != nil {
		return from, err
	}
	if adoption != nil && from <= adoption.Seq {
		return adoption.Seq + 1, nil
	}
	v, err := l.acquire()
	if err != nil {
		return from, err
	}
	defer v.release()
	t := v.tableOf(from)
	if t != nil {
		next = t.last + 1
	}
	if t != nil && (next-from)*seqScanFraction >= t.Info().Entries {
		it := t.ByOrdinal(sstable.ScanOptions{KeysOnly: true, Reuse: true})
		err = visitSubjectKeys(ctx, it, from, visit)
		l.corruption.report(it.Err())
		return next, err
	}
	it, err := l.Entries(EntriesOptions{From: from, End: next, KeysOnly: true})
	if err != nil {
		return from, err
	}
	defer it.Close()
	return next, visitSubjectKeys(ctx, it, from, visit)
}

type entrySource interface {
	Next() bool
	Entry() *Entry
	Err() error
}

func visitSubjectKeys(ctx context.Context, entries entrySource, from uint64, visit func(erasure.KeyID) error) error {
	for entries.Next() {
		err, e := ctx.Err(), entries.Entry()
		if envelope, ok := erasure.ParseEnvelope(e.ContentType); err == nil && ok && e.Seq >= from {
			err = visit(envelope.Key)
		}
		if err != nil {
			return err
		}
	}
	return entries.Err()
}
