package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tier/archive"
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
		Short: "Copy a ledger, change one byte in the copy, and watch the audit find it",
		Long: `Tamper-demo shows what the proofs are for. It copies a running ledger, or with --bucket its archive, into a temporary folder; changes one
byte of the value of KEY, or of any short text, in the copy; and makes all checksums right, as somebody would who knows the file format. Then
the copy reads as if nothing had happened, and the audit names segment, block, entry and key all the same.

The ledger itself is only read.`,
		Example: `  scribe put account/42 'balance 100 EUR'
  scribe tamper-demo
  scribe tamper-demo account/42
  scribe tamper-demo --bucket ./scribe-data/cold --keep`,
		Args: cobra.MaximumNArgs(1),
	}
	cmd.Flags().StringVar(&tc.bucket, "bucket", "", "copy the ledger's archive at this `URL`: s3://bucket/prefix, dir:/path or a folder")
	cmd.Flags().BoolVar(&tc.keep, "keep", false, "leave the copy where it is, to look into it")
	cmd.RunE = tc.run
	return cmd
}

func (tc *tamperDemoCmd) run(cmd *cobra.Command, args []string) (err error) {
	if tc.bucket != "" && cmd.Flags().Changed("endpoint") {
		return &usageError{"--bucket reads without a server, and --endpoint names one: give one of them"}
	}
	dir, err := os.MkdirTemp("", "scribe-tamper-")
	if err != nil {
		return err
	}
	if !tc.keep {
		defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	}
	d := &tampering{env: tc.env, conn: tc.conn, out: tc.out, exit: tc.exit, dir: filepath.ToSlash(dir), text: &humanize.Printer{W: tc.out.stdout}}
	if len(args) > 0 {
		d.key = []byte(args[0])
	}
	return d.run(cmd.Context(), tc.bucket)
}

// tampering is one run of the demonstration.
type tampering struct {
	env  *environment
	conn *connector
	out  *printer
	exit *exitPolicy
	dir  string // of the copy
	key  []byte // nil: any
	text *humanize.Printer
	keys []string // of the ledger

	copied auditSource
	files  []string // segments of the copy
}

func (d *tampering) run(ctx context.Context, bucket string) error {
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
	r, err := d.audit(ctx)
	if err != nil {
		return err
	}
	if !r.Clean() {
		return errors.Join(d.out.printAuditReport(d.copied.name(), "", "", r), &statusError{exitDamage, "the ledger does not hold as it is; see scribe audit"})
	}
	d.say("audited", "the copy: all %d entries are the ones that %s has signed", r.Checkpoint.Size, humanize.Key(r.Checkpoint.Origin))
	f, file, err := d.forge()
	if err != nil {
		return err
	}
	d.say("changed", "one byte of %s, at offset %d, from %c to %c; then made all checksums right", file, f.Offset, f.From, f.To)
	d.say("", "%s was   %s", humanize.Key(string(f.Key)), f.Was)
	d.say("", "%s is    %s", humanize.Key(string(f.Key)), f.Now)
	value, err := readCopied(file, f.Seq)
	if err != nil {
		return err
	}
	d.say("read", "the copy gives %q, and no error: a checksum tells an accident, not a forger", value)
	if r, err = d.audit(ctx); err != nil {
		return err
	}
	d.say("audited", "the copy again\n")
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
	return fmt.Errorf("the audit did not find entry %d, which was changed", f.Seq)
}

func (d *tampering) say(what, format string, args ...any) {
	if !d.out.json {
		d.text.Printf("%-13s  %s\n", what, fmt.Sprintf(format, args...))
	}
}

// copyLedger asks a server for all entries.
func (d *tampering) copyLedger(ctx context.Context) error {
	from, err := openAuditSource(d.env, d.conn, d.exit, &auditing{})
	if err != nil {
		return err
	}
	d.exit.started = true
	defer from.close()
	if d.keys, err = from.keys(ctx); err != nil {
		return err
	}
	server := from.(*auditedServer)
	server.awaitSigned(ctx)
	if err := audit.Export(ctx, server, d.keys, d.env.fs, d.dir); errors.Is(err, audit.ErrTooLarge) {
		return fmt.Errorf("%w; use its archive: --bucket URL", err)
	} else if errors.Is(err, audit.ErrNothingToForge) {
		return errNoText
	} else if err != nil {
		return err
	}
	d.say("copied", "%s to %s, and only read it", from.name(), d.dir)
	d.copied = &auditedDirectory{env: d.env, dir: d.dir}
	d.files, err = filepath.Glob(filepath.Join(d.dir, "segments", "*.seg"))
	return err
}

// copyArchive copies what is published.
func (d *tampering) copyArchive(ctx context.Context, url string) error {
	from, err := d.env.openBucket(url)
	if err != nil {
		return err
	}
	d.exit.started, d.exit.offline = true, true
	to, err := d.env.openOrCreateBucket(d.dir)
	if err == nil {
		_, err = archive.Copy(ctx, from, to, archive.CopyOptions{Scratch: newScratch})
	}
	if err != nil {
		return errors.Join(err, objopen.Close(from))
	}
	d.say("copied", "%s to %s, and only read it", from.Name(), d.dir)
	copied := &auditedBucket{store: to}
	d.copied = copied
	if d.keys, err = copied.keys(ctx); err != nil {
		return errors.Join(err, objopen.Close(from))
	}
	d.files, err = filepath.Glob(filepath.Join(d.dir, "segments", "*.seg"))
	return errors.Join(err, objopen.Close(from))
}

func (d *tampering) audit(ctx context.Context) (*audit.Report, error) {
	auditor := audit.New(nil, audit.Options{Keys: d.keys, Scratch: auditScratch})
	r, err := auditOnce(ctx, d.copied, auditor)
	return r, errors.Join(err, auditor.Close())
}

// maxTampered bounds the files that are looked into: they are read whole.
const maxTampered = 256 << 20

// forge changes a value in one of the files.
func (d *tampering) forge() (*audit.Forgery, string, error) {
	for _, name := range d.files {
		if info, err := os.Stat(name); err != nil || info.Size() > maxTampered {
			continue
		}
		b, err := os.ReadFile(name)
		if err != nil {
			return nil, "", err
		}
		// An object in a folder has a trailer. Without it, it is a file that somebody has put there.
		b = b[:segmentLength(b)]
		f, err := audit.Forge(b, d.key)
		if errors.Is(err, audit.ErrNothingToForge) {
			continue
		}
		if err == nil {
			err = os.WriteFile(name, b, 0o600)
		}
		return f, name, err
	}
	if d.key != nil {
		return nil, "", fmt.Errorf("%s has no short text for a value that one byte of the copy changes; name another key", humanize.Key(string(d.key)))
	}
	return nil, "", errNoText
}

var errNoText = errors.New("there is no short text among the values; put one first: scribe put account/42 'balance 100 EUR'")

// segmentLength is that of the segment that a file begins with.
func segmentLength(b []byte) int {
	if n := len(b) - 4096; n > segfile.FooterBytes && segfile.WholeBytes(b[n-segfile.FooterBytes:n]) == int64(n) {
		return n
	}
	return len(b)
}

// readCopied reads a value as a node does.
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
