// Package index defines indexes over the fields of JSON values: their definitions, the entries that
// store them, and the key ranges that answer a query. See docs/reference/format/index.md.
//
// A document is a put whose key has an index's prefix. A row is an ordinary ledger entry that
// states that one version of a document has certain field values. Rows are never changed or
// deleted, so a write does not read the previous version. A query for current documents skips the
// rows of versions that have been replaced.
//
// The node that receives a write derives its rows. The leader backfills the documents that predate
// an index, using commands of bounded size. The backfill's progress is stored in the replicated
// list of indexes, so the next leader resumes the backfill.
//
// A tenant's query of a shared index seeks over the other tenants' rows. If those have many
// distinct values, the query collects the values of its own documents (at most 16 MiB) and seeks
// only to them.
//
// # Invariants
//
//   - Definitions and rows are system entries (see package system) with the principal
//     system.IndexPrincipal.
//   - An index has exactly one row for each [Tuple] of each version of a document, once it is ready.
//     The rows of a write precede its documents, so this holds for every later size of the ledger.
//   - The tuples of a value are part of the stored format: [Definition.Tuples] must not change.
//
// The package performs no I/O and reads no clock. Nodes, auditors and clients share it.
//
// A [Supplement] holds rows for the documents that the ordinary rows omit, so that a query either
// finds a document or counts it as uncovered.
package index
