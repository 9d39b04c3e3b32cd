// Package httpserver owns the connections of the HTTP port: how many there are, their TLS, and how they end. It answers the most common
// requests with a loop of its own, which costs half of what net/http does, and leaves all others to net/http.
//
// A connection begins in the loop. As long as its requests have the narrow form that grammar.go defines, the loop fills one
// http.Request again and again and calls the handler. At the first byte that is outside of that form, net/http gets the connection for
// good, with all that was read and not answered. So the loop never refuses or mends a request, and there is one set of handlers.
//
// Invariants:
//   - The loop and net/http give the handler the same request, and the client the same bytes. FuzzBothWays holds them against each other.
//   - At most Options.MaxConns connections have a seat, and an eighth as many wait for one or are being refused.
//   - A connection is closed to make room only between requests. No handler is called for it afterwards.
//
// Serve's goroutine accepts. Each connection has one goroutine, which ends when net/http takes over.
//
// A handler of the requests that Options.Common names must keep neither the request, its header map nor the writer behind its return
// (strings may be kept), must announce the type of a body and, beyond 2 KiB, its length, and cannot flush, hijack, or send 1xx or
// trailers. Its context ends when the server is closed, not when the client leaves.
package httpserver
