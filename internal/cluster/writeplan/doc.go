// Package writeplan applies the rules of subjects and of books to a client's writes, before they are
// encoded and proposed. books.go has all that concerns books.
//
// To find out whether a put is encrypted, and for which subject of which tenant, read two files:
// httpapi/subject_write.go turns a request into the fields of a command, and subject.go in this
// package decides from those fields. subject_test.go has a table of examples, and
// docs/internals/subjects.md gives the reasons for the design.
//
// # Stages
//
// Its functions are the first four stages of the write path, which the node runs in order:
//
//  1. [Plan.Read] notes the state of the ledger that the plan assumes.
//  2. [Plan.LookUp] finds a write's earlier outcome, the subjects of its keys, and their erasures.
//  3. [Plan.Decide] chooses, without I/O, to treat the write as a retry, to reject it, or to write
//     it under certain subjects.
//  4. [Plan.Encrypt] fetches or creates the subjects' keys, and replaces their values with
//     ciphertext. [Plan.Govern] then adds what the books demand.
//
// Stage 2 looks up the idempotency key first if the other lookups could change a retry's outcome.
// That is the case if the write depends on its keys' subjects, or names a subject in a ledger that
// has had an erasure or a legal hold. A retry that is found there skips the other lookups and all
// later stages. Stage 2 also looks up the key of a late resend, which is rejected if the ledger may
// have forgotten that key; see resend.go.
//
// Stage 3 rejects a write that excludes erased subjects and names one. A rejection counts only once
// the node has caught up with the leader.
//
// No stage holds a lock on the ledger. Each encrypted command carries the plan's assumptions
// instead: the erasure revision and a command.Guard. If another command invalidates them first,
// applying the write appends nothing and returns ledger.ErrStaleLookups, and the node makes a new
// plan.
//
// A retry that the lookup finds is not encrypted. If its subject was erased after the first
// attempt, that would create a new key and put the erased value in the log. [Planner.CompareRetry]
// gives it the first attempt's receipt.
package writeplan
