// Package tail is the file in which a member of a lost region hands out the end of its history (docs/reference/format/tail.md).
//
//	Source ─→ Seek: a header whose beginning the ledger has too ─→ Newest of the members ─→ Reader
//
// # Invariants
//
//   - The header names the ledger's root before and behind the entries. A Reader ends without an error only if its entries lead from
//     the one to the other, so none is changed, left out or added. The file is not signed: whoever can write it can write another.
//   - A tail may begin before the histories part, never behind that.
//   - Writer and reader hold one entry at a time. The package opens no file and starts no goroutine.
//
// # What the caller must not do
//
//   - Act on an entry before the whole file has been read once (Check).
package tail
