// Package identity says whose data a directory holds. The file IDENTITY names the node, its cluster and its ledger, and
// carries what the node must know before it can read its log (docs/reference/format/identity.md).
//
//	Read ─→ nil: FindRemains, CheckNew    may the directory become a new node's?
//	     └→ Record: Check                 is it this node's, of this cluster?
//
// # Invariants
//
//   - IDENTITY is the last file that a new directory gets. A directory without it is new, or its first start was cut short, as
//     long as it holds no manifest, no segment and no log that was used. Otherwise it has lost the file, and is refused: who
//     founded a cluster over the remains of a ledger would lose that ledger.
//   - The file is written as a whole, and durable when Write returns.
//   - Its format rises before the directory holds anything that older programs cannot read (level.go).
//
// Everything random comes from a *rand.Rand of the caller. The package starts no goroutine, and a Record has no lock.
//
// # What the caller must not do
//
//   - Write into a directory that it has not locked (LockName).
//   - Change a Record that somebody else reads; a copy is cheap.
package identity
