package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/vfs"
)

// tamperDemoCmd implements scribe tamper-demo.
type tamperDemoCmd struct {
	env  *environment
	conn *connector
	out  *printer
	exit *exitPolicy

	bucket string
	keep   bool
}

func newTamperDemoCommand(env *environment, conn *connector, out *printer, exit *exitPolicy) *cobra.Command {
	tc := &tamperDemoCmd{env: env, conn: conn, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "tamper-demo [KEY]",
		Short: "Show how an audit detects a one-byte change in a copy of the ledger",
		Long: `Tamper-demo demonstrates what the proofs are for. It copies a running ledger, or
its archive with --bucket, to a temporary directory. In the copy, it changes one
byte of the value of KEY, or of any short text value, and fixes all checksums,
as an attacker who knows the file format would. The copy then reads without
errors, but the audit still identifies the segment, block, entry and key.

The ledger itself is not modified.`,
		Example: `  scribe put account/42 'balance 100 EUR'
  scribe tamper-demo
  scribe tamper-demo account/42
  scribe tamper-demo --bucket ./scribe-data/cold --keep`,
		Args: cobra.MaximumNArgs(1),
	}
	cmd.Flags().StringVar(&tc.bucket, "bucket", "", "copy the archive at `URL`: s3://bucket/prefix, dir:/path or a directory")
	cmd.Flags().BoolVar(&tc.keep, "keep", false, "keep the copy for inspection")
	cmd.RunE = tc.run
	return cmd
}

func (tc *tamperDemoCmd) run(cmd *cobra.Command, args []string) (err error) {
	if tc.bucket != "" && cmd.Flags().Changed("endpoint") {
		return &usageError{"--endpoint cannot be combined with --bucket, which reads without a server"}
	}
	dir, err := os.MkdirTemp("", "scribe-tamper-")
	if err != nil {
		return err
	}
	if !tc.keep {
		defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	}
	d := &tamperDemo{env: tc.env, conn: tc.conn, out: tc.out, exit: tc.exit, dir: filepath.ToSlash(dir),
		text: &humanize.Printer{W: tc.out.stdout}}
	if len(args) > 0 {
		d.key = []byte(args[0])
	}
	return d.run(cmd.Context(), tc.bucket)
}

// tamperDemo is one run of the demonstration.
type tamperDemo struct {
	env  *environment
	conn *connector
	out  *printer
	exit *exitPolicy
	dir  string // directory of the copy
	key  []byte // key to modify; nil for any
	text *humanize.Printer
	keys []string // the ledger's verifier keys

	copied auditSource
	files  []string // segment files of the copy
}

func (d *tamperDemo) run(ctx context.Context, bucket string) error {
	var err error
	if bucket == "" {
		err = d.copyLedger(ctx)
	} else {
		err = d.copyArchive(ctx, bucket)
	}
	if err != nil {
		return err
	}
	defer d.copied.close()
	r, err := d.auditCopy(ctx)
	if err != nil {
		return err
	}
	if !r.Clean() {
		return errors.Join(d.out.printAuditReport(d.copied.name(), "", "", r),
			&statusError{exitCorrupt, "the unmodified ledger fails the audit; see scribe audit"})
	}
	d.printStep("audited", "the copy: all %d entries are the ones that %s has signed", r.Checkpoint.Size,
		humanize.Key(r.Checkpoint.Origin))
	f, file, err := d.forgeValue()
	if err != nil {
		return err
	}
	d.printStep("changed", "one byte of %s, at offset %d, from %c to %c; then recomputed all checksums", file,
		f.Offset, f.From, f.To)
	d.printStep("", "%s was   %s", humanize.Key(string(f.Key)), f.Was)
	d.printStep("", "%s is    %s", humanize.Key(string(f.Key)), f.Now)
	value, err := readCopied(file, f.Seq)
	if err != nil {
		return err
	}
	d.printStep("read", "the copy returns %q without an error: checksums detect accidents, not forgery", value)
	if r, err = d.auditCopy(ctx); err != nil {
		return err
	}
	d.printStep("audited", "the copy again\n")
	if d.text.Err != nil {
		return d.text.Err
	}
	if err := d.out.printAuditReport(d.copied.name(), "", "", r); err != nil {
		return err
	}
	for i := range r.Findings {
		if found := &r.Findings[i]; found.Seq != nil && *found.Seq == f.Seq && string(found.Key) == string(f.Key) {
			return nil
		}
	}
	return fmt.Errorf("the audit did not detect the change to entry %d", f.Seq)
}

func (d *tamperDemo) printStep(what, format string, args ...any) {
	if !d.out.json {
		d.text.Printf("%-13s  %s\n", what, fmt.Sprintf(format, args...))
	}
}

