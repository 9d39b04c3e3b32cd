package accounts

import (
	"cmp"
	"slices"
	"strings"
)

// MaxBooks limits the books of a ledger, all of which are in every manifest.
const MaxBooks = 1024

// A Table is the books of a ledger. The nil table has none.
type Table struct {
	books    []*Book     // by their records prefix
	prefixes []governing // of all records and accounts, in key order; none covers another
}

// A governing is a prefix and its book.
type governing struct {
	prefix string
	book   *Book
}

// NewTable returns the table of books. It returns a *Violation if two of them overlap.
func NewTable(books []*Book) (*Table, error) {
	if len(books) > MaxBooks {
		return nil, Violate(RuleDocument, "", "a ledger can have at most %d books", MaxBooks)
	}

	t := &Table{books: slices.Clone(books)}
	slices.SortFunc(t.books, func(a, b *Book) int { return cmp.Compare(a.Records, b.Records) })
	for _, b := range t.books {
		for _, prefix := range append(b.Prefixes(), b.Records) {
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

// Books returns the books in the order of their records prefixes. The caller must not modify the slice.
func (t *Table) Books() []*Book {
	if t == nil {
		return nil
	}
	return t.books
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

// With returns a table in which b replaces the book with its records prefix, if there is one.
func (t *Table) With(b *Book) (*Table, error) {
	return NewTable(append(t.without(b.Records), b))
}

// Without returns a table that lacks the book with a records prefix.
func (t *Table) Without(records string) *Table {
	rest, _ := NewTable(t.without(records)) // Fewer books cannot overlap.
	return rest
}

func (t *Table) without(records string) []*Book {
	return slices.DeleteFunc(slices.Clone(t.Books()), func(b *Book) bool { return b.Records == records })
}
