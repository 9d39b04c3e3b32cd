// Package signer signs the ledger's checkpoints and manages its signing keys.
//
// Every member runs a Daemon. The leader's daemon produces each signed checkpoint in one round
// (round.go):
//
//  1. It asks every member for its Merkle root at the current tree size.
//  2. Once a quorum of voters reports the same root, the members that hold the signing keys sign.
//  3. It proposes the signed note. Each member may serve the checkpoint after applying that entry.
//
// While there are unsigned entries, a round starts every Options.Interval, or immediately if a
// caller is waiting for a signature (demand.go). Concurrent callers share a round, and on busy
// members a short pause lets more of them share it (pace.go). A member without a signing key
// can still lead and serve, because another member signs on its behalf.
//
// In a ledger with regions, the leader also signs timestamps outside the log (times.go; package
// clock describes the protocol).
//
// # Signing keys
//
// initialkey.go creates the first key of a new, restored or recovered ledger. replace.go rotates
// keys. fetch.go brings each key to the other members.
//
// A key file holds one private key per line, in the format of package sign or wrapped with the master
// key (keyfile.go). A node writes its own key file in the data directory (KeyFileName), and may be
// configured with a second one that it only reads (keyfiles.go). wrapping.go describes what the daemon
// does while it cannot unwrap a key.
//
// # Goroutines
//
// One goroutine calls Step. The raft loop delivers peer messages and the apply loop calls Applied;
// neither blocks on the daemon. All other methods are safe for concurrent use. The only goroutine
// that the package starts, through Host.Go, runs Options.Cosign. In manual mode, Cosign runs before
// Step returns.
//
// # Invariants
//
//   - A member signs only committed entries that it has applied, and only after a quorum of voters
//     has reported the same root. A member with corrupt state therefore cannot sign a wrong root.
//   - No checkpoint is served before it, or a newer one, is in the log: a member serves checkpoints
//     from its ledger.Signing state. Every member, including the next leader, therefore knows about
//     every checkpoint that was served.
//   - A restored or recovered ledger may lack entries that were signed. It signs under the old
//     origin only if an operator supplies the newest externally known checkpoint and the ledger
//     contains every entry that the checkpoint covers.
//   - A new private key is stored durably before its verifier key is announced. It leaves the node
//     only through Host.SendSecret or, if a member generated it, sealed to the receiver.
//   - Correctness never depends on a response. Lost requests are retried.
//   - Error messages never include the contents of a key file.
//   - A key survives power loss once KeyFiles.Add returns nil. If it fails, the existing keys
//     survive.
//   - A wrapped key that the master keys do not open is never overwritten. The ledger does not move to
//     an origin that this key could have endorsed, while the member that has it is running.
package signer
