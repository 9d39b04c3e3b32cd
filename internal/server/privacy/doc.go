// Package privacy decides whose data is destroyed: whom a name stands for, which legal holds apply, and
// what an erasure, a closing, an expiry or a replay reaches. Package subject destroys the keys, and
// package retention decides when they are due. Package httpapi parses and authorizes a request, calls
// one operation of a [Service], and encodes the result.
//
// # Invariants
//
//   - Holds and due dates are checked again before each attempt to change a status. An erasure could
//     otherwise overtake a hold.
//   - Three key tables are in use, and none can replace another: that of the request's admission
//     (Caller.Table), the current one (Ledger.Access) and the last known one (Host.LastAccess).
//   - A Turn ends before a wait for the key store.
//   - The search for held values also reads the segments that have no subject index.
//
// # Concurrency
//
// A Service belongs to the goroutine of one request. Nothing may keep it or its Caller afterwards,
// because the server reuses a request's state.
package privacy
