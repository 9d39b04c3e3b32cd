package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/security/evidence"
)

// evidenceCmd implements scribe evidence.
type evidenceCmd struct {
	evidenceSaver

	opts                   client.EvidenceOptions
	query                  evidenceQueryFlags
	asOf, from, to, output string
}

func newEvidenceCommand(run *runner, out *printer) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "evidence {--prefix PREFIX | --index NAME} -o FILE",
		Short: "Export records with a proof that none is altered or missing",
		Long: `Evidence writes the records of a key range and a period to a file, with the proof
that they are complete. Anyone who has the ledger's verifier key or its
fingerprint can check the file with scribe verify --proof FILE, without a server.

FILE.html is a page that opens offline, checks itself and can be printed.
FILE.json has the same content for programs. Standard output, for -, and a pipe
with another name get JSON.

By default, the file has the newest version of each key that is not deleted.
--history selects every put and delete instead. Only versions written in the
period count, and the period ends now unless a flag sets an earlier end.

With --index, the file has the answer to a query, as scribe index query gives it,
and --history selects every matching put. If the index could not evaluate some
documents, the command writes the file and then fails.

A file is the issuer's claim until an auditor confirms it; --auditor waits for that.

The ledger records the selection, so the file shows no other record. An archive
cannot record it, and needs --neighbors. Such a file reveals adjacent keys, hashes
of their values, and indexed field values. Evidence names those on standard error
before it writes the file. It trusts and remembers the ledger as scribe verify does.`,
		Example: `  scribe evidence --prefix customers/42/ --total amount -o statement.html
  scribe evidence --prefix customers/42/ --history --from-time 2026-03-01 --to-time 2026-04-01 -o march.html
  scribe evidence --prefix orders/ --as-of-time 2026-03-31T23:59:59Z --no-values -o orders.json
  scribe verify --proof statement.html --verifier-key ledger.pub`,
		Args: cobra.NoArgs,
	}
	ec := &evidenceCmd{evidenceSaver: evidenceSaver{out, newLedgerTrust(cmd, run)}}
	f := cmd.Flags()
	f.StringVar(&ec.opts.Prefix, "prefix", "", "include the keys with this prefix")
	addPartialPrefixFlag(cmd, &ec.opts.PartialPrefix)
	f.StringVar(&ec.opts.Start, "start", "", "include the keys starting at this one")
	f.StringVar(&ec.opts.End, "end", "", "include the keys before this one")
	f.BoolVar(&ec.opts.History, "history", false, "include every put and delete, not only the newest version of each key")
	f.BoolVar(&ec.opts.NoValues, "no-values", false, "include only the size and SHA-256 of each value")
	f.StringVar(&ec.asOf, "as-of-time", "", "include versions written at or before `TIME`, such as "+timeForms)
	f.StringVar(&ec.from, "from-time", "", "include versions written at or after `TIME`")
	f.StringVar(&ec.to, "to-time", "", "include versions written before `TIME`")
	ec.opts.Display = new(client.EvidenceDisplay)
	f.StringArrayVar(&ec.opts.Display.Totals, "total", nil, "show the exact sum of the JSON field at `PATH`, or with '$' of plain numbers (repeatable)")
	f.BoolVar(&ec.opts.Neighbors, "neighbors", false, "use the format that needs no write, and reveals neighboring records")
	f.StringVar(&ec.opts.Auditor, "auditor", "", "wait for the auditor with the public `KEY_OR_FILE`, and include its confirmation")
	f.StringVarP(&ec.output, "output", "o", "", "write to `FILE`, which must end in .html or .json, or - for standard output")
	ec.query.register(cmd)
	cmd.MarkFlagsMutuallyExclusive("as-of-time", "from-time")
	cmd.MarkFlagsMutuallyExclusive("as-of-time", "to-time")
	cmd.MarkFlagsMutuallyExclusive("auditor", "neighbors")
	cmd.MarkFlagsMutuallyExclusive("total", "neighbors")
	cmd.MarkFlagsMutuallyExclusive("total", "no-values")
	return run.withClientOrArchive(cmd, ec.run)
}

