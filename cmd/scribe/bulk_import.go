package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/schollz/progressbar/v3"
	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/bulk"
	"github.com/scribe-ledger/scribe/internal/admin/bulk/datafile"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// importCmd implements scribe import.
type importCmd struct {
	env *environment
	out *printer

	opts bulk.ImportOptions
}

func newImportCommand(run *runner, env *environment, out *printer) *cobra.Command {
	ic := &importCmd{env: env, out: out}
	cmd := &cobra.Command{
		Use:   "import FILE...",
		Short: "Import CSV, TSV, Excel, NDJSON, JSON, logs or directories",
		Long: `Import reads files, directories, or - for standard input. With --key, each row
becomes a JSON value. Without it, a file must contain keys and values, as
printed by export and range --json. Each file in a directory becomes a value,
with its path as the key.

Cells become strings, unless --infer-types or --types makes them numbers, dates
or booleans. A workbook's cell is imported as displayed, or in full if its format
hides a part. Text may be compressed with gzip or Zstandard.

All input is validated before the first write, and only data that the ledger
does not already have is written. After an interruption, the same command
therefore resumes without creating duplicates. If the input is ambiguous, nothing
is written, and the error names the line and the flags that decide it.

With --lines, each line of a log is a record, and --key is optional. Lines from a
pipe are validated and written as they arrive.

With --subject or --subject-column, each value is encrypted for its subject, so
that scribe erase can make it unreadable. A row without a subject is an error.
Records of erased subjects are skipped, unless --include-erased is set. A key
whose value has expired is an error, unless a flag skips or writes its record.`,
		Example: `  printf 'id,item\n1,book\n2,pen\n' | scribe import - --key 'orders/{id}'
  scribe export orders/ | scribe import - --prefix copy/ --dry-run`,
		Args: cobra.MinimumNArgs(1),
	}
	f := cmd.Flags()
	f.Func("key", "`TEMPLATE` for keys: {id} is a column or field, {#} the row number, {#file} the file name",
		func(text string) (err error) {
			ic.opts.File.Key, err = datafile.ParseTemplate(text)
			return err
		})
	f.Func("subject", "`TEMPLATE` for each value's subject, such as 'customer-{id}', or one name for all", func(text string) (err error) {
		ic.opts.File.Subject, err = datafile.ParseSubjectTemplate(text)
		return err
	})
	f.Func("subject-column", "`NAME` of the column or field that holds each value's subject", func(name string) (err error) {
		ic.opts.File.Subject, err = datafile.FieldTemplate(name)
		return err
	})
	cmd.MarkFlagsMutuallyExclusive("subject", "subject-column")
	f.StringVar(&ic.opts.Prefix, "prefix", "", "prepend this prefix to every key")
	f.StringVar((*string)(&ic.opts.Duplicates), "duplicates", "",
		"`WHICH` record to keep if several have the same key: first or last (default fail)")
	f.BoolVar(&ic.opts.KeepExisting, "keep-existing", false, "do not overwrite keys that have a different value")
	f.BoolVar(&ic.opts.IncludeErased, "include-erased", false, "also write the records of erased subjects, and of expired values")
	f.BoolVar(&ic.opts.SkipExpired, "skip-expired", false, "skip the records whose keys have expired values")
	f.BoolVar(&ic.opts.IncludeExpired, "include-expired", false, "write those records, which starts their retention again")
	cmd.MarkFlagsMutuallyExclusive("skip-expired", "include-expired")
	f.BoolVar(&ic.opts.DryRun, "dry-run", false, "validate and count records without writing")
	f.Func("encoding", "`NAME` of the text encoding, such as windows-1252 (default from the byte-order mark, or UTF-8)", func(name string) error {
		ic.opts.File.Encoding = name
		_, err := datafile.EncodingNamed(name)
		return err
	})
	addFormatFlags(cmd, &ic.opts.File.Format, &ic.opts.File.Separator)
	f.StringVar(&ic.opts.File.List, "records", "", "import the list in this `FIELD` of a JSON document, such as Records or data.items")
	f.IntVar(&ic.opts.File.HeaderLine, "header-line", 0,
		"`LINE` number of a table's header (default the first line with the columns in --key)")
	f.IntVar(&ic.opts.File.LastLine, "last-line", 0, "ignore a table's rows after this `LINE`")
	f.StringSliceVar(&ic.opts.File.Columns, "columns", nil,
		"column `NAMES` for a table without a header, or to replace those on --header-line")
	f.BoolVar(&ic.opts.File.Pad, "pad", false, "pad short rows with empty cells")
	f.BoolVar(&ic.opts.File.NoQuotes, "no-quotes", false, "treat quotes in a table as ordinary characters")
	f.BoolVar(&ic.opts.File.LooseQuotes, "loose-quotes", false, "accept quotes inside a quoted cell that are not doubled")
	cmd.MarkFlagsMutuallyExclusive("no-quotes", "loose-quotes")
	addAmbiguityFlags(cmd, &ic.opts.File)
	addContainerFlags(cmd, &ic.opts.File)
	f.BoolVar(&ic.opts.File.Workbook.ZeroResults, "zero-results", false, "accept formula results of 0 that may be a workbook's placeholders")
	addTypeFlags(cmd, &ic.opts.File.Types)
	f.BoolVar(&ic.opts.File.Log, "lines", false, "import a log, with one record per line")
	for _, name := range strings.Fields("format csv tsv records separator columns header-line last-line types infer-types skip-expired include-expired") {
		cmd.MarkFlagsMutuallyExclusive("lines", name)
	}
	return run.withClient(cmd, ic.addMigration(cmd))
}

