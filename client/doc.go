// Package client is the Go client of a Scribe Ledger. It writes and reads over HTTP, retries what is safe to retry,
// and checks proofs with its own code.
//
// # Writes and retries
//
// Every write carries an Idempotency-Key, the caller's or a random one, and is repeated with the same key after a
// lost connection, 429, 502, 503 or 504, on the next endpoint, with a bounded and jittered wait between rounds. A
// write whose fate stays unknown after the last attempt ends in *OutcomeUnknownError, which holds the key to try
// again with; every other error of a write says that nothing was appended. Errors of the server are *Error with the
// code of the contract. A proxy that repeats requests can hide an attempt that was applied (docs/operations/proxies.md).
//
// A [Writer] does the same for many writes with few requests, and [Client.Watch] follows the ledger across nodes that go away.
// [Client.PutReader] and [Client.GetReader] move large values without holding them in memory.
//
// # Endpoints that hang
//
// With several endpoints, a call that has waited for a second asks its endpoint for /livez. If that takes another second, and another
// endpoint answers, the call goes on there. A near deadline shortens both waits. A call that is only slow keeps all of its time, and
// after one that has met its deadline the next begins at the next endpoint. A watch or a download that has begun bears 30 seconds of silence.
// A call that no other endpoint serves returns in its last round to one that it has left, if that answers again.
//
// # Regions
//
// Once an answer has named a region, a client with several endpoints measures them by /health, beside one call a second. Reads go to
// the nearest that is fresh enough, or by Options.Regions, and writes to the leader's region. A call leaves a silent endpoint after
// 1.4 seconds. A client that has seen the cluster of a fail-over sends the one before nothing but probes ([ErrOutdated]).
//
// # Keys
//
// A protected ledger takes a key with every request: Options.Key. It goes to the endpoints alone, not over plain HTTP to another
// machine, and stands in no error. What lacks one, or has the wrong one, ends in an *Error with CodeUnauthenticated or
// CodeForbidden. AddKey and its like make the keys that others use.
//
// # Reads that need not trust the server
//
// With the ledger's public key, Options.Verifiers, every Get comes with a proof, and fails unless all of this holds:
//
//   - the value, its time and its content type are those of a record, and the record is of the key and the version asked for;
//   - the record stands in the ledger, at its seq, under a checkpoint that one of the keys has signed;
//   - the checkpoint is of one history with the pin, the newest one that was accepted before.
//
// [Refused] tells errors of answers that do not hold from those of a server that is not there. Each has a type: [ProofError],
// [UnsignedError], [SignatureError], [ForkError] for another history, [RollbackError] for a ledger that has fewer entries than it had,
// [StaleError] for one that may be too old, [UnwitnessedError] for one that does not meet the policy. The ledger signs at most once a second or when asked to, so many reads share one checkpoint:
// its signature and its history are checked once.
//
// Keep [Client.PinNote] for a later client, in whose Options.Pin its checkpoint binds it to the same history, and [Client.Verifiers].
//
// # What is proven, and what is not
//
// Proven: the ledger's key has signed a list that has this entry, and no entry before the pin was changed, dropped, added or moved since.
//
// VerifyLatest proves that a version is the key's newest one, or that the key has none. VerifyRange proves the same of all keys in a range.
// Both reach at least as far as the pin, and say how far. They rely on the segment roots that the ledger has signed, which an auditor checks.
// Range and the "not found" of Get and History are proven by these two; Entries and the versions of History, by their place in the ledger.
// A read that has no proof fails with [ErrUnprovable]. docs/guides/proofs.md has every byte of the proofs.
//
// Not proven:
//
//   - that the version which Get or Verify returns is the key's newest, and that History leaves none out. A server can hold back what is new,
//     except from a read with MaxStaleness in a ledger with regions;
//   - that other clients are shown the same history: whoever has the key could sign two. Options.Policy wants witnesses to have
//     cosigned what is shown, who do that for one history only. Without them, [Client.Accept] compares with a checkpoint that somebody
//     else was shown, and the signed notes in a ForkError are evidence;
//   - that the time and the principal in a record are true: they are what the ledger has recorded, and cannot change it later.
//
// While nobody can sign for the ledger, its proofs have unsigned checkpoints. What the newest signed one has is proven by that one; what
// came later is an UnsignedError until there is a signature.
//
// Without keys, Get believes the server, and Verify checks the same but for the signature: against a checkpoint that the same server just
// sent, and from then on against the pin.
//
// # How old an answer may be
//
// A ledger with regions signs times: "all that was acknowledged before this time is among these entries". With Verifiers and
// [Consistency].MaxStaleness, Get of the newest version, Range, VerifyLatest, VerifyRange and the first version of History are proven as of
// a signed time within the bound, by a replica alone. That is as exact as the clocks of the leader and of this machine, and takes a
// caller who may read all keys. Once the client has seen a signed time, an answer without one is refused. Before, it cannot tell a ledger that
// has none from a server that hides them, unless Options.RequireSignedTime says so.
//
// A checkpoint has no time, but the entries that it covers have one each, which the leader gave them and which never goes back. A
// checkpoint was signed after its newest entry was written. So with Options.MaxAge an answer holds if its checkpoint covers an entry that
// is no older than that, and the client has that entry's time proven. It follows that
//
//   - a ledger in which nothing is written for longer than MaxAge cannot show that it is as new as it is, and reads of it fail with a
//     StaleError: have something written more often, below a prefix that the reader may read;
//   - ages are as exact as the clocks of the leader and of this machine. A time that lies further ahead than MaxAge counts for nothing;
//   - a version that is asked for by its seq is the same at any time, and has no age.
//
// # When the ledger's key changes
//
// The ledger states every change of its keys in a note that the old and the new key sign, and in an entry. A client that meets a
// checkpoint of a key it does not know asks for these notes, and trusts a new key if one that it trusts has signed the change and gives
// itself an end by it. Who holds the old key could deceive this client anyway, so nothing is lost by that; and once the old key's time is
// up, the client trusts it no more. It does not go the other way, back to a key that the trusted one has replaced.
//
// A key that was lost has signed nothing, and a ledger that was restored may lack entries that it had signed, so it goes on under another
// name. No client follows either by itself: its operator says which key to trust from then on. Old proofs take the key of their time.
//
// After a fail-over the old key, where a survivor has it, signs at which size and root its origin ends. The client follows that if its pin
// is of the same history, and refuses checkpoints behind the end ([EndedError]). A pin behind the end is a [LostTailError].
//
// # Ownership
//
// No goroutine of a Client outlasts its call (net/http keeps its connections' own), and it is safe for concurrent use. Keys
// are strings of any bytes. A caller must not change a value while a call that was given it runs.
//
// # Routing
//
// This part decides which endpoint a client asks, in a ledger that has regions. It is pure: the caller sends the requests, reads the
// clock, and guards a Table against concurrent use.
//
//	Due → Begin → a probe of each endpoint → Answered or Failed, while Patience lasts → End
//	Order → the request → Heard, and Served, Refused or Failed
//
// # Invariants
//
//   - Endpoints are numbers, in the order in which the user has named them. No answer adds one.
//   - Order names every endpoint: one that seems dead comes late, and is still tried.
//   - The generation only grows. An endpoint is Outdated until it has shown the newest one, and must get nothing but probes.
//   - A survey lasts for Limit at most, and waits only for answers that could change the choice.
package client
