// Package dishonest searches for false verified results. It puts a relay between a verifying client
// and a real node. The relay has no signing key, so each of its responses is or was true, but it may
// be the response to another request, or to the same request in an older state.
//
// [Search] draws calls and the relay's behavior from a seed. It describes each call and its result
// in a form that is the same for every [Client], so one oracle judges the Go client, the reports,
// the gateway and the SDKs:
//
//   - A verified call fails, or all that it marks as proven or signed is true of the ledger.
//   - A read describes one state: the requested one, its cursor's, or one that is no older than the
//     client knew when the call began. A feed omits and repeats nothing.
//   - A write is judged at its own seq, and may have been applied despite an error.
//   - An honest server that lags, or an invalid cursor, is never called a violation.
//
// Each exception to these rules is in limits.go, with the sentence of the manual that states it.
//
// To cover a new call, give it a row in callKinds, a case in each Client that has the call, and an
// entry in the table of coverage_test.go.
package dishonest
