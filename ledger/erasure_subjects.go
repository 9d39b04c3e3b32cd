package ledger

import (
	"cmp"
	"context"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/sstable"
)

// A KeySubject describes the subject of a key, which is that of its newest put. A delete does not
// change it.
type KeySubject struct {
	Newest Lookup        // the key's newest version, which may be a tombstone; valid only if it has a subject
	Key    erasure.KeyID // that encrypts the newest put; zero if the key has no subject
	hasPut bool
}

// HasSubject reports whether the key's newest put is encrypted.
func (s *KeySubject) HasSubject() bool { return s.Key.Generation > 0 }

// FindSubjects returns the subject of each key among the first size entries, which the ledger must
// have. It returns the errors of Check.
func (l *Ledger) FindSubjects(ctx context.Context, keys [][]byte, size uint64) ([]KeySubject, error) {
	found := make([]KeySubject, len(keys))
	if size == 0 || len(keys) == 0 {
		return found, nil
	}
	v, err := l.acquire()
	if err != nil {
		return nil, err
	}
	defer v.release()
	find := func(i int) error {
		from, err := v.firstEncrypted(keys[i])
		if err = cmp.Or(err, ctx.Err()); err == nil && from < size {
			found[i], err = v.findSubject((*view).newestTypedVersion, keys[i], from, size-1)
		}
		return err
	}
	width := 1
	if slices.ContainsFunc(v.tables, (*table).isCold) {
		width = min(len(keys), MaxOverlap)
	}

	// Only writes call this, and waiting reads can hold all of the other workers.
	s := l.segments
	err = s.unlessClosed(s.runTasks(len(keys), width, s.lookups, find))
	l.corruption.report(err)
	return found, err
}

// HasEvictedSegments reports whether a read can need the object store.
func (l *Ledger) HasEvictedSegments() bool {
	return slices.ContainsFunc(l.peekView().tables, (*table).isCold)
}

// firstEncrypted returns a seq below which key has no encrypted version. It reads no entries.
func (v *view) firstEncrypted(key []byte) (seq uint64, _ error) {
	hash := sstable.HashKey(key)
	for _, t := range v.candidatesFor(key) {
		reader := v.borrow(t)
		may, err := reader.MayHaveEncrypted(key, hash)
		reader.giveBack()
		if may || err != nil {
			return t.first, t.wrapError(err)
		}
	}
	if len(v.tables) == 0 {
		return 0, nil
	}
	return v.tables[len(v.tables)-1].last + 1, nil
}

// A versionSearch returns the newest version of key in v with from <= seq <= maxSeq.
type versionSearch func(v *view, key []byte, from, maxSeq uint64) (typedVersion, error)

// findSubject returns the subject of key according to its versions with from <= seq <= maxSeq.
func (v *view) findSubject(search versionSearch, key []byte, from, maxSeq uint64) (s KeySubject, _ error) {
	for {
		x, err := search(v, key, from, maxSeq)
		if !s.Newest.Exists {
			s.Newest = x.Lookup
		}
		if err != nil || !x.Exists || x.Live || x.Seq == 0 {
			s.Key, s.hasPut = encryptionKeyOf(x.contentType), x.Live
			return s, err
		}
		maxSeq = x.Seq - 1
	}
}

// encryptionKeyOf returns the key in a stored content type, or zero if that is not an envelope.
func encryptionKeyOf(contentType string) erasure.KeyID {
	if e, ok := erasure.ParseEnvelope(contentType); ok {
		return e.Key
	}
	return erasure.KeyID{}
}

// admitGuarded reports whether a write that is encrypted or has a guard can be applied. Otherwise
// the write is stale.
func (a *applier) admitGuarded(w *Command) (isAdmitted bool, err error) {
	revision := a.l.Erasure().Revision
	isStale := a.erasures.isStale(w, revision)
	if !isStale && w.Guard.HasSubjects && revision > 0 && w.Guard.Size < a.next {
		if err := a.retryColdReads(func() (err error) {
			isStale, err = a.hasOtherSubjects(w)
			return err
		}); err != nil {
			return false, err
		}
	}
	a.erasures.wasStale = isStale
	return !isStale, nil
}

// hasOtherSubjects reports whether a key that w puts has, since w's lookups, been given another
// subject than that of w's first put of the key.
func (a *applier) hasOtherSubjects(w *Command) (bool, error) {
	v, err := a.l.acquire()
	if err != nil {
		return false, err
	}
	defer v.release()
	if w.Guard.Size < a.active.First() {
		a.l.mayWait.Store(true)
	}
	var matched map[string]bool // the keys that were put since the lookups
	for i := range w.Ops {
		op := &w.Ops[i]
		if !op.IsPut() || matched[string(op.Key)] {
			continue
		}
		s, err := v.findSubject(a.l.replay.newestVersion, op.Key, w.Guard.Size, ^uint64(0))
		if err != nil || (s.hasPut && s.Key.Subject != encryptionKeyOf(op.ContentType).Subject) {
			return err == nil, err
		}
		if s.hasPut && i+1 < len(w.Ops) {
			if matched == nil {
				matched = make(map[string]bool)
			}
			matched[string(op.Key)] = true
		}
	}
	return false, nil
}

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
		it := t.ByOrdinal(sstable.ScanOptions{KeysOnly: true, Reuse: true, Background: true})
		err = visitSubjectKeys(ctx, it, from, visit)
		l.corruption.report(it.Err())
		return next, err
	}
	it, err := l.Entries(EntriesOptions{From: from, End: next, KeysOnly: true, isBackground: true})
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
