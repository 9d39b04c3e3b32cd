package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/failback"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
)

// openSource opens the tail at a member's URL, in a stopped member's data directory, or in a file.
// present is the ID of the current cluster, or empty if no cluster is contacted.
func (f *fencedDialer) openSource(ctx context.Context, name, present string) (*recovery.StoredLedger, error) {
	if !isURL(name) {
		return recovery.OpenStoredLedger(f.env.fs, filepath.ToSlash(name), present)
	}
	f.named = append(f.named, name)
	contact, err := failback.QueryNode(ctx, f.dial, name)
	if err != nil {
		return nil, err
	}
	left, err := contact.MissedFailover(present)
	if err != nil {
		return nil, err
	}
	stored := &recovery.StoredLedger{Source: contact.Source(left.Former), Close: func() error { return nil }}
	if !left.IsRestore() {
		stored.From = &left.Size
	}
	return stored, nil
}

// regionTailCmd implements scribe region tail.
type regionTailCmd struct {
	env *environment
	out *printer

	cmd    *cobra.Command
	fenced fencedDialer
	from   uint64
}

func newRegionTailCommand(run *runner, env *environment, conn *connector, out *printer) *cobra.Command {
	rc := &regionTailCmd{env: env, out: out}
	rc.fenced = fencedDialer{env: env, conn: conn}
	cmd := &cobra.Command{
		Use:   "tail DIR|URL FILE",
		Short: "Export the unreplicated writes of a lost member",
		Long: `Tail writes the end of a member's history to a new file, for use with scribe
reconcile --from FILE. It reads the data directory of a stopped member or
queries a fenced one, and needs no other node. The file contains all values
unencrypted. FILE can be - for standard output.

For a member that has not learned of the failover, set --from-seq to the size of
the ledger at the failover, or to any smaller number.`,
		Example: `  scribe region tail scribe-data node-1.tail --from-seq 0
  scribe region tail http://10.0.0.1:8001 node-1.tail`,
		Args: cobra.ExactArgs(2),
	}
	rc.cmd = cmd
	rc.fenced.addFlags(cmd)
	cmd.Flags().Uint64Var(&rc.from, "from-seq", 0, "first `SEQ` to export (default the size of the ledger at the failover)")
	return run.withClient(cmd, rc.run)
}

func (rc *regionTailCmd) run(ctx context.Context, _ *client.Client, args []string) error {
	if _, err := rc.env.fs.Stat(args[1]); err == nil && !isStream(args[1]) {
		return fmt.Errorf("%s already exists; specify a new file", args[1])
	}
	stored, err := rc.fenced.openSource(ctx, args[0], "")
	if err != nil {
		return fmt.Errorf("%s: %w", args[0], err)
	}
	defer stored.Close()
	if !rc.cmd.Flags().Changed("from-seq") {
		if stored.From == nil {
			return errors.New("the member is not fenced, or only by a restore; set --from-seq to at most the size of the ledger " +
				"at the failover or the restore")
		}
		rc.from = *stored.From
	}
	r, err := stored.Source(ctx, rc.from)
	if err != nil {
		return err
	}
	defer r.Close()
	var h *recovery.TailHeader
	err = rc.out.replaceResult(args[1], func(w io.Writer) (err error) {
		h, err = recovery.CheckTail(io.TeeReader(r, w))
		return err
	})
	if err != nil {
		return err
	}
	return rc.out.printResult(h, "%s has %s of node %d, starting at seq %d", args[1],
		humanize.Count(int(h.Size-h.From), "entry", "entries"), h.NodeID, h.From)
}