func (ec *evidenceCmd) run(ctx context.Context, c *client.Client, _ []string) (err error) {
	switch ec.opts.Query, err = ec.query.parse(ec.trust.cmd); {
	case err != nil:
		return err
	case ec.opts.Query == nil && !isRangeProof(ec.trust.cmd):
		return &usageError{"select the keys with --prefix, --start or --end, or select documents with --index"}
	case ec.output == "":
		return &usageError{"name the file to write with -o FILE.html or -o FILE.json"}
	case !isEvidenceName(ec.output):
		return &usageError{fmt.Sprintf("cannot tell the form of %q: the name must end in .html or .json", ec.output)}
	}
	if err := evidence.CheckTotals(ec.opts.Display.Totals); err != nil {
		return &usageError{"--total: " + err.Error()}
	}
	if err := ec.parsePeriod(); err != nil {
		return err
	}
	if ec.opts.Auditor, err = ec.announceAuditor(ec.opts.Auditor); err != nil {
		return err
	}
	f, err := ec.fetch(ctx, c, ec.opts)
	if err != nil {
		return err
	}
	if err := ec.save(f, ec.output, ec.opts.Auditor); err != nil {
		return err
	}
	return checkCoverage(f, ec.query.allowsIncomplete)
}

func (ec *evidenceCmd) parsePeriod() error {
	o := &ec.opts
	for _, flag := range []struct {
		name, text string
		to         *time.Time
	}{{"as-of-time", ec.asOf, &o.AsOfTime}, {"from-time", ec.from, &o.FromTime}, {"to-time", ec.to, &o.ToTime}} {
		var err error
		if *flag.to, err = ec.trust.env.parseTimeFlag("--"+flag.name, flag.text); err != nil {
			return err
		}
		if flag.text != "" && flag.to.IsZero() && flag.to != &o.FromTime { // the zero time means no end
			return &usageError{"--" + flag.name + " must be after the start of the year 1"}
		}
	}
	if !o.ToTime.IsZero() && !o.FromTime.Before(o.ToTime) {
		return &usageError{"the period is empty: --from-time must be before --to-time"}
	}
	return nil
}

// isEvidenceName reports whether a file name selects one of the forms of evidence.
func isEvidenceName(name string) bool {
	return isPageName(name) || strings.EqualFold(filepath.Ext(name), ".json") || isStream(name)
}

// isPageName reports whether a file name selects the HTML form.
func isPageName(name string) bool {
	ext := strings.ToLower(filepath.Ext(name))
	return ext == ".html" || ext == ".htm"
}

// evidenceSaver makes the files of scribe evidence, scribe statement and scribe verify --save.
type evidenceSaver struct {
	out   *printer
	trust *ledgerTrust
}

// announceAuditor returns the key that --auditor gives, if any, and says that the command will wait for it.
func (es evidenceSaver) announceAuditor(keyOrFile string) (key string, _ error) {
	key, err := es.trust.env.loadAuditorKey(es.trust.cmd, keyOrFile)
	if err == nil && key != "" {
		fmt.Fprintln(es.out.stderr, "scribe: waiting for the auditor's next confirmation")
	}
	return key, err
}

