package ledger

import (
	"fmt"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// A backfill command ends with the document that reaches one of these limits. Client writes wait
// while the command is applied, which takes a few milliseconds.
const (
	backfillRows      = 4096
	backfillRowBytes  = 1 << 20
	backfillReadBytes = 16 << 20
)

// NextBackfill reads the next documents of an index that is being built, at most limit entries, and
// returns the command that appends their rows. It may wait for the object store. It fails at an
// encrypted document if the index has fields in clear; see NextDecryptedBackfill.
func (l *Ledger) NextBackfill(x *index.Index, limit int) ([]byte, error) {
	return l.NextDecryptedBackfill(x, limit, func(e *Entry) ([]byte, error) {
		if erasure.IsEnvelope(e.ContentType) {
			return nil, fmt.Errorf("ledger: cannot backfill index %s: entry %d is encrypted; use NextDecryptedBackfill", x.Name, e.Seq)
		}
		return nil, nil
	})
}

// NextDecryptedBackfill is NextBackfill for any index. It calls plaintextOf for each document if the
// index has fields in clear. plaintextOf returns nil if the value is not encrypted, or cannot ever
// be decrypted.
func (l *Ledger) NextDecryptedBackfill(x *index.Index, limit int, plaintextOf func(*Entry) ([]byte, error)) ([]byte, error) {
	f := command.Backfill{Index: x.ID, From: x.Backfilled, To: x.Added, Rebuild: rebuildOf(x)}
	var rows command.Rows
	if f.From == f.To {
		return command.EncodeBackfill(f, &rows), nil
	}
	span := KeySpan{Start: []byte(x.Prefix), End: access.After(x.Prefix)}
	if span.End == nil {
		span.End = []byte(system.Root)
	}
	it, err := l.Entries(EntriesOptions{From: f.From, End: f.To, Only: &Selection{Spans: []KeySpan{span}}})
	if err != nil {
		return nil, err
	}
	defer it.Close()
	for entries, bytes := 1, 0; it.Next(); entries++ {
		e := it.Entry()
		if bytes += len(e.Value); e.Op == tlog.OpPut {
			var plaintext []byte
			if x.Pending.Clear > 0 {
				if plaintext, err = plaintextOf(e); err != nil {
					return nil, err
				}
			}
			rows.AddPendingVersion(x, &e.Record, new(index.NewValue(erasure.IsEnvelope(e.ContentType), e.Value, plaintext)))
		}
		if entries >= limit || bytes >= backfillReadBytes || rows.Count >= backfillRows || rows.Bytes >= backfillRowBytes {
			f.To = e.Seq + 1
			break
		}
	}
	if err := it.Err(); err != nil {
		return nil, err
	}
	return command.EncodeBackfill(f, &rows), nil
}
