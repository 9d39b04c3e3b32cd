package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/storage/index"
)

// indexAddCmd implements scribe index add.
type indexAddCmd struct {
	indexBuild

	prefix string
	fields []string
}

func newIndexAddCommand(run *runner, out *printer) *cobra.Command {
	ic := &indexAddCmd{indexBuild: indexBuild{out: out}}
	cmd := &cobra.Command{
		Use:     "add NAME",
		Aliases: []string{"create"},
		Short:   "Add an index and wait until it is ready",
		Long: `Add creates an index over fields of the JSON values under a prefix. Give the
fields that queries test for equality first, and the field for a range last. If
a field is an array, each element is indexed.

The ledger indexes existing documents in the background. Add waits for that, but
the work continues if it is interrupted, and it is safe to repeat the command.

A query does not cover encrypted values unless --clear names its fields.

The indexed values become keys of the ledger, which can never be removed. Upgrade
the clients that verify reads before you add a ledger's first index.`,
		Example: `  scribe index add by-customer --prefix transfers/ --field customer.id --field date:time
  scribe index add by-amount --prefix transfers/ --field amount:number --no-wait`,
		Args: cobra.ExactArgs(1),
	}
	cmd.Flags().StringVar(&ic.prefix, "prefix", "", "index only keys with this prefix (default all keys)")
	cmd.Flags().StringArrayVar(&ic.fields, "field", nil,
		"index `PATH[:TYPE]`, such as customer.id or date:time; TYPE is text (default), number or time (repeatable)")
	ic.addFlags(cmd)
	return run.withClient(cmd, ic.run)
}

func (ic *indexAddCmd) run(ctx context.Context, c *client.Client, args []string) error {
	d, err := ic.parseDefinition(args[0])
	if err != nil {
		return &usageError{err.Error()}
	}
	x, err := c.AddIndex(ctx, d)
	if err != nil {
		return err
	}
	return ic.finish(ctx, c, x, "added")
}

// indexBuild holds what scribe index add and scribe index rebuild share.
type indexBuild struct {
	out *printer

	clear  []string
	noWait bool
}

func (b *indexBuild) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&b.clear, "clear", nil,
		"also index the leading field `PATH` of encrypted values; its values outlive an erasure (repeatable)")
	cmd.Flags().BoolVar(&b.noWait, "no-wait", false, "do not wait until existing documents are indexed")
}

// finish waits for a build that has begun, and prints the result. verb describes that beginning.
func (b *indexBuild) finish(ctx context.Context, c *client.Client, x client.Index, verb string) (err error) {
	name := x.Name
	if len(x.Clear) > 0 {
		fmt.Fprintf(b.out.stderr, "scribe: the values of %s are stored unencrypted in the index, and outlive an erasure\n",
			humanize.Line(strings.Join(x.Clear, ", ")))
	}
	if b.noWait && (!x.Ready || x.Supplement == "building") {
		return b.out.printResult(x, "%s index %s; scribe index status %[2]s shows its progress", verb, name)
	}
	if x, err = b.await(ctx, c, name); err != nil {
		return fmt.Errorf("the ledger is building index %s, but waiting for it failed: %w", name, err)
	}
	b.out.noteTypeMismatch(x)
	text := "index " + name + " is ready"
	if n := x.Counts; n != nil {
		text += ": " + humanize.Count(int(n.Documents), "document", "documents")
		if skipped := describeSkipped(n); skipped != "" && x.Supplement == "" {
			text += "; skipped " + skipped
		} else if skipped != "" {
			text += "; in its supplement: " + skipped
		}
	}
	return b.out.printResult(x, "%s", text)
}

func (b *indexBuild) await(ctx context.Context, c *client.Client, name string) (client.Index, error) {
	const steps = 1000
	move, end := b.out.startProgressWith("indexing")
	defer end()
	return c.AwaitIndex(ctx, name, func(x client.Index) {
		if move != nil {
			move(int64(x.Progress*steps), steps)
		}
	})
}

