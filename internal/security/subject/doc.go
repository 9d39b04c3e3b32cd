// Package subject encrypts values under the keys of their subjects, and erases them by destroying
// those keys. Package erasure defines what the ledger stores; docs/reference/format/erasure.md has
// the formats of both.
//
// A [Store] holds the keys as immutable objects outside the ledger, wrapped by a keyring that a
// master key protects. [Keys] joins a Store to a [Ledger]: it caches keys, chooses them for writes,
// gives each request a [Reader], and carries out erasures.
//
// This package does not decide which values have a subject. Package writeplan does, in subject.go,
// and passes the subjects' names to [Keys.ForWrite].
//
// An erasure has three steps. The ledger records the order, the keys are deleted from the store, and
// the ledger records the completion. [Keys.Resume] repeats the last two after a crash or an outage of
// the store, and once the store no longer keeps the keys for a former [Owner]. [Keys.Expire] takes the
// same steps for the older keys of many subjects.
//
// # Invariants
//
//   - A key is durable in the store before it encrypts a value.
//   - A key encrypts its first value only after a read barrier has shown that the key is not
//     erased. An erasure that is ordered later therefore finds the key when it lists the store.
//   - Under a retention, a value that follows a cut never has a key of the closed period.
//   - Only keys of generations that the ledger has erased are deleted. A delayed deletion cannot
//     reach a newer key.
//   - A cached key decrypts only for a request that has passed a read barrier. Other requests read
//     the key from the store, and obey the order that marks a key which is erased but kept. Once an
//     erasure is complete or has written its orders, therefore, no new request returns the erased
//     values, even on a member that is cut off. This guarantee does not depend on a clock.
//   - Only a Status in the ledger makes a value erased. A key that is merely absent is an error.
//     [Keys.FindMissing] searches for such keys, and [Keys.RecordLoss] gives them up.
//   - A node whose master key has not arrived returns [ErrNoMaster] wherever it needs the keyring. It
//     concludes nothing about the store. The same holds if only some master keys have arrived, and
//     none of them opens the keyring.
//   - Only the key on the first line of the master key file wraps a keyring.
//   - Every request to the store has a deadline.
//   - No error contains a subject's name, a value or a key.
//
// The code that the node's background tasks call waits, sets timeouts and starts concurrent work through
// package stepwise, so that a simulation can run it in steps.
//
// All methods are safe for concurrent use, except those of a Reader.
package subject
