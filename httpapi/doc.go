// Package httpapi serves the ledger over HTTP. It implements routing, authorization, limits and
// error mapping, and contains no consensus or storage logic. It depends on the parts of a [Backend],
// so it can run on a node or be tested against a model.
//
// # Structure
//
// [API] routes each request to a method of one of the handler types in api_handlers.go. The method
// receives a call (request_call.go), which holds the state of the request: its authorization,
// resource usage, body reader, read consistency and response writer.
//
// Each route is declared once, in api_routetable.go, with its handler, class, permissions, query
// parameters and audit event. The declarations are grouped by handler type, and routeSpec
// (api_route.go) explains their fields.
//
// A file's prefix names its subsystem:
//
//	api          the route table, options and the port
//	backend      the parts of a node or an archive reader
//	request      the state and trace of a request; parsing of targets, queries and bodies
//	response     headers, JSON and problems
//	access       authentication, permissions, access keys and browser origins
//	limit        memory, rate and concurrency limits
//	read         the state that a read sees: consistency, staleness and positions
//	kv           single keys, batches, adds and preconditions
//	list         ranges, histories and entries, with cursors and filters
//	stream       write streams
//	watch        watches
//	index        indexes, their queries and their proofs
//	subject      encryption, erasure and the key store
//	tenant       tenants, their legal holds and their retentions
//	expiry       the daily expiry of tenants' values
//	proof        checkpoints, tiles and the other proofs
//	evidence     evidence files
//	admin        operator actions
//	status       health, cluster status and metrics
//
// # Invariants
//
//   - A key is the part of the raw request target after the route's prefix, percent-decoded exactly
//     once. The target is never cleaned, normalized or redirected: URL.Path is not used, and
//     httprouter's Lookup is called with the raw path.
//   - Once the status line has been sent, a response is either complete or visibly truncated. A
//     later error aborts the connection, so the client sees a broken transfer and never a short but
//     well-formed response. Watches and streams end with a line that gives the reason and the
//     position to resume from.
//   - Data that fails a checksum or hash check results in 500 corrupt, never 404. A proof that is
//     returned with "verified":true has been checked here with package merkle.
//   - A value that has a subject is sent as plaintext or not at all, unless the request has stored=1.
//     Only the call's decrypter decrypts, and only for a caller with the permission access.Read.
//     A plaintext is never shared or cached.
//     No URL, log line or problem contains a subject's name.
//   - Memory in flight is bounded. Request bodies, pages and large values reserve space in one
//     budget (package quota) before they are loaded. A request waits at most Options.BudgetWait for
//     space; after that it is rejected with 503 and has no effect.
//   - Scans take turns (limit_turn.go), so that writes and point reads do not queue behind them.
//   - Timeouts measure progress. Each 64 KiB of a request body must arrive within
//     Options.BodyTimeout, and each 256 KiB of a response must be read within Options.WriteTimeout.
//     The total duration of a stream is not limited.
//   - A request ends within a second after its caller loses access. See leaseMonitor.
//   - A read that waits for a store stops when its client has gone. See lease.watchClient, and
//     requestInfo.outlastClose for a response that has begun.
//
// # Concurrency
//
// Handlers run on the server's goroutines. A write stream starts two more, which its handler waits
// for, and all watches share one (package feed). A call and its buffers belong to the request's
// goroutine and return to a pool when the handler returns. The lease monitor reads a running
// request's headers, so handlers must not modify them.
//
// # Serving
//
// The caller must not put a ServeMux or any path-cleaning middleware in front of the handler. It
// must use the server returned by [API.Port] or [API.Server], or one with the same header limits.
package httpapi
