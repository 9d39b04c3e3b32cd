package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
)

// indexQueryCmd implements scribe index query.
type indexQueryCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	opts       client.QueryOptions
	uncovered  bool
	paging     pagingFlags
	point      readPointFlags
	trust      trustFlags
	conditions filterFlags
}

func newIndexQueryCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	qc := &indexQueryCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "query NAME",
		Short: "List the documents that have certain field values",
		Long: `Query lists the current documents that an index selects, in the order of their
field values. Each --eq fixes the next field, starting with the first. --from and
--to bound the field after those. For a time field, a date means midnight UTC.

A warning states if the index cannot evaluate some documents that may match, and
--uncovered lists them. The command then fails after its output. With --verifier-key,
every document is proven, and so is that the index has no other.`,
		Example: `  scribe index query by-customer --eq 42
  scribe index query by-customer --eq 42 --from 2026-03-01 --to 2026-04-01 --json
  scribe index query by-customer --eq 42 --reverse --limit 10
  scribe index query by-customer --eq 42 --history --filter 'amount > 10'`,
		Args: cobra.ExactArgs(1),
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&qc.opts.Eq, "eq", nil, "the `VALUE` of the next field (repeatable)")
	flags.StringVar(&qc.opts.From, "from", "", "start at this `VALUE` of the field after those of --eq")
	flags.StringVar(&qc.opts.To, "to", "", "stop before this `VALUE` of the field after those of --eq")
	flags.BoolVar(&qc.opts.History, "history", false, "also list the versions that were replaced or deleted")
	flags.StringVar(&qc.opts.Prefix, "prefix", "", "include only keys with this prefix")
	flags.Uint64Var(&qc.opts.Limit, "limit", 0, "maximum number of documents to list; 0 lists all")
	flags.BoolVar(&qc.opts.Reverse, "reverse", false, "list in descending order")
	flags.BoolVar(&qc.opts.KeysOnly, "keys-only", false, "with --json, omit the values")
	flags.BoolVar(&qc.uncovered, "uncovered", false, "list the documents that the index cannot evaluate for this query, without proofs")
	qc.paging.addFlags(cmd)
	qc.point.addFlags(cmd)
	qc.trust.addFlags(cmd)
	addIncompleteFlag(cmd, &qc.opts.AllowIncomplete)
	qc.conditions.addAllFlags(cmd)
	return run.withClientOrArchive(cmd, qc.run)
}

func (qc *indexQueryCmd) run(ctx context.Context, c *client.Client, args []string) (err error) {
	if qc.opts.Filter, err = qc.env.parseFilter(&qc.conditions); err != nil {
		return err
	}
	if qc.opts.AsOfSeq, qc.opts.AsOfTime, err = qc.point.parse(qc.env); err != nil {
		return err
	}
	if err := qc.trust.apply(qc.env, qc.exit, c); err != nil {
		return err
	}
	qc.opts.KeysOnly = qc.opts.KeysOnly || !qc.out.json
	if qc.uncovered {
		qc.opts.After = qc.paging.after
		return qc.out.printEntries(c.Uncovered(ctx, args[0], qc.opts), nil)
	}
	qc.opts.Paging = qc.paging.begin(qc.out, qc.opts.Limit)
	defer qc.paging.report(qc.out, &err)
	var coverage *client.IndexCoverage // set if the answer may omit a readable document
	qc.opts.OnCoverage = func(v client.IndexCoverage) {
		if mayOmitReadable(v) {
			coverage = &v
		}
		qc.out.noteOmissions(args[0], v)
	}
	err = qc.out.printEntries(c.Query(ctx, args[0], qc.opts), nil)
	if err != nil || coverage == nil {
		return err
	}

	qc.explainOmissions(ctx, c, args[0])
	if qc.opts.AllowIncomplete {
		return nil
	}
	return incompleteAnswerError(args[0], *coverage)
}

// explainOmissions prints the likely reasons why an index cannot evaluate some documents.
func (qc *indexQueryCmd) explainOmissions(ctx context.Context, c *client.Client, name string) {
	indexes, _ := c.Indexes(ctx) // the explanation is optional
	for _, x := range indexes {
		if x.Name == name {
			qc.out.noteTypeMismatch(x)
			qc.out.noteTimeForms(x)
		}
	}
}
