// Package dishonest searches for false results. It puts a relay between a client and a real node.
// In one mode the relay lies, and in the other it only fails. Each exception to the rules of either
// mode is in limits.go, with the sentence of the manual that states it.
//
// # Lies
//
// The relay has no signing key, so each of its proofs is or was true, but it may be the response
// to another request, or to the same request in an older state. It also edits the unsigned results of
// transfers and of changes of terms.
//
// [Search] draws calls and the relay's behavior from a seed. It describes each call and its result
// in a form that is the same for every [Client], so one oracle judges the Go client, the reports,
// the gateway and the SDKs:
//
//   - A verified call fails, or all that it marks as proven or signed is true of the ledger.
//   - A read describes one state: the requested one, its cursor's, or one that is no older than the
//     client knew when the call began. A feed omits and repeats nothing.
//   - A write is judged at its own seq, and may have been applied despite an error.
//   - The outcome of a transfer is that of its record. A record with the salt of the call has exactly the
//     call's request, and its decline is true at its own seq.
//   - An honest server that lags, or an invalid cursor, is never called a violation.
//
// To cover a new call, give it a row in callKinds, a case in each Client that has the call, and an
// entry in the table of coverage_test.go.
//
// # Failures
//
// [SearchFailures] draws writes, and ordinary failures for them. The relay loses requests and
// responses, sends errors of its own, retries, and refuses connections. The caller's HTTP client
// is any [Transport]. A [Suspender] is suspended until the node has forgotten its idempotency keys.
// Every write has a key of its own, so the oracle only counts versions:
//
//   - One call applies a write at most once.
//   - A call that fails with anything but an unknown outcome has applied nothing. If every
//     connection was refused, the outcome is known.
//   - Each operation of a writer is stored or reported.
//   - After a 5xx or a lost connection, the error has the idempotency key, and a repeat with that key
//     applies the write once.
//
// The search starts its own node, whose clock it can advance and whose idempotency window is small.
package dishonest
