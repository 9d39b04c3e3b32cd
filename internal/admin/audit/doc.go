// Package audit follows a ledger from outside, and trusts nothing but the log's public keys and what it has seen before.
//
//	a := audit.New(state, audit.Options{Keys: keys, Save: save, Scratch: scratch})
//	report, err := a.Copy(ctx, copy)     // a node's files (OpenDirectory)
//	report, err := a.Archive(ctx, store) // an archive
//	report, err := a.Feed(ctx, feed)     // a server
//
// Each call is one step: from the checkpoint that was audited last to the newest one. What a step shows, when its report has no finding:
//
//   - The checkpoint is signed by a key that is trusted, and the ledger before it is the beginning of this one.
//   - Every new entry, its value included, is the one that the log has signed: all leaves are computed again, from the values up.
//   - Every new segment entry (op 3) has the root of the sorted form of its entries, those of merges too. Proofs that a key is absent, or
//     a version the newest, stand on this, and cannot show it themselves.
//   - Of files, every byte: checksums, indexes, filters, and the hashes by which others prove.
//
// A Finding names the place as exactly as the proofs that are at hand can tell: segment, file, block, entry and key.
//
// # How
//
// Entries come in the order of keys (segment files) or in that of seqs (a server), and both trees are needed. So leaves of files are put
// in order by buckets (seqOrder), and those of a server are sorted into runs, which are merged (runs). One walk in the order of keys gives
// the roots of all segments that its entries were ever in (forest). Where a root differs, proofs of consistency with the signed root find
// the first entry that does, and the next (prefix).
//
// # Bounds
//
// Memory does not grow with the ledger: some 100 MiB. Temporary files take 34 bytes for each entry of a segment file that is being read,
// or about 60 for each entry of a server: 4 GiB at most, beside those of a merge that is being checked. The state has a few kilobytes; it is
// saved when a segment, or 65,536 entries, are audited, and an audit that was cut short goes on from there.
//
// An Auditor is for one goroutine. It starts some to read and hash, and joins them before a call returns. Sources, and temporary files,
// are handed in; the caller closes the source.
package audit
