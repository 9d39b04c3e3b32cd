// Package signer has the ledger's checkpoints signed, and sees to it that the ledger has a key.
//
// Every member runs a Daemon. The leader's goes round (round.go):
//
//	entries that no signed checkpoint covers → every member is asked for its root of them → a quorum of voters has the same
//	  → members that have the ledger's keys sign → the log gets the note → each member applies it, and may show it
//
// It does so every Options.Interval, and at once when somebody waits for a signature (demand.go). Demands that come together share
// one. Members without the key lead and serve all the same; one that has it signs for them.
//
// The ledger's first key, and that of a ledger that was restored or recovered, come about in beginning.go; later ones in replace.go.
//
// In a ledger with regions the leader signs times, too, outside the log (times.go, package freshness).
//
// # Goroutines
//
// One goroutine calls Step. The raft loop gives the daemon what other members send (Take), the apply loop tells it of what was
// applied (Applied); neither waits for it. Any goroutine may call the other functions. The package starts none itself, but for
// Options.Cosign, which runs in one of Host.Go. In manual mode it runs before Step returns.
//
// # Invariants
//
//   - What is signed has been committed, and applied by whoever signs it. Before, a quorum of voters has said that it has the same
//     root, so a member whose state is damaged signs nothing wrong.
//   - Nobody is shown a checkpoint before the log has it, or a newer one: what a member shows follows from its ledger.Signing.
//     So all members, and whoever leads next, know of all that was shown.
//   - A ledger that was restored or recovered may lack entries that were signed. It signs nothing under the old origin, unless an
//     operator has given the newest checkpoint known outside, and all of that is there.
//   - A new private key is stored durably before anybody hears of its public part. It leaves the node by Host.SendSecret only.
//   - Nothing depends on an answer. What gets lost is asked for again.
//
// # Key files
//
// This part keeps private keys of a ledger in files: a key a line, as package sign writes it, that only the node's user can read.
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
package signer
