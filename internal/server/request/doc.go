// Package request parses the parts of HTTP requests. It performs no I/O and uses no clock or
// goroutines.
//
// # Bodies
//
// [DecodeBatch] and [DecodeBinary] decode batches, a [Splitter] splits a stream into operations, and
// [DecodeObject] decodes small JSON objects. Keys and values alias the body and escapes are decoded
// in place, so the caller must not reuse a body. The decoders guarantee that:
//   - Parsing is strict. An unknown or duplicate field, invalid UTF-8 or a length that is not
//     minimally encoded results in an [*Error].
//   - Decoding a batch allocates at most the size of its body plus 1.2 MiB. With checks,
//     the limit is three times the size plus 3 MiB.
//   - The result for a stream does not depend on how its body is divided into reads.
//
// # Headers and parameters
//
// [PickRange], [ClientAddress] and [ParseTime] parse byte ranges, the address of a client behind
// proxies, and timestamps. They are independent of the ledger's routes and errors.
//
// A [Filter] selects entries for a list or a watch by prefix, operation, time, subject and JSON
// fields. It is evaluated in two steps, so that a value need not be read if the record already
// excludes the entry:
//
//	if f.MatchesRecord(&e.Record) && f.MatchesValue(e.Value) { … }
package request
