package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/lake"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// parquetHeapBytes is the soft limit on the memory of a Parquet export, unless GOMEMLIMIT is set.
const parquetHeapBytes = 192 << 20

func (o *exportFlags) addParquetFlags(cmd *cobra.Command) {
	cmd.Flags().Func("parquet", "add the new history as Parquet files to `DEST`: a directory or s3://bucket/prefix", func(text string) error {
		if o.parquet = strings.TrimPrefix(text, "dir:"); o.parquet == "" || o.parquet == "-" ||
			strings.Contains(text, "://") && !strings.HasPrefix(text, "s3://") {
			return errors.New("expected a directory or s3://bucket/prefix")
		}
		return nil
	})
	cmd.Flags().StringVar(&o.newOrigin, "new-origin", "", "with --parquet, continue with the ledger of this `ORIGIN` after a restore or a failover")
	cmd.Flags().Func("file-size", "with --parquet, start a new file after this `SIZE` of uncompressed data (default 128MiB)",
		func(text string) (err error) {
			if o.fileBytes, err = config.ParseSize(text); err != nil || o.fileBytes <= 0 {
				return errors.New("expected a positive size, such as 1GiB")
			}
			return nil
		})
}

func (ec *exportCmd) openParquetStore() (objstore.Store, error) {
	if strings.HasPrefix(ec.flags.parquet, "s3://") {
		return ec.env.openBucket(ec.flags.parquet)
	}
	return lake.OpenFolder(ec.flags.parquet)
}

func (ec *exportCmd) writeParquet(ctx context.Context, c *client.Client) error {
	store, err := ec.openParquetStore()
	if err != nil {
		return err
	}
	end := ec.out.observeBulk(&ec.flags.Observer)
	if debug.SetMemoryLimit(-1) == math.MaxInt64 { // the copies of large values are garbage
		debug.SetMemoryLimit(parquetHeapBytes)
	}
	ec.flags.History.Note = ec.flags.Note
	r, err := lake.Export(ctx, c, store, lake.Options{Options: *ec.flags.History, NewOrigin: ec.flags.newOrigin,
		FileBytes: ec.flags.fileBytes, Progress: ec.flags.Progress})
	end()
	if err = errors.Join(err, objopen.Close(store)); err != nil {
		return err
	}
	if ec.out.json {
		return json.NewEncoder(ec.out.stdout).Encode(r)
	}
	verdict := "not verified"
	if r.Verified {
		verdict = "verified"
	}
	_, err = fmt.Fprintf(ec.out.stdout, "%s in %s added to %s, up to the checkpoint of %d entries (%s)\n",
		humanize.Count(int(r.Records), "record", "records"), humanize.Count(r.Files, "file", "files"), ec.flags.parquet, r.TreeSize, verdict)
	return err
}