func (ic *importCmd) run(ctx context.Context, c *client.Client, args []string) error {
	switch file, types := ic.opts.File, ic.opts.File.Types; {
	case ic.opts.Duplicates != "" && ic.opts.Duplicates != bulk.First && ic.opts.Duplicates != bulk.Last:
		return &usageError{fmt.Sprintf("--duplicates must be first or last, not %q", ic.opts.Duplicates)}
	case file.HeaderLine < 0 || file.LastLine < 0:
		return &usageError{"line numbers start at 1"}
	case types.IsSet() && file.Key == nil:
		return &usageError{"--types and --infer-types require --key"}
	case !types.IsSet() && (types.DecimalMark != "" || types.DateOrder != "" || types.Century != 0 || types.Zone != nil):
		return &usageError{"--decimal-mark, --date-order, --century and --time-zone require --types or --infer-types"}
	case file.UnfinishedLine != datafile.Undecided && !file.Log:
		return &usageError{"--unfinished-line requires --lines"}
	case file.Log && file.Subject != nil && file.Key == nil:
		return &usageError{"--lines with a subject requires --key, because the default keys hold hashes that would outlive an erasure"}
	}
	ic.opts.Stdin = ic.env.stdin
	end := ic.out.observeBulk(&ic.opts.Observer)
	result, err := bulk.Import(ctx, c, args, ic.opts)
	end()
	if err != nil {
		return err
	}
	return ic.printSummary(result, ic.opts.DryRun)
}

func (ic *importCmd) printSummary(r bulk.Result, dry bool) error {
	if ic.out.json {
		return json.NewEncoder(ic.out.stdout).Encode(struct {
			bulk.Result
			DryRun bool `json:"dry_run"`
		}{r, dry})
	}
	p := humanize.Printer{W: ic.out.stdout}
	p.Printf("%s: %d added, %d updated, %d unchanged", humanize.Count(int(r.Records), "record", "records"),
		r.Added, r.Updated, r.Unchanged)
	if r.Deleted > 0 {
		p.Printf(", %d deleted", r.Deleted)
	}
	if r.Kept > 0 {
		p.Printf(", %d kept with another value", r.Kept)
	}
	if r.Erased > 0 {
		p.Printf(", %d skipped as erased", r.Erased)
	}
	if r.Expired > 0 {
		p.Printf(", %d skipped as expired", r.Expired)
	}
	if r.Duplicates > 0 {
		p.Printf(", %s left out", humanize.Count(int(r.Duplicates), "duplicate", "duplicates"))
	}
	if dry {
		p.Printf(" (dry run: nothing was written)")
	}
	p.Printf("\n")
	return p.Err
}

// addAmbiguityFlags adds the flags that resolve ambiguous input, which the import would otherwise
// reject.
func addAmbiguityFlags(cmd *cobra.Command, o *datafile.ReadOptions) {
	f := cmd.Flags()
	addChoice := func(choice *datafile.Choice, name, drop, what, otherwise string) {
		f.Func(name, fmt.Sprintf("`ACTION` for %s: %s or keep (default %s)", what, drop, otherwise), func(text string) error {
			*choice = map[string]datafile.Choice{drop: datafile.Drop, "keep": datafile.Keep}[text]
			if *choice == datafile.Undecided {
				return fmt.Errorf("the action must be %s or keep", drop)
			}
			return nil
		})
	}
	addChoice(&o.Totals, "totals", "skip", "totals, footers and rules", "fail")
	addChoice(&o.RepeatedHeaders, "repeated-headers", "skip", "rows that repeat the header", "fail")
	addChoice(&o.FormulaEscapes, "formula-escapes", "remove", "the ' that export puts before formulas", "keep")
	addChoice(&o.UnfinishedLine, "unfinished-line", "skip", "a log's last line if it has no line break", "keep")
	addChoice(&o.Secrets, "secrets", "skip", "a directory's credentials, such as .env", "fail")
	f.Var(&o.SkipLines, "skip-lines", "ignore these `LINES` of a table or log, such as 2,7-9")
	f.Var(&o.KeepLines, "keep-lines", "import these `LINES` as data, even if they look like headers or totals")
	f.BoolVar(&o.Multiline, "multiline", false, "accept quoted cells whose lines look like rows")
	f.BoolVar(&o.AllFiles, "all-files", false, "include a directory's .git, .DS_Store and similar files")
}

