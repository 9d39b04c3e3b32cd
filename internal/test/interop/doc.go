// Package interop tests real scribe-node processes with unmodified third-party tools for
// transparency logs:
//
//   - github.com/transparency-dev/tessera: the fsck program and the client
//   - github.com/transparency-dev/merkle: inclusion and consistency proofs
//   - golang.org/x/mod/sumdb: signed notes, trees and tiles
//   - filippo.io/torchwood: the client, portable proofs, policies and the litewitness program
//
// It is a separate module, so that the ledger depends on none of them. It contains only tests.
// They run the binaries in .bin, which the Makefile builds first:
//
//	make interop                             # everything
//	make interop INTEROP=-short              # a tenth of the proofs
//	make interop INTEROP='-run Witness -v'
//
// Expected values come from these tools and from docs/reference/api.md. The ledger's own client is
// used only where it is also under test.
package interop
