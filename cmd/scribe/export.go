package main

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/bulk"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// exportFlags are the flags of export.
type exportFlags struct {
	bulk.ExportOptions
	output, dir, asOf string
	rows, entries     bool
	conditions        filterFlags
}

// exportCmd implements scribe export.
type exportCmd struct {
	env *environment
	out *printer

	flags exportFlags
}

func newExportCommand(run *runner, env *environment, out *printer) *cobra.Command {
	ec := &exportCmd{env: env, out: out}
	cmd := &cobra.Command{
		Use:   "export [PREFIX]",
		Short: "Write live keys as NDJSON, JSON, CSV, TSV or a folder",
		Long: `Export writes the newest live versions of the keys that have PREFIX, as of one moment and in the order of their writes.
NDJSON and JSON hold keys and values. A table has a column for each field if all values are JSON objects.

Cells that a spreadsheet would run as formulas get a ' in front. With --exact they do not, and export is the inverse
of import.`,
		Example: `  scribe export > all.ndjson
  scribe export orders/ --csv --exact
  scribe export orders/ --output orders.csv --separator ';' --bom`,
		Args: cobra.MaximumNArgs(1),
	}
	f := cmd.Flags()
	f.StringVar(&ec.flags.Range.Prefix, "prefix", "", "only keys that begin with this")
	f.StringVar(&ec.flags.asOf, "as-of-seq", "", "as it was after the entry with this seq")
	ec.flags.conditions.addAll(cmd)
	f.StringVarP(&ec.flags.output, "output", "o", "-", "write to this `FILE`; - is standard output")
	f.StringVar(&ec.flags.dir, "dir", "", "write a file for each key into this new or empty `FOLDER`")
	formatFlags(cmd, &ec.flags.File.Format, &ec.flags.File.Separator)
	f.BoolVar(&ec.flags.rows, "rows", false, "write the values alone, which must be JSON objects")
	f.BoolVar(&ec.flags.entries, "entries", false, "write key, value and content type, also in a table")
	f.StringVar(&ec.flags.File.KeyColumn, "key-column", "", "give a table of rows a first column of this `NAME` with their keys")
	f.BoolVar(&ec.flags.ByKey, "by-key", false, "in the order of the keys")
	f.BoolVar(&ec.flags.File.Exact, "exact", false, "leave cells as they are that a spreadsheet would run as formulas")
	f.BoolVar(&ec.flags.File.CRLF, "crlf", false, "end lines as Windows does")
	f.BoolVar(&ec.flags.File.BOM, "bom", false, "begin with a byte-order mark, by which Excel knows UTF-8")
	return run.withClientOrArchive(cmd, ec.run)
}

func (ec *exportCmd) run(ctx context.Context, c *client.Client, args []string) (err error) {
	if ec.flags.Range.Prefix, err = prefixOf(ec.flags.Range.Prefix, args); err != nil {
		return err
	}
	if ec.flags.Range.Filter, err = ec.env.parseFilter(&ec.flags.conditions); err != nil {
		return err
	}
	if ec.flags.Range.AsOfSeq, err = optionalSeq("--as-of-seq", ec.flags.asOf); err != nil {
		return err
	}
	if err := ec.flags.chooseFile(ec.out.json); err != nil {
		return err
	}
	return ec.writeExport(ctx, c)
}

// chooseFile sets format and shape, and refuses flags that would have no effect.
func (o *exportFlags) chooseFile(json bool) error {
	if o.output == "/dev/stdout" { // the file that it is redirected to must not be replaced
		o.output = "-"
	}
	file := &o.File
	file.Format = cmp.Or(file.Format, bulk.FormatOf(o.output))
	switch {
	case o.dir != "" && (o.output != "-" || file.Format != "" || o.rows || o.entries || file.CRLF || file.BOM):
		return &usageError{"--dir writes each value as it is, and takes no flags of a file"}
	case o.entries && (o.rows || file.KeyColumn != ""):
		return &usageError{"--entries goes with neither --rows nor --key-column"}
	case !file.Format.Table() && (file.Separator != 0 || file.KeyColumn != ""):
		return &usageError{"--separator and --key-column need --csv or --tsv"}
	case file.Format.Table() && json && o.output == "-":
		return &usageError{"--json and a table cannot both go to standard output"}
	case o.rows:
		file.Shape = bulk.ShapeRows
	case o.entries:
		file.Shape = bulk.ShapeEntries
	}
	return nil
}

func (ec *exportCmd) writeExport(ctx context.Context, c *client.Client) (err error) {
	end := ec.out.observeBulk(&ec.flags.Observer)
	defer end()
	var n int64
	switch {
	case ec.flags.dir != "":
		n, err = bulk.ExportFolder(ctx, c, ec.flags.dir, ec.flags.ExportOptions)
	case ec.flags.output != "-":
		n, err = bulk.ExportFile(ctx, c, ec.flags.output, ec.flags.ExportOptions)
	default:
		if ec.env.isTerminal(ec.out.stdout) {
			ec.flags.Progress = nil // a bar would be drawn among the records
		}
		_, err = bulk.Export(ctx, c, ec.out.stdout, ec.flags.ExportOptions)
		return err
	}
	if end(); err == nil && ec.out.json {
		_, err = fmt.Fprintf(ec.out.stdout, "{\"records\":%d}\n", n)
	} else if err == nil {
		_, err = fmt.Fprintf(ec.out.stdout, "%s written to %s\n", humanize.Count(int(n), "record", "records"), cmp.Or(ec.flags.dir, ec.flags.output))
	}
	return err
}
