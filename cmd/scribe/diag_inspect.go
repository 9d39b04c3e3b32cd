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
		Short: "Show the contents of a node's files or an archive, offline",
		Long: `Inspect shows a data directory, a log directory or log file, a segment file, a
manifest, or an IDENTITY file. The file type is detected from the content or,
failing that, the name. Inspect only reads; for a directory that a node is
using, it shows the current state. Corrupt data is reported and skipped where
possible. To check everything, use scribe fsck.

With --bucket URL, it shows the ledger's archive at s3://bucket/prefix,
dir:/path or a directory, and needs no server. It lists the latest checkpoint,
the manifest, and every segment with its object. If SEGMENTs are given, by ID or
object name, it shows those, using range reads. The endpoint and credentials of
the object store are configured as for a node: by SCRIBE_TIER_S3_ENDPOINT and
related variables, by the file named in SCRIBE_CONFIG, or by the AWS SDK's
default chain.

With --json, every line is an object with a "kind" field: first one that
describes the path, then one for each record, entry or block.

Exit status: 0 on success, 1 if something was corrupt or unreadable, 2 for a
usage error.`,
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
	cmd.Flags().Uint64Var(&ic.opts.Limit, "limit", 0, "maximum number of items to list per path; 0 lists all")
	cmd.Flags().StringVar(&ic.opts.Key, "key", "", "list only items for this key; implies --entries and --records")
	cmd.Flags().StringVar(&ic.bucket, "bucket", "", "show the archive at `URL`: s3://bucket/prefix, dir:/path or a directory")
	cmd.RunE = ic.run
	return cmd
}

func (ic *inspectCmd) run(cmd *cobra.Command, args []string) error {
	switch {
	case ic.bucket == "" && len(args) == 0:
		return &usageError{"specify a path, or --bucket with the URL of an archive"}
	case ic.bucket != "" && ic.opts.Records:
		return &usageError{"--records cannot be used with an archive, which has no log"}
	}
	ic.exit.started = true
	ic.opts.ByKey = cmd.Flags().Changed("key")
	ic.opts.FS, ic.opts.Lock, ic.opts.Out, ic.opts.JSON = ic.env.fs, ic.env.lock, ic.out.stdout, ic.out.json
	findings, err := ic.inspectSource(cmd.Context(), ic.bucket, args, ic.opts)
	if err == nil && findings > 0 {
		return fmt.Errorf("%s; run scribe fsck to see what is lost and how to repair it",
			humanize.Count(findings, "corruption finding", "corruption findings"))
	}
	return err
}

func (ic *inspectCmd) inspectSource(ctx context.Context, url string, names []string,
	o inspect.Options) (findings int, err error) {
	if url == "" {
		return inspect.Paths(ctx, names, o)
	}
	store, err := ic.env.openBucket(url)
	if err != nil {
		return 0, err
	}
	findings, err = inspect.Archive(ctx, store, names, o)
	return findings, errors.Join(err, objopen.Close(store))
}
