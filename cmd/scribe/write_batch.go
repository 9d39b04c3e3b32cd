package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/base/plaintext"
)

// batchCmd implements scribe batch.
type batchCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	idempotencyKey string
	trust          trustFlags
}

func newBatchCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	bc := &batchCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "batch [FILE | -]",
		Short: "Append several puts, deletes and adds atomically",
		Long: `Batch reads up to 10,000 operations from FILE or standard input and appends
either all of them or none. The operations are JSON objects, given one after
another, in an array, or as {"ops":[…]}. Error messages number them from 0.

Fields: op (put or delete), key or key_b64, value, value_b64 or json (any JSON
value, stored byte for byte), content_type, subject, no_subject (true), if_match
(a seq, or "SEQ-erased" for an erased value), if_none_match ("*"). A condition
that is null is ignored, as is a null in a field of another kind of operation.

An operation with op "add" has a key, an amount, and optionally a min, a max and
a condition; see scribe add. Its numbers are JSON integers or strings.

An operation with op "check" writes nothing, and fails the batch unless its
condition holds. It has a key with if_match or if_none_match; or it has a key, a
prefix, or a start and end, with unchanged_since: the last seq that you read.

` + provenWriteHelp,
		Example: `  echo '{"op":"put","key":"a","value":"1"} {"op":"put","key":"b","value":"2"}' | scribe batch
  scribe batch changes.json --idempotency-key release-42`,
		Args: cobra.MaximumNArgs(1),
	}
	cmd.Flags().StringVar(&bc.idempotencyKey, "idempotency-key", "",
		"idempotency key, for safely retrying a write whose outcome is unknown")
	bc.trust.addFlags(cmd)
	return run.withClient(cmd, bc.run)
}

func (bc *batchCmd) run(ctx context.Context, c *client.Client, args []string) error {
	bc.exit.writes = true
	if len(args) == 0 && bc.env.isTerminal(bc.env.stdin) {
		return &usageError{"batch requires operations: FILE, or - for standard input"}
	}
	data, err := bc.env.awaitFile(args)
	if err != nil {
		return err
	}
	ops, err := calljson.ParseBatch(plaintext.Decode(data))
	if err != nil {
		return fmt.Errorf("%w; nothing was written", err)
	}
	if err := bc.trust.apply(bc.env, bc.exit, c); err != nil {
		return err
	}
	r, err := c.Batch(ctx, ops, bc.idempotencyKey)
	if err != nil {
		return err
	}
	if r.Count == 0 {
		return bc.out.printResult(struct {
			Count    uint64           `json:"count"`
			TreeSize uint64           `json:"tree_size"`
			Proven   *calljson.Proven `json:"proven,omitempty"`
		}{0, r.FirstSeq, calljson.ToProven(r.Proven)}, "all checks hold at %d entries; nothing was written", r.FirstSeq)
	}
	return bc.out.printBatchReceipt(r)
}

// printBatchReceipt prints the receipt of a batch that has appended entries.
func (pr *printer) printBatchReceipt(r client.BatchReceipt) error {
	pr.noteRepeated(r.Repeated, r.Replayed)
	at := r.Time.Format(humanize.TimeLayout)
	return pr.printResult(struct {
		FirstSeq  uint64           `json:"first_seq"`
		LastSeq   uint64           `json:"last_seq"`
		Count     uint64           `json:"count"`
		Time      string           `json:"time"`
		Balances  []string         `json:"balances,omitempty"`
		Proven    *calljson.Proven `json:"proven,omitempty"`
		Committed bool             `json:"committed,omitempty"`
	}{r.FirstSeq, r.LastSeq, r.Count, at, strings.Fields(string(r.Balances)), calljson.ToProven(r.Proven), r.Committed},
		"%s  %s%s", humanize.Indexes(r.FirstSeq, r.LastSeq), at, describeBalances(r.Balances))
}
