package books

import (
	"fmt"
	"math/big"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/payments/journal"
)

// A Kind classifies a Finding.
type Kind string

const (
	// OtherChange is a change of a balance that belongs to no counted transfer.
	OtherChange Kind = "change"
	// BadRecord is the record of an applied transfer that does not count.
	BadRecord Kind = "record"
	// Replaced is an entry that has deleted or overwritten a record, which lets its id pay twice.
	Replaced Kind = "replaced"
	// Repeated is a new record of an id whose earlier record the period has replaced.
	Repeated Kind = "repeated"
	// Dropped is an entry that has ended the rules of a book.
	Dropped Kind = "dropped"
	// Unreadable is a key, a prefix or a failed read that makes the result incomplete.
	Unreadable Kind = "unreadable"
	// Warning is something that the operator should know, although the books can be proven.
	Warning Kind = "warning"
)

// A Finding is a Warning, or something that keeps the books from being proven.
type Finding struct {
	Kind    Kind
	Key     string // empty if the finding is about the whole result
	Problem string
	Source  *Source  // nil unless the finding is about an entry
	Amount  *big.Int // of an OtherChange

	IsAccepted bool // Options.Accepted has its entry
}

// IsFault reports whether the finding is about an entry that should not have been written. Only such a
// finding can be accepted, because the others show that the check itself is limited.
func (f Finding) IsFault() bool { return f.Kind != Unreadable && f.Kind != Warning }

// A Source identifies the entry of a Finding.
type Source = journal.Source

func sourceOf(e *client.Entry) *Source {
	return &Source{Seq: e.Seq, Time: e.Time, Writer: e.Principal}
}

func toJournalEntry(e *client.Entry) *journal.Entry {
	return &journal.Entry{Source: *sourceOf(e), Key: e.Key, IsDelete: e.Op == client.OpDelete, ContentType: e.ContentType,
		Value: e.Value, IsEncrypted: e.SubjectID != ""}
}

// A reporter turns what a journal observes into findings.
type reporter struct {
	report     func(Finding)
	unreadable map[string]bool // the keys that have been reported
}

func (r *reporter) OtherChange(e *journal.Entry, amount *big.Int) {
	r.report(Finding{Kind: OtherChange, Key: e.Key, Source: new(e.Source), Amount: amount,
		Problem: fmt.Sprintf("it changes by %+d without a transfer", amount)})
}

func (r *reporter) BadRecord(record *journal.Entry, problem journal.Problem) {
	r.report(Finding{Kind: BadRecord, Key: record.Key, Source: new(record.Source), Problem: problem.Text})
}

func (r *reporter) OutsideAccount(record *journal.Entry, key string) {
	r.reportUnreadable(key, new(record.Source), "it is not among the accounts that were read, but "+humanize.Key(record.Key)+" adds to it")
}

func (r *reporter) reportUnreadable(key string, source *Source, problem string) {
	if !r.unreadable[key] {
		r.unreadable[strings.Clone(key)] = true
		r.report(Finding{Kind: Unreadable, Key: key, Source: source, Problem: problem})
	}
}
