package client

import (
	"context"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/payments/accounts"
)

const accountsPath, unitsPath = "/v1/accounts", "/v1/units/"

// AccountRules declare a book: the prefix of its transfer records, and its accounts with their units and
// bounds. The ledger then accepts a change of those keys only as a transfer that sums to 0 in each unit and
// keeps the bounds. Any other write fails with CodeRuleViolated.
type AccountRules struct {
	Records  string        `json:"records"`
	Accounts []AccountLine `json:"accounts"`
	// DecidedBy is "node" if the node applies the book's bounds and its accounts' terms. A new book gets that
	// value, and setting it converts an existing book permanently. An empty value keeps the book's.
	DecidedBy string `json:"decided_by,omitempty"`
	// TermsBy and ForceBy name the access keys that may change an account's terms, and that may force a debit.
	// Admins may do both. A nil list keeps the book's, and an empty one empties it.
	TermsBy []string `json:"terms_by,omitzero"`
	ForceBy []string `json:"force_by,omitzero"`
	// Version identifies the rules that [Client.Books] has returned. If it is set, [Client.SetAccountRules] fails
	// with the rule "version" instead of undoing a change that was made since.
	Version string `json:"version,omitempty"`
	// SetBy is the access key that has declared this version. The ledger sets it.
	SetBy string `json:"set_by,omitempty"`
	// PartialPrefix confirms the prefix of a new line that would fail with CodeUnsafePrefix, such as
	// accounts/bank, which also matches accounts/banksy. It is not stored.
	PartialPrefix bool `json:"partial_prefix,omitempty"`
}

// An AccountLine states the unit or the bounds of the accounts whose keys have its prefix and its suffix.
// Each bound comes from the matching line that states it with the longest prefix, and then the longest suffix.
type AccountLine struct {
	Prefix string `json:"prefix"`
	Suffix string `json:"suffix,omitempty"`
	Unit   string `json:"unit,omitempty"`
	// Scale is the number of decimal places with which the amounts of Unit are printed, in the whole book. Once
	// it is set, it never changes, and nil keeps it.
	Scale *int `json:"scale,omitempty"`
	// Min and Max are decimal integers, or "none" to lift the bound of a less specific line.
	Min string `json:"min,omitempty"`
	Max string `json:"max,omitempty"`
}

// A UnitTotal describes the existing accounts of one unit. It is the server's claim.
type UnitTotal struct {
	Unit     string `json:"unit"`
	Accounts uint64 `json:"accounts"`
	Sum      string `json:"sum"` // a decimal integer, which includes the held amounts
	// OutOfBounds counts the accounts that are below their minimum or above their maximum.
	OutOfBounds uint64 `json:"out_of_bounds"`
	WithTerms   uint64 `json:"with_terms,omitempty"` // the accounts that have terms of their own
}

// SetAccountRules declares a book, or changes its bounds or adds accounts to it. It needs an admin's access
// key. The existing balances become the opening state, and the call returns their totals. It fails with
// CodeRuleViolated if the rules are invalid, or if an existing key does not fit them.
func (c *Client) SetAccountRules(ctx context.Context, rules AccountRules) ([]UnitTotal, error) {
	var out struct {
		Totals []UnitTotal `json:"totals"`
	}
	err := c.changeJSON(ctx, http.MethodPut, accountsPath+"?new_book=node", rules, &out)
	return out.Totals, err
}

// A BookList describes the books whose records an access key may read.
type BookList struct {
	Rules []AccountRules `json:"books"`
	// Closed has the records prefixes of those books whose tenant is closed, so that only voids change them.
	Closed []string `json:"closed"`
	// Dropped has the records prefixes of the last 256 books that were dropped and not declared again.
	Dropped []string `json:"dropped"`
}

// Books lists the books. The list is not proven, but the rules of each book are the value of its records
// prefix followed by "+rules", which Get proves.
func (c *Client) Books(ctx context.Context) (out BookList, err error) {
	err = c.doJSON(ctx, &call{method: http.MethodGet, target: accountsPath}, &out)
	return out, err
}

// A Unit says how to print the amounts of an account. It is the server's claim, and affects no amount in a call.
type Unit struct {
	Name  string `json:"unit,omitempty"`  // empty if no book gives the key a unit
	Scale *int   `json:"scale,omitempty"` // see [AccountLine]; nil if the unit has none
}

// Unit returns the unit of an account, which need not exist. The access key must be able to read that account,
// but not the rules of its book.
func (c *Client) Unit(ctx context.Context, key string) (out Unit, err error) {
	if err := c.doJSON(ctx, &call{method: http.MethodGet, target: keyPath(unitsPath, key)}, &out); err != nil {
		return Unit{}, err
	}

	// Printing an amount takes memory for each decimal place.
	if out.Scale != nil && (*out.Scale < 0 || *out.Scale > accounts.MaxScale) {
		return Unit{}, &ProtocolError{Path: unitsPath, Problem: "the scale of a unit is out of range"}
	}
	return out, nil
}

// DropAccountRules ends the rules of the book with a records prefix, and leaves its keys as they are. It
// fails with CodeRuleViolated while a hold is open or transfers keep arriving, and otherwise with
// CodeBookNotFound if there is no such book.
func (c *Client) DropAccountRules(ctx context.Context, records string) error {
	var q query
	q.add("records", records)
	return c.changeJSON(ctx, http.MethodDelete, accountsPath+q.String(), nil, new(struct{}))
}
