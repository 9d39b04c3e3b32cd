package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/admin/inspect"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
)

// inspectCmd implements scribe inspect.
type inspectCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	opts   inspect.Options
	bucket string
}

func newInspectCommand(env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	ic := &inspectCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "inspect PATH… | --bucket URL [SEGMENT…]",
		Short: "Show what files of a node or an archive hold, offline",
		Long: `Inspect shows a data directory, a log directory or log file, a segment file, a manifest, or an IDENTITY file. What a
file is, is told by its content, or else by its name. It reads only; of a directory that a node uses it shows the state of
the moment. What is damaged is said, and passed over where that is possible. To check everything, use scribe fsck.

With --bucket URL it shows the ledger's archive in an object store, s3://bucket/prefix, dir:/path or a folder, and needs no
server: the newest checkpoint, the manifest, and every segment with its object; or the SEGMENTs that are named, each by its
id or its object, read by range. Endpoint and credentials of the store are as for a node: SCRIBE_TIER_S3_ENDPOINT and so
on, or the file that SCRIBE_CONFIG names; else the AWS SDK's usual chain.

With --json every line is an object with a "kind": first one that describes the path, then one for each record, entry or
block. Exit status: 0, 1 when something was damaged or could not be read, 2 for a mistake on the command line.`,
		Example: `  scribe inspect ./scribe-data
  scribe inspect ./scribe-data/MANIFEST --json
  scribe inspect ./scribe-data/wal --records --limit 20
  scribe inspect ./scribe-data/segments/*.seg
  scribe inspect ./scribe-data/segments/0000000000000000-00000000000003e7.seg --entries --key greeting
  scribe inspect --bucket s3://archive/ledger
  scribe inspect --bucket ./scribe-data/cold 0000000000000000-00000000000003e7 --blocks --json`,
		Args: cobra.ArbitraryArgs,
	}
	cmd.Flags().BoolVar(&ic.opts.Records, "records", false, "list the records of the log")
	cmd.Flags().BoolVar(&ic.opts.Entries, "entries", false, "list the entries of segments, in key order")
	cmd.Flags().BoolVar(&ic.opts.Blocks, "blocks", false, "list the data blocks of segments")
	cmd.Flags().Uint64Var(&ic.opts.Limit, "limit", 0, "list this many at most of each path; 0 is all")
	cmd.Flags().StringVar(&ic.opts.Key, "key", "", "list only what is about this key; implies --entries and --records")
	cmd.Flags().StringVar(&ic.bucket, "bucket", "", "show the archive at this `URL`: s3://bucket/prefix, dir:/path or a folder")
	cmd.RunE = ic.run
	return cmd
}

func (ic *inspectCmd) run(cmd *cobra.Command, args []string) error {
	switch {
	case ic.bucket == "" && len(args) == 0:
		return &usageError{"give a path, or --bucket with the URL of an archive"}
	case ic.bucket != "" && ic.opts.Records:
		return &usageError{"an archive has no log, and so no --records"}
	}
	ic.exit.started = true
	ic.opts.ByKey = cmd.Flags().Changed("key")
	ic.opts.FS, ic.opts.Lock, ic.opts.Out, ic.opts.JSON = ic.env.fs, ic.env.lock, ic.out.stdout, ic.out.json
	damages, err := ic.inspectSource(cmd.Context(), ic.bucket, args, ic.opts)
	if err == nil && damages > 0 {
		return fmt.Errorf("%s; scribe fsck tells what is lost and what to do", humanize.Count(damages, "damage", "damages"))
	}
	return err
}

func (ic *inspectCmd) inspectSource(ctx context.Context, url string, names []string, o inspect.Options) (damages int, err error) {
	if url == "" {
		return inspect.Paths(ctx, names, o)
	}
	store, err := ic.env.openBucket(url)
	if err != nil {
		return 0, err
	}
	damages, err = inspect.Archive(ctx, store, names, o)
	return damages, errors.Join(err, objopen.Close(store))
}
