package bookplan

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/security/access"
)

// A tenant owns all keys of a book, or none. Otherwise its transfers could move the money of others, and its
// closing would freeze a part of their book. checkOwners keeps that rule for a new book, and this file for a
// tenant that comes later.

// CheckTenantPrefixes returns an error that wraps access.ErrTenantConflict if giving prefixes to a tenant,
// which may be new, would leave it with only a part of a book. It skips the prefixes that the tenant already
// owns, so that a tenant which cuts through a book still gets access keys.
func CheckTenantPrefixes(books *accounts.Table, keys *access.Table, tenant string, prefixes []string) error {
	var before access.Tenant
	if existing := keys.Tenant(tenant); existing != nil {
		before = *existing
	}
	gained := slices.DeleteFunc(slices.Clone(prefixes), before.Covers)
	if len(gained) == 0 {
		return nil
	}

	after := access.Tenant{Prefixes: slices.Concat(before.Prefixes, gained)}
	for _, book := range books.Books() {
		all := book.AllPrefixes()
		lacking := slices.DeleteFunc(slices.Clone(all), after.Covers)
		for _, prefix := range gained {
			isInBook := slices.ContainsFunc(all, func(own string) bool { return accounts.Overlap(own, prefix) })
			if isInBook && len(lacking) > 0 {
				return fmt.Errorf("%w: the prefix %.80q would give %s only a part of the book %q; choose a prefix outside that book, "+
					"and give each tenant a book of its own", access.ErrTenantConflict, prefix, tenant, book.Records)
			}
		}
	}
	return nil
}

// FindCuttingTenant returns a tenant that owns only a part of book, if there is one. Releases before 0.11.0
// allowed such a tenant, and it can still be created at the same moment as the book.
func FindCuttingTenant(keys *access.Table, book *accounts.Book) (tenant string, isFound bool) {
	for _, prefix := range book.AllPrefixes() {
		if tenant, isFound := keys.FindOtherTenant(prefix, book.Records); isFound {
			return tenant, true
		}
	}
	return "", false
}
