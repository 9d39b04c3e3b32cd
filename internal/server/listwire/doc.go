// Package listwire encodes and decodes the binary lists of the HTTP API: pages of entries, the keys
// of a read, and independent writes with their results. docs/reference/format/lists.md specifies
// them.
//
// The decoders check only the structure. Their memory does not grow with the input: each passes
// one reused item to a callback, and its byte slices alias the input.
package listwire