// parseDefinition checks the flags as a node would, so that a mistake is a usage error.
func (ic *indexAddCmd) parseDefinition(name string) (d client.IndexDefinition, err error) {
	if len(ic.fields) == 0 {
		return d, errors.New("name at least one field, such as --field customer.id")
	}
	checked := index.Definition{Name: name, Prefix: ic.prefix}
	for _, text := range ic.fields {
		f, err := parseIndexField(text)
		if err != nil {
			return d, err
		}
		checked.Fields = append(checked.Fields, f)
		d.Fields = append(d.Fields, client.IndexField{Path: f.Path, Type: string(f.Type)})
	}
	d.Name, d.Prefix, d.Clear = name, ic.prefix, ic.clear
	return d, cmp.Or(checked.Validate(), checked.SetClear(ic.clear))
}

// parseIndexField parses PATH[:TYPE]. It accepts the names that other tools have for the types.
func parseIndexField(text string) (index.Field, error) {
	path, kind := text, index.Text
	if i := strings.LastIndexByte(text, ':'); i >= 0 {
		path, kind = text[:i], index.Type(strings.ToLower(strings.TrimSpace(text[i+1:])))
	}
	switch kind {
	case "string", "bool", "boolean":
		kind = index.Text
	case "int", "integer", "float", "decimal", "numeric":
		kind = index.Number
	case "date", "datetime", "timestamp":
		kind = index.Time
	}
	if strings.Contains(path, ",") {
		return index.Field{}, fmt.Errorf("--field %q has a comma: repeat --field for each field", text)
	}
	return index.ParseField(strings.TrimSpace(path), kind)
}

func newIndexRebuildCommand(run *runner, out *printer) *cobra.Command {
	build := &indexBuild{out: out}
	cmd := &cobra.Command{
		Use:   "rebuild NAME",
		Short: "Make an index account for every document",
		Long: `Rebuild upgrades an index that was added before feature level 6. Such an index
omits every document that is encrypted, or in which a field is missing, of
another type or too long. After the rebuild, a query either finds those documents
or states how many it does not cover.

With --clear, rebuild also indexes the leading fields of encrypted values. The
index answers queries throughout, and it is safe to repeat the command.`,
		Example: `  scribe index rebuild by-customer
  scribe index rebuild by-customer --clear customer.id`,
		Args: cobra.ExactArgs(1),
	}
	build.addFlags(cmd)
	return run.withClient(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		x, err := c.RebuildIndex(ctx, args[0], build.clear...)
		if err != nil {
			return err
		}
		return build.finish(ctx, c, x, "rebuilding")
	})
}

// describeOmissions completes the sentence "the answer ..." for a query that is not complete.
func describeOmissions(v client.IndexCoverage) string {
	if v.OnlyErased {
		return "covers every readable document, and omits only documents that have expired or were erased"
	}
	if v.Uncovered == 0 {
		return "may be incomplete: it does not account for documents whose key is too long for an index row (about 4,060 bytes) " +
			"or, without a supplement, that are encrypted, not JSON, or lack a usable value in an indexed field"
	}
	count := humanize.Count(int(v.Uncovered), "document", "documents")
	if !v.Exact {
		count = "at least " + count
	}
	return fmt.Sprintf("may be incomplete: it does not cover %s that the index cannot evaluate "+
		"(encrypted, not JSON, or without a usable value in a queried field)", count)
}

// mayOmitReadable reports whether the answer to a query may omit a document that is not erased.
func mayOmitReadable(v client.IndexCoverage) bool { return !v.IsComplete() && !v.OnlyErased }

// incompleteAnswerError returns the error of an answer for which mayOmitReadable holds.
func incompleteAnswerError(name string, v client.IndexCoverage) error {
	remedy := "list them with scribe index query --uncovered and correct them"
	if v.Uncovered == 0 {
		remedy = "run scribe index rebuild if it has no supplement"
	}
	return fmt.Errorf("%w: the index %s could not evaluate some documents; %s, or accept the result with --allow-incomplete",
		client.ErrIncomplete, name, remedy)
}

// noteOmissions warns if the answer to a query may omit a document that is not erased.
func (pr *printer) noteOmissions(name string, v client.IndexCoverage) {
	if !mayOmitReadable(v) {
		return
	}
	fmt.Fprintf(pr.stderr, "scribe: the answer %s; see scribe index status %s\n", describeOmissions(v), name)
	if v.Erased > 0 {
		fmt.Fprintf(pr.stderr, "scribe: that count includes %s\n", humanize.Count(int(v.Erased), "erased document", "erased documents"))
	}
}
