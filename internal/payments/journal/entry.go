package journal

import (
	"math/big"
	"time"

	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// An Entry is a put or a delete. It must not change once it has been replayed.
type Entry struct {
	Source
	Key         string
	IsDelete    bool
	ContentType string
	// Value is needed only if it is an integer, a record or the rules of a book, or if IsAdminKey holds.
	Value       []byte
	IsEncrypted bool // the value has a subject, so it is none of those

	record  *transfer.Record // nil until it is parsed
	invalid error
}

// A Source identifies an entry and its writer.
type Source struct {
	Seq    uint64
	Time   time.Time
	Writer string
}

// Balance returns the balance that e leaves, and whether its value is an integer. Anything else counts as
// 0, so that money which is overwritten with a document shows as a change.
func (e *Entry) Balance() (_ *big.Int, isInteger bool) {
	n, isInteger := e.parseInteger()
	return n.Big(), isInteger
}

func (e *Entry) parseInteger() (_ integer.Int, isInteger bool) {
	n, err := integer.ParseValue(e.Value)
	if err != nil || e.IsEncrypted {
		return integer.Int{}, false
	}
	return n, true
}

// An accountState is what decides the next add to a key. The zero state is that of an absent key.
type accountState struct {
	balance   integer.Int
	terms     terms.Terms
	isLive    bool
	isInteger bool
}

// state returns the state that e leaves.
func (e *Entry) state() accountState {
	balance, isInteger := e.parseInteger()
	if !isInteger {
		return accountState{isLive: !e.IsDelete}
	}
	return accountState{balance: balance, terms: terms.Of(e.ContentType), isLive: true, isInteger: true}
}

// HasRecordType reports whether e can be a transfer's record.
func (e *Entry) HasRecordType() bool {
	return e.ContentType == integer.TransferContentType && !e.IsEncrypted
}

// Record returns the record that e stores, or nil if e is no valid record.
func (e *Entry) Record() *transfer.Record {
	record, err := e.parseRecord()
	if err != nil {
		return nil
	}
	return record
}

// parseRecord is transfer.Parse, or returns nil for another type of value. It parses only once, because
// that is the main cost of a replay.
func (e *Entry) parseRecord() (*transfer.Record, error) {
	if e.record == nil && e.HasRecordType() {
		e.record, e.invalid = transfer.Parse(e.Value)
	}
	return e.record, e.invalid
}

// ChangesRules reports whether e declares, changes or drops a book.
func (e *Entry) ChangesRules() bool { return e.Writer == accounts.Principal }

func (e *Entry) toOp() accounts.Op {
	return accounts.Op{Key: e.Key, IsDelete: e.IsDelete, ContentType: e.ContentType, Value: e.Value, HasSubject: e.IsEncrypted}
}
