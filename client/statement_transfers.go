package client

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"slices"

	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/tlog"
)

// A batch can have several records, as after scribe reconcile, and its extent is only the server's claim.
// A line therefore names a transfer only if the record itself has the line's account and amount at the
// line's place. See "The transfer of a line" in docs/reference/format/answer.md.

// A lineRecord is a record that may be the transfer of some lines.
type lineRecord struct {
	entry *Entry
	lines []*StatementLine
}

// A storedRecord is a valid record, and its entry.
type storedRecord struct {
	*transfer.Record
	entry *Entry
}

// pageTransfers has the transfers of a page of lines.
type pageTransfers struct {
	entries map[uint64]*Entry        // those that were read for the page
	byLine  map[uint64]*storedRecord // by the seq of each line that names one
}

// nameLines sets the TransferKey of the lines that r claims. value is that of its entry.
func (t *pageTransfers) nameLines(r *lineRecord, value []byte) {
	record, err := transfer.Parse(value)
	if err != nil {
		return
	}
	stored := &storedRecord{record, r.entry}
	for _, l := range r.lines {
		if record.Claims(r.entry.Seq, l.Seq, l.Entry.Key, l.Amount) {
			l.TransferKey, t.byLine[l.Seq] = r.entry.Key, stored
		}
	}
}

// findRecords returns the nearest record before each line in its batch, newest first like the lines.
// entries has the other entries that were proven for the lines.
func findRecords(lines []*StatementLine, entries map[uint64]*Entry) (records []*lineRecord) {
	for _, l := range lines {
		e := l.precedingRecord(entries)
		if e == nil || l.Amount == nil {
			continue
		}
		if len(records) == 0 || records[len(records)-1].entry != e {
			records = append(records, &lineRecord{entry: e})
		}
		last := records[len(records)-1]
		last.lines = append(last.lines, l)
	}
	return records
}

// precedingRecord returns the last of the line's other entries that precedes it and has the type of a record.
func (l *StatementLine) precedingRecord(entries map[uint64]*Entry) *Entry {
	for _, seq := range slices.Backward(l.otherSeqs()) {
		if e := entries[seq]; seq < l.Seq && e != nil && transfer.HasRecordType(e.ContentType, e.SubjectID) {
			return e
		}
	}
	return nil
}

// nameTransfers sets the TransferKey of a page of lines. It reads the records that are too large for a
// proof, such as those of payouts, with shared requests.
func (t *pageTransfers) nameTransfers(ctx context.Context, via sender, lines []*StatementLine) error {
	var unread []*lineRecord
	for _, r := range findRecords(lines, t.entries) {
		if r.entry.HasValue {
			t.nameLines(r, r.entry.Value)
		} else {
			unread = append(unread, r)
		}
	}
	for len(unread) > 0 {
		var err error
		unread, err = t.readLargeRecords(ctx, via, unread)
		if err != nil {
			return err
		}
	}
	return nil
}

// readLargeRecords reads some records in the state of the first, and names their lines. It returns the others,
// which did not fit in the response or were replaced before that state. It never returns the first.
func (t *pageTransfers) readLargeRecords(ctx context.Context, via sender, records []*lineRecord) (unread []*lineRecord, _ error) {
	keys := make([]string, len(records))
	for i, r := range records {
		keys[i] = r.entry.Key
	}
	read, err := via.fetchValues(ctx, keys, GetOptions{Version: AsOfSeq(records[0].entry.Seq)})
	if err != nil {
		return nil, err
	}
	for i, r := range records {
		switch {
		case i < len(read.Values) && read.Values[i] != nil && r.entry.hasContent(read.Values[i].Data):
			t.nameLines(r, read.Values[i].Data)
		case i > 0:
			unread = append(unread, r)
		}
	}
	return unread, nil
}

// hasContent reports whether the leaf hash of an unencrypted put is that of a value.
func (e *Entry) hasContent(value []byte) bool {
	r := tlog.Record{Seq: e.Seq, Time: e.Time.UnixMicro(), Op: tlog.OpPut, Key: []byte(e.Key), ContentType: e.ContentType,
		Principal: e.Principal, ValueSize: uint64(len(value)), ValueHash: sha256.Sum256(value)}
	return r.LeafHash() == e.LeafHash
}

// dataOf returns the data of a record, which is nil if it has none or if that is unavailable.
func (t *pageTransfers) dataOf(r *storedRecord) (_ json.RawMessage, isUnavailable bool) {
	if !r.HasSubject {
		return r.Data, false
	}

	e := t.entries[r.entry.Seq+1]
	if e == nil || e.Key != r.entry.Key+transfer.DataSuffix || !e.HasValue {
		return nil, true
	}
	data, isWrapped := transfer.UnwrapData(e.Value)
	if !isWrapped || string(data) == "null" {
		return nil, !isWrapped
	}
	return data, false
}

// descriptionOf is like dataOf, but lets a capture without data inherit that of its reservation.
func (t *pageTransfers) descriptionOf(r *storedRecord) (_ json.RawMessage, isUnavailable bool) {
	if !r.IsCapture() || r.Data != nil || r.HasSubject {
		return t.dataOf(r)
	}
	if reservation := t.findReservation(r); reservation != nil {
		return t.dataOf(reservation)
	}
	return nil, true
}

// findReservation returns the reservation of a capture, or nil if the server has not sent it.
func (t *pageTransfers) findReservation(capture *storedRecord) *storedRecord {
	key := capture.HoldKey(capture.entry.Key)
	var newest *Entry
	for _, e := range t.entries {
		if e.Key == key && e.Seq < capture.entry.Seq && (newest == nil || e.Seq > newest.Seq) {
			newest = e
		}
	}
	if newest == nil || !transfer.HasRecordType(newest.ContentType, newest.SubjectID) {
		return nil
	}

	record, err := transfer.Parse(newest.Value)
	if err != nil || !record.OpensHold() || record.Payer() != capture.Payer() {
		return nil
	}
	return &storedRecord{record, newest}
}
