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

func (a *app) export() *cobra.Command {
	var o exportFlags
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
	f.StringVar(&o.Range.Prefix, "prefix", "", "only keys that begin with this")
	f.StringVar(&o.asOf, "as-of-seq", "", "as it was after the entry with this seq")
	o.conditions.addAll(cmd)
	f.StringVarP(&o.output, "output", "o", "-", "write to this `FILE`; - is standard output")
	f.StringVar(&o.dir, "dir", "", "write a file for each key into this new or empty `FOLDER`")
	formatFlags(cmd, &o.File.Format, &o.File.Separator)
	f.BoolVar(&o.rows, "rows", false, "write the values alone, which must be JSON objects")
	f.BoolVar(&o.entries, "entries", false, "write key, value and content type, also in a table")
	f.StringVar(&o.File.KeyColumn, "key-column", "", "give a table of rows a first column of this `NAME` with their keys")
	f.BoolVar(&o.ByKey, "by-key", false, "in the order of the keys")
	f.BoolVar(&o.File.Exact, "exact", false, "leave cells as they are that a spreadsheet would run as formulas")
	f.BoolVar(&o.File.CRLF, "crlf", false, "end lines as Windows does")
	f.BoolVar(&o.File.BOM, "bom", false, "begin with a byte-order mark, by which Excel knows UTF-8")
	return a.reading(cmd, func(ctx context.Context, c *client.Client, args []string) (err error) {
		if o.Range.Prefix, err = prefixOf(o.Range.Prefix, args); err != nil {
			return err
		}
		if o.Range.Filter, err = a.filter(&o.conditions); err != nil {
			return err
		}
		if o.Range.AsOfSeq, err = optionalSeq("--as-of-seq", o.asOf); err != nil {
			return err
		}
		if err := o.chooseFile(a.json); err != nil {
			return err
		}
		return a.exportTo(ctx, c, &o)
	})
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

func (a *app) exportTo(ctx context.Context, c *client.Client, o *exportFlags) (err error) {
	end := a.observe(&o.Observer)
	defer end()
	var n int64
	switch {
	case o.dir != "":
		n, err = bulk.ExportFolder(ctx, c, o.dir, o.ExportOptions)
	case o.output != "-":
		n, err = bulk.ExportFile(ctx, c, o.output, o.ExportOptions)
	default:
		if a.isTerminal(a.stdout) {
			o.Progress = nil // a bar would be drawn among the records
		}
		_, err = bulk.Export(ctx, c, a.stdout, o.ExportOptions)
		return err
	}
	if end(); err == nil && a.json {
		_, err = fmt.Fprintf(a.stdout, "{\"records\":%d}\n", n)
	} else if err == nil {
		_, err = fmt.Fprintf(a.stdout, "%s written to %s\n", humanize.Count(int(n), "record", "records"), cmp.Or(o.dir, o.output))
	}
	return err
}
