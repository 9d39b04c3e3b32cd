// Package bookplan turns an admin's change of a book into a write, after checking the change against a
// member's ledger. Package accounts has the rules, and package writeplan enforces them for other writes.
//
// The write has the principal accounts.Principal, which makes the ledger update its books. It states the
// revision that it was checked against, and is stale if another change is applied first.
//
// A drop is also conditional on the book's records, so no hold can open after the search for open ones. A
// declaration has no such condition, because it must succeed while payments continue. Its survey instead
// looks again at the keys that have changed meanwhile.
package bookplan
