package books

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// Only its record keeps an id from paying twice. A set of all ids would grow with the transfers, and miss
// the records of earlier periods. The changes under the records' prefixes are therefore taken in pages, and
// one read of the state before each page shows which of its keys had a record. A pass from the ledger's
// first entry needs that read only for the keys under which it may have seen a record.

const (
	// maxPageChanges is the number of keys that one request can read.
	maxPageChanges = 1000
	// maxPageBytes limits the replaced values that are in memory together, unless there is only one.
	maxPageBytes = 16 << 20
)

// A recordChange is a put or a delete under the records' prefixes.
type recordChange struct {
	key                string
	source             Source
	isDelete, isRecord bool
	isFirst            bool // its key certainly has had no record
}

// A replacementFinder reports the records that a period has deleted or overwritten, and its second
// records of ids.
type replacementFinder struct {
	client *client.Client
	report func(Finding)

	// seen has the keys of all earlier records. It is nil unless the pass has started at the first entry.
	seen *keyFilter
	page []recordChange
	// replaced has the seq of each key's last replaced record. The second payment is a finding of its own,
	// or accepting a deletion would also accept every payment that the deletion later allows.
	replaced  map[string]uint64
	isSigned  bool // a read rests on a signed answer
	hasFailed bool // a read has failed, which leaves the rest of the period unchecked
}

// note takes the period's next entry under the records' prefixes. flush must follow the last one.
func (f *replacementFinder) note(ctx context.Context, e *client.Entry) error {
	if strings.HasSuffix(e.Key, transfer.DataSuffix) {
		return nil // It cannot be a record's key, and reading it could need the key store.
	}
	isFirst := f.seen != nil && f.seen.lacks(e.Key)
	f.remember(e)
	f.page = append(f.page, recordChange{key: e.Key, source: *sourceOf(e), isDelete: e.Op == client.OpDelete,
		isRecord: transfer.HasRecordType(e.ContentType, e.SubjectID), isFirst: isFirst})
	if len(f.page) < maxPageChanges {
		return nil
	}
	return f.flush(ctx)
}

// remember takes an entry under the records' prefixes, which may precede the period.
func (f *replacementFinder) remember(e *client.Entry) {
	if f.seen != nil && transfer.HasRecordType(e.ContentType, e.SubjectID) {
		f.seen.add(e.Key)
	}
}

// flush reports the changes of the page that replace a record.
func (f *replacementFinder) flush(ctx context.Context) error {
	page := f.page
	f.page = nil
	if len(page) == 0 || f.hasFailed {
		return nil
	}
	records := make(map[string]uint64) // the seq of each key's record
	err := f.readRecordsBefore(ctx, page, records)
	if isVerdict := client.Refused(err) || errors.Is(err, client.ErrInconclusive); isVerdict || ctx.Err() != nil {
		return err
	}
	if err != nil {
		// The trial balance does not depend on this read, which can need older segments than the period has.
		f.hasFailed = true
		f.report(Finding{Kind: Unreadable, Problem: fmt.Sprintf(
			"cannot check whether the entries from seq %d on have replaced a record: %v; "+
				"repeat the command once the node and its object store respond", page[0].source.Seq, err)})
		return nil
	}
	for _, change := range page {
		if seq, hasRecord := records[change.key]; hasRecord {
			f.report(change.describeReplacing(seq))
			f.replaced[strings.Clone(change.key)] = seq
		} else if seq, wasReplaced := f.replaced[change.key]; wasReplaced && change.isRecord {
			f.report(Finding{Kind: Repeated, Key: change.key, Source: &change.source,
				Problem: fmt.Sprintf("its id was decided again, after the record in entry %d", seq)})
		}
		delete(records, change.key)
		if change.isRecord {
			records[change.key] = change.source.Seq
		}
	}
	return nil
}

func (c *recordChange) describeReplacing(recordSeq uint64) Finding {
	verb := "overwritten"
	if c.isDelete {
		verb = "deleted"
	}
	return Finding{Kind: Replaced, Key: c.key, Source: &c.source,
		Problem: fmt.Sprintf("its record in entry %d was %s, which lets the id pay twice", recordSeq, verb)}
}

// readRecordsBefore adds the records that the keys of a page had before its first change.
func (f *replacementFinder) readRecordsBefore(ctx context.Context, page []recordChange, records map[string]uint64) error {
	distinct := make(map[string]bool)
	for _, change := range page {
		if !change.isFirst {
			distinct[change.key] = true
		}
	}

	size := page[0].source.Seq
	if size == 0 || len(distinct) == 0 {
		return nil
	}
	return f.readRecords(ctx, slices.Sorted(maps.Keys(distinct)), size, records)
}

// readRecords adds the records that some keys have among the ledger's first size entries.
func (f *replacementFinder) readRecords(ctx context.Context, keys []string, size uint64, records map[string]uint64) error {
	o := client.GetOptions{Version: client.AsOfSeq(size - 1)}
	if len(keys) > 1 {
		o.MaxBytes = maxPageBytes
	}
	read, err := f.client.GetMany(ctx, keys, o)
	if errors.Is(err, client.ErrTooLarge) && len(keys) > 1 {
		half := len(keys) / 2
		if err := f.readRecords(ctx, keys[:half], size, records); err != nil {
			return err
		}
		return f.readRecords(ctx, keys[half:], size, records)
	}
	if err != nil {
		return err
	}
	f.isSigned = f.isSigned || read.Proven.Signed
	for i, v := range read.Values {
		if v != nil && transfer.HasRecordType(v.ContentType, v.SubjectID) {
			records[keys[i]] = v.Seq
		}
	}

	for i, isDeleted := range read.Deleted {
		if !isDeleted {
			continue
		}
		if err := f.recallReplaced(ctx, keys[i], size); err != nil {
			return err
		}
	}
	return nil
}

// recallReplaced looks for a record among the versions of a key that was deleted in the ledger's first
// size entries. The deletion may precede the period, whose second payment would then go unnoticed.
func (f *replacementFinder) recallReplaced(ctx context.Context, key string, size uint64) error {
	if _, isKnown := f.replaced[key]; isKnown {
		return nil
	}

	for e, err := range f.client.History(ctx, key, client.HistoryOptions{Before: &size}) {
		if err != nil {
			return err
		}
		if transfer.HasRecordType(e.ContentType, e.SubjectID) {
			f.replaced[strings.Clone(key)] = e.Seq
			return nil
		}
	}
	return nil
}
