package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/bulk"
	"github.com/scribe-ledger/scribe/internal/admin/bulk/datafile"
	"github.com/scribe-ledger/scribe/internal/admin/history"
	"github.com/scribe-ledger/scribe/internal/admin/lake"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// exportFlags holds the flags of scribe export.
type exportFlags struct {
	bulk.ExportOptions
	output, dir    string
	asOf, asOfTime string
	partialPrefix  bool
	rows, entries  bool
	conditions     filterFlags
	trust          trustFlags

	history, subjectValues bool
	parquet, newOrigin     string
	fileBytes              int64
}

// exportCmd implements scribe export.
type exportCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	flags exportFlags
}

func newExportCommand(run *runner, env *environment, out *printer) *cobra.Command {
	ec := &exportCmd{env: env, out: out, exit: run.exit}
	cmd := &cobra.Command{
		Use:   "export [PREFIX]",
		Short: "Export live keys or history as JSON, CSV, Excel, Parquet or files",
		Long: `Export writes the newest live versions of the keys that start with PREFIX, from
a consistent snapshot and in the order in which they were written. NDJSON and
JSON contain keys and values. If all values are JSON objects, a table has one
column per field.

The name given to --output selects the format: .csv, .tsv, .ndjson or .json,
optionally followed by .gz or .zst, or .xlsx. All cells of a workbook are text.

Cells that a spreadsheet would run as formulas are prefixed with '. With --exact
they are not, and export is the inverse of import.

Encrypted values are written as plaintext, with their subjects unless the file has
only values. Erased values are skipped. An erasure does not reach the file.
Values whose subject key is missing are skipped too. The command then fails unless
their loss is recorded, and if FILE exists, it writes FILE.incomplete instead.

With --history, it writes every put, delete and erasure, with its seq, time,
writer and batch. --parquet writes that history to a directory or bucket, and
continues where the last run ended. Both leave out the values that have a
subject, unless --subject-values is given.

With --verifier-key, every entry is proven before it is written, and so is that none is
omitted. If a filter cannot evaluate some values, the command then fails in the same way.`,
		Example: `  scribe export > all.ndjson
  scribe export orders/ --csv --exact
  scribe export orders/ --output orders.csv --separator ';' --bom
  scribe export orders/ --parquet orders --verifier-key ledger.pub`,
		Args: checkPrefixArgument,
	}
	f := cmd.Flags()
	f.StringVar(&ec.flags.Range.Prefix, "prefix", "", "include only keys with this prefix")
	addPartialPrefixFlag(cmd, &ec.flags.partialPrefix)
	f.StringVar(&ec.flags.asOf, "as-of-seq", "", "read the ledger as of this `SEQ`")
	f.StringVar(&ec.flags.asOfTime, "as-of-time", "", "read the ledger as of `TIME`, such as "+timeForms)
	cmd.MarkFlagsMutuallyExclusive("as-of-seq", "as-of-time")
	ec.flags.conditions.addAllFlags(cmd)
	f.StringVarP(&ec.flags.output, "output", "o", "-", "write to `FILE`, or - for standard output")
	f.StringVar(&ec.flags.dir, "dir", "", "write one file per key into `DIR`, which must be new or empty")
	addFormatFlags(cmd, &ec.flags.File.Format, &ec.flags.File.Separator)
	f.BoolVar(&ec.flags.rows, "rows", false, "write only the values, which must be JSON objects")
	f.BoolVar(&ec.flags.entries, "entries", false, "write the key, value and content type, even in a table")
	f.StringVar(&ec.flags.File.KeyColumn, "key-column", "", "add a first column with this `NAME` that holds each row's key")
	f.BoolVar(&ec.flags.ByKey, "by-key", false, "sort by key")
	f.BoolVar(&ec.flags.File.Exact, "exact", false, "do not escape cells that a spreadsheet would run as formulas")
	f.BoolVar(&ec.flags.File.CRLF, "crlf", false, "use Windows line endings")
	f.BoolVar(&ec.flags.File.BOM, "bom", false, "start with a byte-order mark, so that Excel detects UTF-8")
	f.BoolVar(&ec.flags.history, "history", false, "write every put, delete and erasure instead of the live keys")
	f.BoolVar(&ec.flags.subjectValues, "subject-values", false, "include values with a subject in the history; an erasure cannot reach the copy")
	ec.flags.addParquetFlags(cmd)
	ec.flags.trust.addFlags(cmd)
	addIncompleteFlag(cmd, &ec.flags.Range.AllowIncomplete)
	return run.withClientOrArchive(cmd, ec.run)
}

func (ec *exportCmd) run(ctx context.Context, c *client.Client, args []string) (err error) {
	if ec.flags.Range.Prefix, err = resolvePrefix(ec.flags.Range.Prefix, args); err != nil {
		return err
	}
	if err := checkListedPrefix(ec.flags.Range.Prefix, ec.flags.partialPrefix); err != nil {
		return err
	}
	if ec.flags.Range.Filter, err = ec.env.parseFilter(&ec.flags.conditions); err != nil {
		return err
	}
	if ec.flags.Range.AsOfSeq, err = optionalSeq("--as-of-seq", ec.flags.asOf); err != nil {
		return err
	}
	if ec.flags.Range.AsOfTime, err = ec.env.parseTimeFlag("--as-of-time", ec.flags.asOfTime); err != nil {
		return err
	}
	if err := ec.flags.resolveFormat(ec.out.json); err != nil {
		return err
	}
	if err := ec.flags.resolveHistory(); err != nil {
		return err
	}
	if err := ec.flags.trust.apply(ec.env, ec.exit, c); err != nil {
		return err
	}
	if ec.flags.parquet != "" {
		return ec.writeParquet(ctx, c)
	}
	err = ec.writeExport(ctx, c)
	if ec.exit.offline && len(c.Verifiers()) > 0 && client.IsCode(err, client.CodeNotReady) {
		return errors.New("an archive cannot prove the live keys of its last segment; use --history or --parquet, or export from a node")
	}
	return err
}

