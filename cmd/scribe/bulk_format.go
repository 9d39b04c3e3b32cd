package main

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/admin/bulk/datafile"
	"github.com/scribe-ledger/scribe/internal/admin/bulk/xlsx"
	"github.com/scribe-ledger/scribe/internal/server/config"
)

// These extensions promise a format or a container that export does not write. Other unknown
// extensions, such as .txt or .bak, promise nothing.
const (
	formatExtensions = `.xls .xlsb .xlsm .xlt .xltx .ods .fods .numbers .avro .orc .arrow .feather
		.sqlite .sqlite3 .sql .xml .html .htm .toml .pdf .doc .docx`
	containerExtensions = `.zip .7z .rar .tar .tgz .tzst .tbz2 .txz .gz .gzip .zst .zstd .bz2 .xz .lz .lz4 .lzma
		.br .sz .snappy .gpg .age`
)

// addContainerFlags adds the import flags for workbooks and compressed files.
func addContainerFlags(cmd *cobra.Command, o *datafile.ReadOptions) {
	f := cmd.Flags()
	f.StringVar(&o.Workbook.Sheet, "sheet", "", "`NAME` or number of a workbook's sheet (default the only one with data)")
	f.Func("numbers", "`FORM` of a workbook's numbers: displayed, or stored for all digits (default displayed, unless that hides a part)",
		func(text string) error {
			o.Workbook.Numbers = xlsx.Numbers(text)
			if o.Workbook.Numbers != xlsx.Displayed && o.Workbook.Numbers != xlsx.Stored {
				return errors.New("expected displayed or stored")
			}
			return nil
		})
	f.Func("date-format", "`CODE` such as m/d/yyyy for a workbook's regional dates (default yyyy-mm-dd)", func(code string) error {
		o.Workbook.DateFormat = code
		return xlsx.CheckDateFormat(code)
	})
	f.Func("max-expanded-size", "`SIZE` to which a compressed file or workbook may expand (default 200 times its size, at least 256MiB)",
		func(text string) (err error) {
			if o.MaxExpandedBytes, err = config.ParseSize(text); err != nil || o.MaxExpandedBytes <= 0 {
				return errors.New("expected a positive size, such as 10GiB")
			}
			return nil
		})
}

// applyFileName sets the format and compression that the output's name indicates. A text format that
// a flag names takes precedence, unless the name promises a workbook or a container.
func (o *exportFlags) applyFileName() error {
	var plain string
	plain, o.Compression = datafile.CutCompression(o.output)
	named, extension := datafile.FormatOf(o.output), strings.ToLower(filepath.Ext(plain))
	isTextByFlag := o.File.Format != "" && o.File.Format != datafile.XLSX
	o.File.Format = cmp.Or(o.File.Format, named)
	switch format := o.File.Format; {
	case extension == ".parquet" && !isTextByFlag:
		return &usageError{"cannot write .parquet files with --output; use --parquet DIR"}
	case slices.Contains(strings.Fields(containerExtensions), extension),
		slices.Contains(strings.Fields(formatExtensions), extension) && !isTextByFlag:
		return &usageError{fmt.Sprintf("cannot write %s files; name the output .xlsx, or .csv, .tsv, .ndjson or .json, "+
			"optionally followed by .gz or .zst", extension)}
	case format == datafile.XLSX && o.Compression != "":
		return &usageError{"a workbook is already compressed; name the output .xlsx"}
	case named != "" && (named == datafile.XLSX) != (format == datafile.XLSX):
		return &usageError{fmt.Sprintf("the format is %s, but the output's name ends in %s; change one of them", format, extension)}
	}
	return nil
}
