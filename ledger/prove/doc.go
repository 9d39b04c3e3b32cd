// Package prove builds the proofs that a node or an archive reader serves. It reads its ledger only
// through a [ledger.ReadHandle], and verifies each proof before it returns it.
//
// A proof of absence, of a newest version or of a range rests on a chain: the recorded sorted trees
// that cover a prefix of the ledger. The entries after the chain are shown as a tail in the ledger
// tree. docs/internals/proofs.md explains which proof serves which request.
//
// # Files
//
//	prover     the Prover, and the checkpoints and inclusion proofs that all kinds share
//	entry      the inclusion of one entry
//	chain      chains and their links
//	run        consecutive leaves of a link
//	excerpt    scattered leaves of a link, under one multi-proof
//	filtered   absence by key filters
//	latest     a key's newest version
//	range      ranges and histories; page decides where one ends
//	state      keys, ranges and histories in one state, for a client that holds a view
//	answer     the entries of a signed answer
//	index      the complete answer to a query
//	evidence   the versions of a period; period locates its bounds
//	extract    evidence that records its own selection, and so shows no neighbors
package prove
