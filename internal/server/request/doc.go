// Package request decodes the bodies of HTTP requests: batches, the operations of a stream, and small JSON objects. It is pure.
//
// Invariants:
//   - Nothing is guessed. An unknown or repeated name, bytes that are no UTF-8 and a length that is not in its shortest form are an [*Error].
//   - A batch takes no more memory than its body and a mebibyte.
//   - Where the body of a stream is cut into reads changes nothing.
//
// Keys and values are slices of the body, and escapes are decoded in place: the caller must not use a body again.
//
// # Header fields
//
// This part reads the parts of a request that standards define: byte ranges, the client's address behind proxies, and times.
//
// The package is pure, and knows nothing of the ledger's routes or errors.
//
// # Filters
//
// This part says which entries a list or a watch wants: by prefix, operation and time, and by fields of JSON values.
//
// A [Filter] judges an entry in two steps, so that the values of entries that its record rules out need not be read:
//
//	if f.Record(&e.Record) && f.Value(e.Value) { … }
//
// The package is pure: no I/O, no clock, no goroutine.
package request
