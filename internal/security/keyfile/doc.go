// Package keyfile keeps private keys of a ledger in files: a key a line, as package sign writes it, that only the node's user can read.
//
// A node has one of its own in its data directory (Name), which it writes, and may be given another one, which it only reads.
//
//	keys, err := keyfile.Read(fsys, "/etc/scribe/ledger.key")
//	err = keyfile.Add(fsys, dir, key) // durable, beside those that are there
//
// # Invariants
//
//   - No message of this package has anything of what a file holds.
//   - What Add has returned nil for outlives a power cut, and so does what was there before if Add fails.
package keyfile
