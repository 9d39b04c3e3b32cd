package accounts

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"
)

const (
	// Level is the feature level that added books.
	Level = 11
	// Setting is the name of the manifest's setting that stores a Table.
	Setting = "accounts"
	// maxTableBytes is the manifest's limit for a setting.
	maxTableBytes = 1 << 20
	// maxDropped is the number of dropped books that a table remembers.
	maxDropped = 256
)

// A Table is the books of a ledger. The nil table is that of a ledger that has never had one.
type Table struct {
	revision uint64
	books    []*Book     // by their records prefix
	prefixes []governing // of all records and accounts, in key order; none covers another
	dropped  []string    // see Dropped
}

// A governing is a prefix and its book.
type governing struct {
	prefix string
	book   *Book
}

// newTable returns a *Violation if two of the books overlap. It keeps and sorts the slice.
func newTable(revision uint64, books []*Book, dropped []string) (*Table, error) {
	t := &Table{revision: revision, books: books, dropped: dropped}
	slices.SortFunc(t.books, func(a, b *Book) int { return cmp.Compare(a.Records, b.Records) })
	for _, b := range t.books {
		for _, prefix := range b.AllPrefixes() {
			t.prefixes = append(t.prefixes, governing{prefix, b})
		}
	}
	slices.SortStableFunc(t.prefixes, func(a, b governing) int { return cmp.Compare(a.prefix, b.prefix) })

	// In key order, a prefix that covers any other covers its successor.
	for i := 1; i < len(t.prefixes); i++ {
		outer, inner := t.prefixes[i-1], t.prefixes[i]
		if strings.HasPrefix(inner.prefix, outer.prefix) {
			return nil, Violate(RuleOverlap, inner.prefix, "the books of %q and %q would both have these keys",
				outer.book.Records, inner.book.Records)
		}
	}
	return t, nil
}

// Revision returns the number of times that a book was declared, changed or dropped.
func (t *Table) Revision() uint64 {
	if t == nil {
		return 0
	}
	return t.revision
}

// Books returns the books in the order of their records prefixes. The caller must not modify the slice.
func (t *Table) Books() []*Book {
	if t == nil {
		return nil
	}
	return t.books
}

// Dropped returns the records prefixes of the last books that were dropped and not declared again, oldest
// first. Without them, a check of all books would miss the one that has lost its rules. The caller must not
// modify the slice.
func (t *Table) Dropped() []string {
	if t == nil {
		return nil
	}
	return t.dropped
}

// Book returns the book with exactly that records prefix, or nil.
func (t *Table) Book(records string) *Book {
	if b := t.Find(records); b != nil && b.Records == records {
		return b
	}
	return nil
}

// Find returns the book that has key among its records or accounts, or nil.
func (t *Table) Find(key string) *Book {
	if t == nil {
		return nil
	}

	i, isPrefixItself := slices.BinarySearchFunc(t.prefixes, key, func(g governing, key string) int {
		return cmp.Compare(g.prefix, key)
	})
	if isPrefixItself {
		return t.prefixes[i].book
	}
	if i > 0 && strings.HasPrefix(key, t.prefixes[i-1].prefix) {
		return t.prefixes[i-1].book
	}
	return nil
}

// With returns the next revision, in which b is added or replaces its earlier version. It returns a
// *Violation if b overlaps another book, or is no valid successor of that version.
func (t *Table) With(b *Book) (*Table, error) {
	if earlier := t.Book(b.Records); earlier != nil {
		if err := earlier.CheckChange(b); err != nil {
			return nil, err
		}
	}

	dropped := slices.DeleteFunc(slices.Clone(t.Dropped()), func(records string) bool { return records == b.Records })
	next, err := newTable(t.Revision()+1, append(t.without(b.Records), b), dropped)
	if err != nil {
		return nil, err
	}
	if len(next.Encode()) > maxTableBytes {
		return nil, Violate(RuleDocument, b.Records, "the rules of all books together can have at most %d bytes", maxTableBytes)
	}
	return next, nil
}

// Without returns the next revision, which lacks the book with a records prefix.
func (t *Table) Without(records string) *Table {
	dropped := append(slices.Clone(t.Dropped()), records)
	dropped = dropped[max(len(dropped)-maxDropped, 0):]
	next, _ := newTable(t.Revision()+1, t.without(records), dropped) // Fewer books cannot overlap.
	return next
}

func (t *Table) without(records string) []*Book {
	return slices.DeleteFunc(slices.Clone(t.Books()), func(b *Book) bool { return b.Records == records })
}

// After returns the table that follows an entry with the principal Principal. value is nil for a delete.
func (t *Table) After(key string, value []byte) (*Table, error) {
	records, _ := strings.CutSuffix(key, RulesSuffix)
	if value == nil {
		return t.Without(records), nil
	}

	b, err := Parse(value)
	if err != nil {
		return nil, err
	}
	if key != b.RulesKey() {
		return nil, Violate(RuleDocument, key, "these rules belong under the key %q", b.RulesKey())
	}
	return t.With(b)
}

// storedTable is the form of a Table in a manifest.
type storedTable struct {
	Revision uint64           `json:"revision"`
	Books    []jsontext.Value `json:"books"`
	Dropped  []string         `json:"dropped,omitempty"`
}

// Encode returns the value of Setting, which is empty for the nil table.
func (t *Table) Encode() string {
	if t == nil {
		return ""
	}

	stored := storedTable{Revision: t.revision, Dropped: t.dropped}
	for _, b := range t.books {
		stored.Books = append(stored.Books, b.Encode())
	}
	text, _ := json.Marshal(stored) // The books are valid JSON.
	return string(text)
}

// DecodeTable reverses Table.Encode.
func DecodeTable(setting string) (*Table, error) {
	if setting == "" {
		return nil, nil
	}

	var stored storedTable
	if err := json.Unmarshal([]byte(setting), &stored, json.RejectUnknownMembers(true)); err != nil {
		return nil, fmt.Errorf("setting %s: %w", Setting, err)
	}

	books := make([]*Book, len(stored.Books))
	for i, text := range stored.Books {
		var err error
		if books[i], err = Parse(text); err != nil {
			return nil, fmt.Errorf("setting %s: %w", Setting, err)
		}
	}
	return newTable(stored.Revision, books, stored.Dropped)
}