// fetch returns verified evidence, and remembers its checkpoint.
func (es evidenceSaver) fetch(ctx context.Context, c *client.Client, o client.EvidenceOptions) (*client.EvidenceFile, error) {
	if !hasKeyInRange(&o, max(o.Prefix, o.Start)) {
		return nil, errEmptyRange
	}
	if err := es.trust.establish(ctx, c); err != nil {
		return nil, err
	}
	f, err := es.request(ctx, c, o)
	if e, ok := errors.AsType[*client.Error](err); ok && strings.Contains(e.Detail, "without values") {
		flag := map[string]string{"evidence": "--no-values", "verify": "--no-value"}[es.trust.cmd.Name()]
		return nil, fmt.Errorf("%w: add %s", err, flag)
	} else if ok && e.Status == http.StatusInsufficientStorage && !o.Neighbors {
		return nil, fmt.Errorf("%w; scribe evidence --neighbors needs no write for a period in the past", err)
	}
	if err != nil {
		return nil, err
	}
	switch got := &f.Claim; {
	case o.Query != nil:
		// A query has no period.
	case o.ToTime.After(got.ToTime) || o.AsOfTime.Sub(got.AsOfTime) >= time.Microsecond:
		fmt.Fprintf(es.out.stderr, "scribe: the ledger has not reached the requested end, so the period was shortened: %s\n", describePeriod(got))
	case es.trust.exit.offline && o.ToTime.IsZero() && o.AsOfTime.IsZero():
		fmt.Fprintf(es.out.stderr, "scribe: the archive may have newer records, but proves only the period %s\n", describePeriod(got))
	}
	_, err = es.trust.remember(ctx, c)
	return f, err
}

// request calls MakeEvidence. If this process reads an archive directly, request accepts whichever
// end of the period the archive can prove, however old.
func (es evidenceSaver) request(ctx context.Context, c *client.Client, o client.EvidenceOptions) (*client.EvidenceFile, error) {
	f, err := c.MakeEvidence(ctx, o)
	stale, ok := errors.AsType[*client.StaleError](err)
	switch {
	case !ok || !es.trust.exit.offline || o.Query != nil:
		return f, err
	case o.FromTime.IsZero():
		o.AsOfTime = stale.Newest.Add(-time.Microsecond)
	default:
		o.ToTime = stale.Newest
	}
	return c.MakeEvidence(ctx, o)
}

// save reports what f reveals, writes it in the form that name selects, and prints its summary.
func (es evidenceSaver) save(f *client.EvidenceFile, name, auditorKey string) (err error) {
	var data []byte
	if !isPageName(name) {
		data = f.JSON()
	} else if data, err = f.HTML(); err != nil {
		return err
	}
	es.noteRevealed(f)
	if err := es.out.replaceResult(name, userfile.Bytes(data)); err != nil {
		return fmt.Errorf("cannot write %s: %w", name, err)
	}
	r := evidenceReport{file: f, name: name, policy: es.trust.flags.policy != "", trusted: es.trust.keyed}
	if err := r.checkAuditor(auditorKey); err != nil {
		return err
	}
	if es.out.json {
		return r.printJSON(es.out.stdout, false)
	}
	return r.printSummary(es.out.stdout, fmt.Sprintf("wrote %s to %s (%s)", humanize.Count(len(f.Records), "record", "records"),
		name, humanize.Size(uint64(len(data)))))
}

func (es evidenceSaver) noteRevealed(f *client.EvidenceFile) {
	const fields = "time, writer, content type, size and SHA-256, but no values"
	if len(f.NeighborKeys) == 0 {
		fmt.Fprintln(es.out.stderr, "scribe: the file reveals no neighboring keys")
	} else {
		fmt.Fprintf(es.out.stderr, "scribe: the file reveals %s (%s):\n",
			humanize.Count(len(f.NeighborKeys), "neighboring key", "neighboring keys"), fields)
	}
	for _, key := range f.NeighborKeys {
		fmt.Fprintln(es.out.stderr, "  "+humanize.Key(key))
	}
	if f.Index != nil {
		noteOtherRows(es.out.stderr, f.Index)
	}
	if f.OtherRecords > 0 {
		fmt.Fprintf(es.out.stderr, "scribe: inside the range, it also reveals %s superseded, deleted or outside the period (key, %s)\n",
			humanize.Count(f.OtherRecords, "version that is", "versions that are"), fields)
	}
}

// hasKeyInRange reports whether key is among the keys that o selects.
func hasKeyInRange(o *client.EvidenceOptions, key string) bool {
	return strings.HasPrefix(key, o.Prefix) && key >= o.Start && (o.End == "" || key < o.End)
}
