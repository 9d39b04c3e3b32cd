// Package identity records who owns a data directory. The IDENTITY file names the node, its cluster
// and its ledger, and holds what the node must know before it can read its log
// (docs/reference/format/identity.md).
//
// Callers start with Read. If it returns nil, CheckNew decides whether the directory may be used
// for a new node. Otherwise Record.Check verifies that it belongs to the configured node and
// cluster, and CheckCopy that it is not a copy of another directory.
//
// # Invariants
//
//   - IDENTITY is the last file written to a new directory. A directory without IDENTITY is treated
//     as new if it holds no manifest, segment or used log. (Its first start may have been
//     interrupted.) A directory that does hold such data has lost IDENTITY and is rejected, because
//     bootstrapping over the remains of a ledger would destroy that ledger.
//   - The file is replaced atomically and is durable when Write returns.
//   - Its format number is raised before the directory holds anything that older binaries cannot
//     read (level.go).
//
// # Concurrency
//
// The caller must hold the directory's lock (LockName) while writing. A Record has no lock: copy it
// instead of modifying one that others may read. The package starts no goroutines, and takes all
// randomness from the caller's *rand.Rand.
package identity
