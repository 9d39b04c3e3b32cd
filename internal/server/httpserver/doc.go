// Package httpserver manages the connections of the HTTP port: their number, TLS and shutdown. It
// serves the most common requests on a fast path that costs half as much as net/http, and passes
// all others to net/http. A [PipeServer] serves a client in the same process, without a port.
//
// Every connection starts on the fast path. While its requests conform to the HTTP subset in
// grammar.go, the fast path reuses one http.Request to call the handler. At the first byte outside
// that subset, the connection and all unprocessed input are handed over to net/http permanently.
// The fast path therefore never rejects or repairs a request, and both paths share the same
// handlers.
//
// Invariants:
//   - Both paths pass the same request to the handler and send the same bytes to the client.
//     FuzzBothWays compares them.
//   - At most Options.MaxConns connections hold a slot. An eighth as many may be waiting for one or
//     being rejected.
//   - A connection is evicted only between requests or after MarkEvictable, and no handler is called
//     for it afterwards.
//   - With Options.CloseExpiredClients, no handler is called after the client's certificate has
//     expired, and the connection is closed within a second (expiry.go).
//
// Serve accepts connections on the calling goroutine. Each connection has one goroutine, which
// exits when net/http takes over, and a second one while it is watched for a disconnect.
//
// Handlers for the paths selected by Options.Common are restricted. They must not retain the
// request, its header map or the writer after returning (strings may be retained). They must set
// Content-Type for a body, and Content-Length if it exceeds 2 KiB. They cannot flush, hijack, or
// send 1xx responses or trailers. Their context is canceled when the server closes. It is also
// canceled when the client disconnects during a POST, or after a call of [WatchClient].
package httpserver
