package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
)

// rootHelpIntro opens scribe --help. It fits on one screen, and has only what a first user needs.
const rootHelpIntro = `Scribe writes to, reads from, verifies and administers a Scribe Ledger.

To begin, start a node with scribe-node. Then, in another terminal:

  scribe put greeting hello    Write a value
  scribe get greeting          Read it
  scribe verify greeting       Prove that it is in the ledger
  scribe history greeting      List the key's versions
  scribe help put              Show a command's flags and examples

Commands contact ` + client.DefaultEndpoint + `. For another ledger, pass --endpoint,
or save its address and your access key with scribe login.

Each write appends an entry to the ledger. The entry's position is its seq,
which starts at 0: the output "entry 12" means the entry with seq 12. The
entries of one key are that key's versions. A KEY argument is used byte for byte.`

const exitStatusHelp = `
Exit status:
  0  success
  1  failure, including not found and failed verification
  2  usage error
  5  fsck or scrub found corruption, or audit or verify --verifier-key found a violation

With --detailed-exit-codes, these replace status 1:
  3  not found
  4  conflict
  6  unavailable
  7  the outcome of a write is unknown
  8  the server or archive is behind
  9  the file was made by a newer version of scribe
 10  a restore or failover has lost verified entries
`

// appendExitStatusHelp makes the help of root, but not that of its commands, end with the exit
// statuses.
func appendExitStatusHelp(root *cobra.Command) {
	printHelp := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		printHelp(cmd, args)
		if cmd == root {
			fmt.Fprint(cmd.OutOrStdout(), exitStatusHelp)
		}
	})
}

// usageHintKey is the annotation whose text follows each usage error of a command.
const usageHintKey = "usage-hint"
