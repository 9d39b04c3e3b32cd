package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
)

const provenWriteHelp = `With --verifier-key, the command succeeds only if a proof shows that the ledger has
appended exactly this request.`

func addInclusionFlag(cmd *cobra.Command, inclusionOnly *bool) {
	cmd.Flags().BoolVar(inclusionOnly, "inclusion-only", false, "when verifying, prove only that the result is in the ledger, not that it is current")
}

func addIncompleteFlag(cmd *cobra.Command, allowsIncomplete *bool) {
	cmd.Flags().BoolVar(allowsIncomplete, "allow-incomplete", false, "accept a result that may omit documents")
}

// applyAndCheck is like apply, and then verifies the published checkpoint. The client makes that check
// for each write by itself, but not for an erasure.
func (t *trustFlags) applyAndCheck(ctx context.Context, env *environment, exit *exitPolicy, c *client.Client) error {
	if err := t.apply(env, exit, c); err != nil || len(c.Verifiers()) == 0 {
		return err
	}
	if _, err := c.Checkpoint(ctx); err != nil && !client.IsCode(err, client.CodeNoRoute) {
		return fmt.Errorf("%w; nothing was written", err)
	}
	return nil
}

const signedNote = "each entry is proven; that the result is complete and current is signed by a member"

// noteSigned tells a person, once, that results rest on signed answers. Programs get a JSON field.
func (pr *printer) noteSigned(p client.Proven) {
	if p.Signed && !pr.hasNotedSigned && !pr.json && pr.isTerminal(pr.stderr) {
		pr.hasNotedSigned = true
		fmt.Fprintln(pr.stderr, "scribe: "+signedNote)
	}
}

// listedEntry is the JSON form of an entry in a list. It states whether the list rests on a signed answer.
type listedEntry struct {
	*client.Entry
	change balanceChange
}

func (e listedEntry) MarshalJSON() ([]byte, error) {
	doc, err := e.Entry.MarshalJSON()
	if err != nil {
		return nil, err
	}
	if e.Proven.Signed {
		doc = append(doc[:len(doc)-1], `,"completeness":"signed"}`...)
	}
	return e.change.appendToJSON(doc), nil
}

// noteRepeated warns if a receipt is for an entry that was known before the write was sent. On a
// terminal, it also reports the server's claim that the receipt is a replay.
func (pr *printer) noteRepeated(isRepeated, isReplayed bool) {
	switch {
	case isRepeated:
		fmt.Fprintln(pr.stderr, "scribe: nothing was appended, because the server reports an earlier write with this idempotency key")
	case isReplayed && pr.isTerminal(pr.stderr):
		// The earlier request can be this command's own attempt, so the command may have appended.
		fmt.Fprintln(pr.stderr, "scribe: the server reports that this is the receipt of an earlier request with the same idempotency key")
	}
}
