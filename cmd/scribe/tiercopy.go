package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// tierCopyCmd implements scribe tier copy.
type tierCopyCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	segmentsOnly bool
}

func newTierCopyCommand(env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	tc := &tierCopyCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "copy FROM TO",
		Short: "Copy an archive to another object store, or from a folder to a bucket and back",
		Long: `Copy makes the store at TO a copy of the ledger's archive at FROM, with no server: each is s3://bucket/prefix, dir:/path or a
folder. A folder keeps objects in another form than a bucket does, so files copied by other tools are not readable.

Every object is checked against its SHA-256 on the way and read back. What is there already is passed over, so a copy that was
cut short is gone on with by running it again. The copy names a publication only when all of it is there. A TO that is another
ledger's, or newer than FROM, is refused.

To move a cold tier, copy it while the nodes run, stop them, run the same copy again for what came since, and start them with
tier.* set to the new place. An object of more than 1 MiB takes its size in $TMPDIR for a while, eight of them at a time.

Endpoint and credentials of a bucket are as for a node: SCRIBE_TIER_S3_ENDPOINT and so on, or the file that SCRIBE_CONFIG names;
else the AWS SDK's usual chain. Exit status: 5 when an object is damaged; the others are copied.`,
		Example: `  scribe tier copy ./scribe-data/cold dir:/mnt/archive
  scribe tier copy ./scribe-data/cold s3://my-ledger/prod
  scribe tier copy s3://my-ledger/prod dir:/mnt/archive --json`,
		Args: cobra.ExactArgs(2),
	}
	cmd.Flags().BoolVar(&tc.segmentsOnly, "segments-only", false, "leave out what is published: for a cluster that publishes anew at TO")
	cmd.RunE = tc.run
	return cmd
}

func (tc *tierCopyCmd) run(cmd *cobra.Command, args []string) error {
	from, err := tc.env.openBucket(args[0])
	if err != nil {
		return err
	}
	to, err := tc.env.openOrCreateBucket(args[1])
	if err == nil && from.Name() == to.Name() {
		err = &usageError{"FROM and TO are the same store"}
	}
	if err == nil {
		tc.exit.started = true
		err = tc.copyArchive(cmd.Context(), from, to, archive.CopyOptions{Scratch: newScratch, SegmentsOnly: tc.segmentsOnly})
	}
	return errors.Join(err, objopen.Close(from), objopen.Close(to))
}

// copyJSON is what a copy came to.
type copyJSON struct {
	From     string        `json:"from"`
	To       string        `json:"to"`
	Objects  int           `json:"objects"` // copied now
	Bytes    int64         `json:"bytes"`
	Present  int           `json:"present"`
	Foreign  int           `json:"foreign"`
	Version  uint64        `json:"version"` // of the publication that TO names; 0 for none
	TreeSize uint64        `json:"tree_size"`
	Failed   []copyFailure `json:"failed"`
}

type copyFailure struct {
	Object string `json:"object"`
	Error  string `json:"error"`
}

func (tc *tierCopyCmd) copyArchive(ctx context.Context, from, to objstore.Store, opts archive.CopyOptions) error {
	var done func()
	opts.Progress, done = tc.out.startProgress("copying")
	sum, err := archive.Copy(ctx, from, to, opts)
	done()
	if errors.Is(err, context.Canceled) {
		return errors.New("it was cut short; run the same copy again, and it goes on")
	}
	if err != nil {
		return err
	}
	out := copyJSON{From: from.Name(), To: to.Name(), Objects: sum.Objects, Bytes: sum.Bytes, Present: sum.Present, Foreign: sum.Foreign,
		Version: sum.Published.Version, TreeSize: sum.Published.TreeSize, Failed: []copyFailure{}}
	damaged := false
	for _, f := range sum.Failed {
		out.Failed = append(out.Failed, copyFailure{f.Object, oneLine(f.Err.Error())})
		damaged = damaged || errors.As(f.Err, new(*vfs.CorruptError))
	}
	if err := tc.printSummary(&out); err != nil || len(out.Failed) == 0 {
		return err
	}
	text := fmt.Sprintf("%s could not be copied, and %s names no new publication; when that is mended, copy again",
		humanize.Count(len(out.Failed), "object", "objects"), out.To)
	if damaged {
		return &statusError{exitDamage, text}
	}
	return errors.New(text)
}

func (tc *tierCopyCmd) printSummary(out *copyJSON) error {
	if tc.out.json {
		encode := json.NewEncoder(tc.out.stdout)
		encode.SetEscapeHTML(false)
		return encode.Encode(out)
	}
	p := &humanize.Printer{W: tc.out.stdout}
	for _, f := range out.Failed {
		p.Printf("failed    %s: %s\n", humanize.Key(f.Object), humanize.Line(f.Error))
	}
	p.Printf("copied    %s, %s, to %s\n", humanize.Count(out.Objects, "object", "objects"), humanize.Size(uint64(out.Bytes)), humanize.Key(out.To))
	p.Printf("present   %s\n", humanize.Count(out.Present, "object", "objects"))
	if out.Foreign > 0 {
		p.Printf("left out  %s that are not the ledger's\n", humanize.Count(out.Foreign, "object", "objects"))
	}
	p.Printf("archive   %s\n", published(out.TreeSize))
	return p.Err
}

// scratch is a temporary file without a name, where the system lets an open file have none; else it goes when it is closed.
type scratch struct {
	*os.File
	named bool
}

func newScratch() (archive.Scratch, error) {
	f, err := os.CreateTemp("", "scribe-copy-*")
	if err != nil {
		return nil, err
	}
	return scratch{f, os.Remove(f.Name()) != nil}, nil
}

// Close implements archive.Scratch.
func (s scratch) Close() error {
	err := s.File.Close()
	if s.named {
		err = errors.Join(err, os.Remove(s.Name()))
	}
	return err
}
