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
// members a checkpoint waits for returning writers (pace.go). A member without a signing key
// can still lead and serve, because another member signs on its behalf.
//
// In a ledger with regions, the leader also signs timestamps outside the log (times.go; package
// clock describes the protocol).
//
// Each member compares the root again when it applies a checkpoint. Witnesses cosign the recorded
// checkpoint, and the log also records their signatures. Auditors' confirmations are part of the
// signing state and are not entries, or each audit would create work for the next.
//
// # Frequency
//
// By default, the ledger signs every 0.8 s while entries are arriving. An idle ledger signs no
// checkpoints. For waiting callers, the time between two rounds depends on the writes since the last one:
//
//   - If most of those writes wait for proofs, the next round starts immediately. If there are many, and
//     the members are short of CPU time, the leader waits up to 10 ms, so that more of them share it.
//   - If only some do, rounds take about a third of the time, and start at most 10 ms apart.
//   - If none does, rounds start every 10 ms, or every millisecond if about as many readers wait.
//
// Proven writes share a sync with the previous checkpoint. A write that arrives while a checkpoint
// is being made must wait for the next one anyway. If its caller wants a proof, the leader
// therefore holds the write and proposes it together with the current checkpoint (provengroup.go in
// package node). A plain write is never held.
//
// If no member can sign, only callers that need a signature are affected. They time out after one
// second, or after three if witnesses are required. After one such timeout, callers do not wait at
// all until a member signs again or the leader changes.
//
// # Signing keys
//
// initialkey.go creates the first key of a new, restored or recovered ledger. replace.go rotates
// keys. fetch.go brings each key to the other members.
//
// The first key is one that an operator has given to any member. If there is none, the leader
// generates one. The log accepts only one first key, so it is harmless if two are generated.
//
// A key file holds one private key per line, in the format of package sign or wrapped with the master
// key (keyfile.go). A node writes its own key file in the data directory (KeyFileName), and may be
// configured with a second one that it only reads (keyfiles.go). wrapping.go describes what the daemon
// does while it cannot unwrap a key. Such a member works like one without the key, except that a new
// origin waits for that key's endorsement.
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