// resolveHistory sets o.History if a flag asks for it, and rejects flags that would have no effect.
func (o *exportFlags) resolveHistory() error {
	switch isHistory := o.history || o.parquet != ""; {
	case o.parquet == "" && (o.fileBytes != 0 || o.newOrigin != ""):
		return &usageError{"--file-size and --new-origin require --parquet"}
	case !isHistory && o.subjectValues:
		return &usageError{"--subject-values requires --history or --parquet; an export of live keys always has those values"}
	case !isHistory:
		return nil
	case o.parquet != "" && (o.output != "-" || o.File.Format != "" || o.File.Exact || o.File.CRLF || o.File.BOM):
		return &usageError{"--parquet cannot be combined with --output or file format flags"}
	case o.dir != "" || o.rows || o.entries || o.ByKey || o.File.KeyColumn != "":
		return &usageError{"a history cannot be combined with --dir, --rows, --entries, --by-key or --key-column"}
	case !reflect.ValueOf(*o.Range.Filter).IsZero() || o.asOf != "" || o.asOfTime != "":
		return &usageError{"a history is selected by prefix only; filter its rows afterwards, or use scribe entries"}
	}
	o.History = &history.Options{Prefix: o.Range.Prefix, SubjectValues: o.subjectValues}
	return nil
}

// resolveFormat sets the output format and shape, and rejects flags that would have no effect.
func (o *exportFlags) resolveFormat(json bool) error {
	if isStdout(o.output) {
		o.output = "-"
	}
	if err := o.applyFileName(); err != nil {
		return err
	}
	file := &o.File
	switch {
	case o.dir != "" && (o.output != "-" || file.Format != "" || o.rows || o.entries || file.CRLF || file.BOM):
		return &usageError{"--dir writes values unchanged and cannot be combined with file format flags"}
	case o.entries && (o.rows || file.KeyColumn != ""):
		return &usageError{"--entries cannot be combined with --rows or --key-column"}
	case !file.Format.IsTable() && (file.Separator != 0 || file.KeyColumn != ""):
		return &usageError{"--separator and --key-column require --csv or --tsv"}
	case file.Format == datafile.XLSX && (file.Separator != 0 || file.CRLF || file.BOM):
		return &usageError{"--separator, --crlf and --bom do not apply to a workbook"}
	case file.Format.IsTable() && json && o.output == "-":
		return &usageError{"--json cannot be combined with a table on standard output"}
	case o.rows:
		file.Shape = datafile.ShapeRows
	case o.entries:
		file.Shape = datafile.ShapeEntries
	}
	return nil
}

func (ec *exportCmd) writeExport(ctx context.Context, c *client.Client) (err error) {
	end := ec.out.observeBulk(&ec.flags.Observer)
	defer end()
	var n int64
	switch {
	case ec.flags.dir != "":
		n, err = bulk.ExportDirectory(ctx, c, ec.flags.dir, ec.flags.ExportOptions)
	case ec.flags.output != "-":
		n, err = bulk.ExportFile(ctx, c, ec.flags.output, ec.flags.ExportOptions)
	default:
		if ec.env.isTerminal(ec.out.stdout) {
			if ec.flags.File.Format == datafile.XLSX {
				return &usageError{"a workbook cannot be shown in a terminal; use --output FILE.xlsx"}
			}
			ec.flags.Progress = nil // a progress bar would be mixed with the records
		}
		_, err = bulk.Export(ctx, c, ec.out.stdout, ec.flags.ExportOptions)
		return err
	}
	end()
	if err == nil && ec.out.json {
		_, err = fmt.Fprintf(ec.out.stdout, "{\"records\":%d}\n", n)
	} else if err == nil {
		_, err = fmt.Fprintf(ec.out.stdout, "%s written to %s\n", humanize.Count(int(n), "record", "records"),
			cmp.Or(ec.flags.dir, ec.flags.output))
	}
	return err
}

// parquetHeapBytes is the soft limit on the memory of a Parquet export, unless GOMEMLIMIT is set.
const parquetHeapBytes = 192 << 20

func (o *exportFlags) addParquetFlags(cmd *cobra.Command) {
	cmd.Flags().Func("parquet", "add the new history as Parquet files to `DEST`: a directory or s3://bucket/prefix", func(text string) error {
		o.parquet = strings.TrimPrefix(text, "dir:")
		if o.parquet == "" || o.parquet == "-" ||
			(strings.Contains(text, "://") && !strings.HasPrefix(text, "s3://")) {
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

	mode := userfile.Public
	if ec.flags.subjectValues {
		mode = userfile.Private
	}
	return lake.OpenFolder(ec.flags.parquet, mode)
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