// copyLedger fetches all entries from a server.
func (d *tamperDemo) copyLedger(ctx context.Context) error {
	from, err := openAuditSource(d.env, d.conn, d.exit, &auditFlags{})
	if err != nil {
		return err
	}
	d.exit.started = true
	defer from.close()
	if d.keys, err = from.verifierKeys(ctx); err != nil {
		return err
	}
	server := from.(*serverSource)
	server.awaitSigned(ctx)
	if err := audit.Export(ctx, server, d.keys, vfs.Portable(d.env.fs), d.dir); errors.Is(err, audit.ErrTooLarge) {
		return fmt.Errorf("%w; use its archive with --bucket URL", err)
	} else if errors.Is(err, audit.ErrNothingToForge) {
		return errNoText
	} else if err != nil {
		return err
	}
	d.printStep("copied", "%s to %s, without modifying the original", from.name(), d.dir)
	d.copied = &directorySource{env: d.env, dir: d.dir}
	d.files, err = filepath.Glob(filepath.Join(d.dir, "segments", "*.seg"))
	return err
}

// copyArchive copies the published archive.
func (d *tamperDemo) copyArchive(ctx context.Context, url string) error {
	from, err := d.env.openBucket(url)
	if err != nil {
		return err
	}
	d.exit.started, d.exit.offline = true, true
	to, err := d.env.openOrCreateBucket(d.dir)
	if err != nil {
		return errors.Join(err, objopen.Close(from))
	}
	sum, err := archive.Copy(ctx, from, to, archive.CopyOptions{Scratch: backup.NewScratch})
	if err != nil {
		return errors.Join(err, objopen.Close(from))
	}
	if len(sum.Failed) > 0 {
		// The copy has no publication, which would hide this cause.
		return errors.Join(sum.Failed[0].Err, objopen.Close(from))
	}
	d.printStep("copied", "%s to %s, without modifying the original", from.Name(), d.dir)
	copied := &bucketSource{store: to}
	d.copied = copied
	if d.keys, err = copied.verifierKeys(ctx); err != nil {
		return errors.Join(err, objopen.Close(from))
	}

	// The copy also has the segments that await a sweep or a publication, which no audit reads.
	published, err := archive.ReadWithoutWindow(ctx, to, sum.Published)
	if err != nil {
		return errors.Join(err, objopen.Close(from))
	}
	for _, g := range published.State.Segments {
		d.files = append(d.files, filepath.Join(d.dir, g.Object.Name))
	}
	return objopen.Close(from)
}

func (d *tamperDemo) auditCopy(ctx context.Context) (*audit.Report, error) {
	auditor := audit.New(nil, audit.Options{Keys: d.keys, Scratch: auditScratch})
	r, err := auditOnce(ctx, d.copied, auditor)
	return r, errors.Join(err, auditor.Close())
}

// maxTampered is the largest segment file that is considered, because files are read whole.
const maxTampered = 256 << 20

// forgeValue changes a value in one of the segment files.
func (d *tamperDemo) forgeValue() (*audit.Forgery, string, error) {
	for _, name := range d.files {
		if info, err := os.Stat(name); err != nil || info.Size() > maxTampered {
			continue
		}
		b, err := os.ReadFile(name)
		if err != nil {
			return nil, "", err
		}
		// An object in a folder store has a trailer. Drop the trailer: the store then treats the
		// object as a file that was placed there manually.
		b = b[:segmentLength(b)]
		f, err := audit.Forge(b, d.key)
		if errors.Is(err, audit.ErrNothingToForge) {
			continue
		}
		if err != nil {
			return f, name, err
		}
		err = os.WriteFile(name, b, 0o600)
		return f, name, err
	}
	if d.key != nil {
		return nil, "", fmt.Errorf("%s has no short text value that can be changed in one byte of the copy; specify another key", humanize.Key(string(d.key)))
	}
	return nil, "", errNoText
}

var errNoText = errors.New("the ledger has no short text value; write one first: scribe put account/42 'balance 100 EUR'")

// segmentLength returns the length of the segment at the start of b.
func segmentLength(b []byte) int {
	if n := len(b) - 4096; n > segfile.FooterBytes && segfile.WholeBytes(b[n-segfile.FooterBytes:n]) == int64(n) {
		return n
	}
	return len(b)
}

// readCopied reads a value from a segment file as a node would.
func readCopied(file string, seq uint64) (string, error) {
	b, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	t, err := sstable.Open(segfile.NewBytesSource(file, b), sstable.Options{})
	if err != nil {
		return "", err
	}
	e, err := t.GetBySeq(seq, false)
	return string(e.Value), err
}
