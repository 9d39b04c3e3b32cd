// Package audit verifies a ledger from the outside. It trusts only the log's public keys and the
// results of earlier audits.
//
//	a := audit.New(state, audit.Options{Keys: keys, Save: save, Scratch: scratch})
//	report, err := a.Copy(ctx, copy)     // a node's files (OpenDirectory)
//	report, err := a.Archive(ctx, store) // an archive
//	report, err := a.Feed(ctx, feed)     // a server
//
// Each call is one audit step, from the last audited checkpoint to the newest. A report without
// findings establishes that:
//
//   - The checkpoint is signed by a trusted key and is consistent with the previous one.
//   - Every new entry, including its value, is the one that the log signed. All leaf hashes are
//     recomputed from the values.
//   - Every new entry has a canonical record, and its time is not before its predecessor's.
//   - Every new segment entry (op 3), including those of compactions, records the root of its
//     entries in sorted order. Proofs that a key is absent or that a version is the latest depend
//     on this but cannot establish it.
//   - Every new filter record that names the true root of a range of entries records the key filter
//     of that range. State proofs skip segments by these filters.
//   - Every index that was declared ready has exactly the rows that its documents need, and no row
//     was written too late. Proofs of queries depend on this.
//   - Every new extract record states its true selection. Proofs for tenants and evidence files
//     depend on this.
//   - Every status of a subject is well-formed. No status undoes an erasure or ignores a legal
//     hold. Encrypted values are audited as ciphertext.
//   - Every new entry keeps the account rules that were in force at its seq.
//   - Every kept answer that was checked has exactly the results of its question.
//   - When auditing files, every byte is correct: checksums, indexes, filters and the stored hashes
//     used for proofs.
//
// A Finding locates a problem as precisely as the available proofs allow: segment, file, block,
// entry and key. The state keeps the findings among audited entries, and each report repeats them.
// Options.All clears a finding about an answer or an extract only by proving that statement true.
//
// confirm.go decides when an auditor may cosign the checkpoint of a step.
//
// # Algorithm
//
// Segment files yield entries in key order and a server yields them in seq order, but the audit
// needs both the ledger tree and the segment trees. Leaves from files are therefore bucket-sorted
// by seq (seqSorter), and leaves from a server are merge-sorted by key (catalog). One pass in key
// order computes the roots of all segments that the entries have ever belonged to (forest). If the
// ledger root differs, consistency proofs against the signed root locate each modified entry
// (treeCursor).
//
// A backfilled row can be far from its document, so the audit compares sums of hashes instead of
// pairing the two (rowBalance). The sums require all index definitions to be known from entry 0 on,
// so a pass that finds a new or dropped index is followed by a correction (recount). That reads only
// the index's documents from the source. Without a complete catalog, the audit starts again instead.
//
// Account rules, extract records, statuses and kept answers are checked last, against the catalog. It holds
// the verified entries without most values, so each check costs lookups in proportion to its selection.
// It keeps integers, rules and transfer records, which package journal replays in seq order (rules.go).
// For a tenant's query of a shared index, a row directory skips the other tenants' rows (rowStream).
// The state records which lines of each answer log are settled (logScan).
//
// # Resource usage
//
// Memory use is about 100 MiB regardless of the ledger's size, plus 2 bytes per entry for each key
// filter within the segment being read. Temporary files take 42 bytes per entry of the segment file
// being read. The state is a few kilobytes. It is saved after each segment or every 65,536 entries,
// and an interrupted audit resumes from there. The catalog adds about 100 MiB of memory, 50 bytes per
// result of the query being checked, and about 60 bytes per entry in files. Account rules add 48 MiB, and memory for each
// account and open hold. Thresholds lists the sizes at which the audit takes another path.
//
// An Auditor is not safe for concurrent use. It starts goroutines for reading and hashing, and
// waits for them before a call returns. The caller supplies the source and temporary files, and
// closes the source.
package audit
