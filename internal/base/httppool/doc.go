// Package httppool sends small HTTP/1.1 requests on the caller's goroutine.
//
// An http.Transport has two goroutines for each connection, and passes every request and response
// through them. For a small request, those handoffs cost more than writing and parsing it. A [Pool]
// has no goroutine for an open connection. It writes with http.Request.Write, parses with
// http.ReadResponse, and takes its settings from an http.Transport, which still sends the requests
// that [Pool.CanSend] rejects.
//
// Two things follow from having no goroutine:
//
//   - Nothing notices that the server has closed an idle connection. The pool therefore polls a
//     connection before it reuses it.
//   - Nothing reads while a request is written. A request must therefore be small enough for the
//     socket's buffer, or a server that responds without reading it could block the caller.
//
// As with an http.Transport, a request that fails on a reused connection is sent again only if
// none of it was written, or if it is a GET or HEAD.
//
// A Pool is safe for concurrent use. A response's body is not.
package httppool
