// Package interop checks real scribe-node processes with other people's tools for transparency logs, none of them modified:
//
//   - github.com/transparency-dev/tessera: the program fsck, and the client
//   - github.com/transparency-dev/merkle: inclusion and consistency proofs
//   - golang.org/x/mod/sumdb: signed notes, trees and tiles
//   - filippo.io/torchwood: the client, portable proofs, policies, and the program litewitness
//
// The package is a module of its own, so that the ledger depends on none of these. It has only tests, and torchwood needs Go 1.27.
// The tests start the programs in ../.bin, which the Makefile builds first:
//
//	make judges                            # everything
//	make judges JUDGES=-short              # a tenth of the proofs
//	make judges JUDGES='-run Witness -v'
//
// Expected values come from the judges and from docs/reference/api.md. The ledger's own client appears only where it is judged, too.
package interop
