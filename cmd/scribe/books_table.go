package main

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/admin/bulk/datafile"
)

// tableFlags choose the spreadsheet form of scribe books and scribe statement.
type tableFlags struct {
	isCSV  bool
	output string
	file   datafile.WriteOptions
}

func (t *tableFlags) addFlags(cmd *cobra.Command, outputUsage string) {
	f := cmd.Flags()
	f.BoolVar(&t.isCSV, "csv", false, "print CSV with a header")
	f.StringVarP(&t.output, "output", "o", "", outputUsage)
	addSeparatorFlag(cmd, &t.file.Separator)
	f.BoolVar(&t.file.CRLF, "crlf", false, "use Windows line endings")
	f.BoolVar(&t.file.BOM, "bom", false, "start with a byte-order mark, so that Excel detects UTF-8")
}

// resolve sets the format, which stays empty unless a table is wanted. It rejects flags that would have no effect.
func (t *tableFlags) resolve(isJSON bool) error {
	named := datafile.FormatOf(t.output)
	_, compression := datafile.CutCompression(t.output)
	isOtherFormat := (named != "" && named != datafile.CSV) || isPageName(t.output)
	switch {
	case compression != "":
		return &usageError{"a report cannot be compressed; name the output .csv, .tsv or .xlsx"}
	case t.isCSV && isOtherFormat:
		return &usageError{"--csv cannot be combined with an output of another format"}
	case t.isCSV:
		t.file.Format = datafile.CSV
	case named.IsTable():
		t.file.Format = named
	}

	isText := t.file.Format == datafile.CSV || t.file.Format == datafile.TSV
	switch {
	case t.isTable() && isJSON:
		return &usageError{"choose either a table or --json"}
	case !isText && (t.file.Separator != 0 || t.file.CRLF || t.file.BOM):
		return &usageError{"--separator, --crlf and --bom require --csv, or an output that ends in .csv or .tsv"}
	}
	return nil
}

func (t *tableFlags) isTable() bool { return t.file.Format != "" }

// writeCells writes the rows that fill adds, the first of which is the header.
func (t *tableFlags) writeCells(out *printer, fill func(addRow func([]datafile.Cell) error) error) error {
	content := func(w io.Writer) error { return datafile.WriteTable(w, t.file, fill) }
	if t.output == "" {
		return content(out.stdout)
	}
	return out.replaceResult(t.output, content)
}