// addFormatFlags adds the flags that import and export share.
func addFormatFlags(cmd *cobra.Command, format *datafile.Format, separator *byte) {
	set := func(name string) error {
		named := datafile.FormatNamed(name)
		if named == "" || (*format != "" && *format != named) {
			return errors.New("the format must be exactly one of csv, tsv, ndjson and json, or xlsx")
		}
		*format = named
		return nil
	}
	cmd.Flags().Func("format", "file `FORMAT`: csv, tsv, xlsx, ndjson, or json for an array (default from the file name)", set)
	for _, name := range []string{"csv", "tsv"} {
		cmd.Flags().BoolFunc(name, "shorthand for --format "+name, func(text string) error {
			if on, err := strconv.ParseBool(text); !on {
				return err
			}
			return set(name)
		})
	}
	addSeparatorFlag(cmd, separator)
}

func addSeparatorFlag(cmd *cobra.Command, separator *byte) {
	cmd.Flags().Func("separator", "`CHARACTER` that separates a table's cells, or tab", func(text string) error {
		if text == `\t` || strings.EqualFold(text, "tab") {
			text = "\t"
		}
		if len(text) != 1 || text[0] > unicode.MaxASCII || strings.ContainsAny(text, "\"\r\n") {
			return errors.New("the separator must be one ASCII character other than a quote or line break")
		}
		*separator = text[0]
		return nil
	})
}

// observeBulk prints o's notes to standard error and, on a terminal, shows a progress bar for each
// stage. The returned function removes the last bar.
func (pr *printer) observeBulk(o *bulk.Observer) (end func()) {
	var move func(done, total int64)
	current, finish := "", func() {}
	end = func() {
		finish()
		current, finish = "", func() {}
	}
	o.Note = func(text string) {
		end()
		fmt.Fprintf(pr.stderr, "scribe: %s\n", humanize.Line(text))
	}
	show := func(stage string, done, total int64, options ...progressbar.Option) {
		if stage != current {
			end()
			current = stage
			move, finish = pr.startProgressWith(humanize.Line(stage), options...)
		}
		if move != nil {
			move(done, total)
		}
	}
	o.Progress = func(stage string, done, total int64) {
		show(stage, done, total, progressbar.OptionShowCount(), progressbar.OptionSetSpinnerChangeInterval(0))
	}
	o.FileProgress = func(name string, done, total int64) {
		show("reading "+filepath.Base(name), 1000*done/total, 1000) // a workbook's total is known late
	}
	return end
}

// columnTypePattern matches the first item of --types. A name may contain commas and colons.
var columnTypePattern = regexp.MustCompile(`(?s)^\s*(.+?)\s*[:=]\s*(\w+)\s*(?:,|$)`)

// addTypeFlags adds the flags that give types to the columns of a table.
func addTypeFlags(cmd *cobra.Command, o *datafile.TypeOptions) {
	f := cmd.Flags()
	o.Named = make(map[string]datafile.Type)
	f.Func("types", "column `TYPES`, such as price:number,day:date,paid:boolean,zip:text (default text)", func(list string) error {
		return parseColumnTypes(list, o.Named)
	})
	f.BoolVar(&o.Infer, "infer-types", false, "give each column that --types omits the type of its cells")
	addVariant := func(variant *string, name, what string, all ...string) {
		list := "'" + strings.Join(all, "' or '") + "'"
		f.Func(name, what+": "+list+" (default from the column's cells)", func(text string) error {
			*variant = text
			if !slices.Contains(all, text) {
				return errors.New("expected " + list)
			}
			return nil
		})
	}
	addVariant(&o.DecimalMark, "decimal-mark", "decimal `MARK` in number columns", ".", ",")
	addVariant(&o.DateOrder, "date-order", "`ORDER` of the parts of dates", "dmy", "mdy", "ymd")
	f.Func("century", "first `YEAR` of the hundred that two-digit years mean, such as 2000 or 1950", func(text string) (err error) {
		if o.Century, err = strconv.Atoi(text); err != nil || o.Century < 1000 || o.Century > 9900 {
			return errors.New("expected a four-digit year, such as 2000 for 2000 to 2099, or 1950 for 1950 to 2049")
		}
		return nil
	})
	f.Func("time-zone", "`ZONE`, such as UTC or Europe/Paris, of the times in date columns that have none", func(name string) (err error) {
		o.Zone, err = time.LoadLocation(name)
		return err
	})
}

// parseColumnTypes adds the items of a list such as "price:number,day:date" to types.
func parseColumnTypes(list string, types map[string]datafile.Type) error {
	for list != "" {
		match := columnTypePattern.FindStringSubmatch(list)
		if match == nil {
			return errors.New("expected NAME:TYPE, such as price:number; --infer-types detects the types")
		}
		switch named := datafile.Type(strings.ToLower(match[2])); named {
		case datafile.Number, datafile.Date, datafile.Boolean, datafile.Text:
			types[match[1]], list = named, list[len(match[0]):]
		default:
			return fmt.Errorf("the type must be number, date, boolean or text, not %q", match[2])
		}
	}
	return nil
}
