package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"github.com/schollz/progressbar/v3"
	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/bulk"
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
		Short: "Bring in CSV, TSV, NDJSON, JSON or folders",
		Long: `Import reads files, folders, or - for standard input. With --key each row becomes a JSON value. Without it a file
holds keys and values, as export and range --json print them. Each file of a folder becomes a value, with its path as the key.

All input is checked before the first write, and only what the ledger lacks is written. So the same command goes on
after an interruption, and doubles nothing.`,
		Example: `  printf 'id,item\n1,book\n2,pen\n' | scribe import - --key 'orders/{id}'
  scribe export orders/ | scribe import - --prefix copy/ --dry-run`,
		Args: cobra.MinimumNArgs(1),
	}
	f := cmd.Flags()
	f.Func("key", "`TEMPLATE` of the keys: {id} is a column or field, {#} the row's number, {#file} the file's name", func(text string) (err error) {
		ic.opts.File.Key, err = bulk.ParseTemplate(text)
		return err
	})
	f.StringVar(&ic.opts.Prefix, "prefix", "", "put this before every key")
	f.StringVar((*string)(&ic.opts.Duplicates), "duplicates", "", "`WHICH` of several records with one key counts: first or last (default: stop)")
	f.BoolVar(&ic.opts.KeepExisting, "keep-existing", false, "leave keys alone that have another value")
	f.BoolVar(&ic.opts.DryRun, "dry-run", false, "check and count, and write nothing")
	f.Func("encoding", "`NAME` of the encoding, such as windows-1252 (default: by the byte-order mark, else UTF-8)", func(name string) error {
		ic.opts.File.Encoding = name
		_, err := bulk.EncodingNamed(name)
		return err
	})
	formatFlags(cmd, &ic.opts.File.Format, &ic.opts.File.Separator)
	f.IntVar(&ic.opts.File.HeaderLine, "header-line", 0, "the `LINE` of a table's header (default: the first with the columns of --key)")
	f.IntVar(&ic.opts.File.LastLine, "last-line", 0, "leave out a table's rows below this `LINE`")
	f.StringSliceVar(&ic.opts.File.Columns, "columns", nil, "`NAMES` for a table without a header, or in place of those on --header-line")
	f.BoolVar(&ic.opts.File.Pad, "pad", false, "fill short rows with empty cells")
	f.BoolVar(&ic.opts.File.NoQuotes, "no-quotes", false, "take quotes in a table as plain text")
	return run.withClient(cmd, ic.run)
}

func (ic *importCmd) run(ctx context.Context, c *client.Client, args []string) error {
	switch {
	case ic.opts.Duplicates != "" && ic.opts.Duplicates != bulk.First && ic.opts.Duplicates != bulk.Last:
		return &usageError{fmt.Sprintf("--duplicates is first or last, not %q", ic.opts.Duplicates)}
	case ic.opts.File.HeaderLine < 0 || ic.opts.File.LastLine < 0:
		return &usageError{"lines count from 1"}
	}
	ic.opts.Stdin = ic.env.stdin
	end := ic.out.observeBulk(&ic.opts.Observer)
	result, err := bulk.Import(ctx, c, args, ic.opts)
	if end(); err != nil {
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
	p.Printf("%s: %d added, %d updated, %d unchanged", humanize.Count(int(r.Records), "record", "records"), r.Added, r.Updated, r.Unchanged)
	if r.Deleted > 0 {
		p.Printf(", %d deleted", r.Deleted)
	}
	if r.Kept > 0 {
		p.Printf(", %d kept with another value", r.Kept)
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

// formatFlags adds the flags that import and export share.
func formatFlags(cmd *cobra.Command, format *bulk.Format, separator *byte) {
	set := func(name string) error {
		named := bulk.FormatNamed(name)
		if named == "" || *format != "" && *format != named {
			return errors.New("the format is one of csv, tsv, ndjson and json")
		}
		*format = named
		return nil
	}
	cmd.Flags().Func("format", "`FORMAT` of the file: csv, tsv, ndjson, or json for an array (default: by its name)", set)
	for _, name := range []string{"csv", "tsv"} {
		cmd.Flags().BoolFunc(name, "short for --format "+name, func(text string) error {
			if on, err := strconv.ParseBool(text); !on {
				return err
			}
			return set(name)
		})
	}
	cmd.Flags().Func("separator", "the `CHARACTER` between a table's cells, or tab", func(text string) error {
		if text == `\t` || strings.EqualFold(text, "tab") {
			text = "\t"
		}
		if len(text) != 1 || text[0] > unicode.MaxASCII || strings.ContainsAny(text, "\"\r\n") {
			return errors.New("a separator is one ASCII character, and no quote or line break")
		}
		*separator = text[0]
		return nil
	})
}

// observe sends notes to standard error, with a bar for each stage on a terminal. It returns what takes the last bar away.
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
	o.Progress = func(stage string, done, total int64) {
		if stage != current {
			end()
			current = stage
			move, finish = pr.startProgressWith(stage, progressbar.OptionShowCount(), progressbar.OptionSetSpinnerChangeInterval(0))
		}
		if move != nil {
			move(done, total)
		}
	}
	return end
}
