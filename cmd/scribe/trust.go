package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/security/trust"
)

// trustCmd implements scribe trust and its subcommands.
type trustCmd struct {
	out   *printer
	known knownLedgers

	state string
	all   bool
}

func newTrustCommand(run *runner, out *printer, known knownLedgers) *cobra.Command {
	tc := &trustCmd{out: out, known: known}
	const about = `Scribe verify remembers the keys and the latest checkpoint of each ledger, as SSH
remembers host keys. This shows them, with the addresses at which each ledger was
seen. LEDGER is an origin, an address or a file name from that list.`
	cmd := run.withoutClient(&cobra.Command{
		Use:     "trust",
		Short:   "Show or forget the ledgers that verify remembers",
		Long:    about,
		Example: "  scribe trust\n  scribe trust forget example.com/ledger",
		Args:    cobra.NoArgs,
	}, tc.show)
	show := run.withoutClient(&cobra.Command{
		Use:     "show [LEDGER]",
		Aliases: []string{"list"},
		Short:   "Show the remembered keys and checkpoints",
		Long:    about,
		Example: "  scribe trust show --json\n  scribe trust show --state ledger.trust",
		Args:    cobra.MaximumNArgs(1),
	}, tc.show)
	show.Flags().StringVar(&tc.state, "state", "", "show the state in `FILE` instead")
	forget := &cobra.Command{
		Use:   "forget LEDGER | --all",
		Short: "Forget the keys and the checkpoint of a ledger",
		Long: `Forget removes what scribe verify remembers about LEDGER, which is an origin, an
address or a file name from scribe trust. The next verify trusts whatever the
server presents. If a verification has failed, first keep a copy of the file: its
signed checkpoint is the evidence.`,
		Example: "  scribe trust forget http://127.0.0.1:8001\n  scribe trust forget example.com/ledger",
		Args:    cobra.MaximumNArgs(1),
	}
	forget.Flags().BoolVar(&tc.all, "all", false, "forget all ledgers")
	cmd.AddCommand(show, newAcceptLossCommand(run, out), run.withoutClient(forget, func(args []string) error { return tc.forget(forget, args) }))
	return cmd
}

// ledgerJSON describes one state file.
type ledgerJSON struct {
	File       string           `json:"file"`
	Origin     string           `json:"origin,omitempty"`
	TreeSize   uint64           `json:"tree_size"`
	Root       string           `json:"root,omitempty"`
	Checkpoint string           `json:"checkpoint,omitempty"`
	Keys       []trustedKeyJSON `json:"keys"`
	Addresses  []string         `json:"addresses"`
	Problem    string           `json:"problem,omitempty"` // why the file cannot be read
}

type trustedKeyJSON struct {
	Key   string `json:"key"`
	Until string `json:"until,omitempty"`
}

func describeState(file string) ledgerJSON {
	l := ledgerJSON{File: file, Keys: []trustedKeyJSON{}, Addresses: []string{}}
	s, err := trust.Load(file)
	switch {
	case err != nil:
		l.Problem = err.Error()
	case s.Pin.Origin == "":
		l.Problem = file + " does not exist"
	default:
		l.Origin, l.TreeSize, l.Root, l.Checkpoint = s.Pin.Origin, s.Pin.Size, s.Pin.Root.String(), s.Pin.Note
	}
	for _, k := range s.Keys.Current {
		key := trustedKeyJSON{Key: k.Verifier}
		if k.Until != 0 {
			key.Until = time.UnixMicro(k.Until).UTC().Format(humanize.TimeLayout)
		}
		l.Keys = append(l.Keys, key)
	}
	return l
}

// selectLedgers returns the known ledgers that args[0] names, or all of them if args is empty.
func (tc *trustCmd) selectLedgers(args []string) (ledgers []ledgerJSON, err error) {
	files, err := tc.known.listFiles("")
	if err != nil {
		return nil, err
	}
	addresses, err := tc.known.readAddresses()
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		l := describeState(tc.known.path(file))
		names := []string{l.Origin, l.File, file}
		for _, a := range addresses {
			if a.File == file {
				_, hostPort, _ := strings.Cut(a.Address, "://")
				l.Addresses, names = append(l.Addresses, a.Address), append(names, a.Address, hostPort)
			}
		}
		if len(args) == 0 || (args[0] != "" && slices.Contains(names, strings.TrimRight(args[0], "/"))) {
			ledgers = append(ledgers, l)
		}
	}
	if len(args) > 0 && len(ledgers) == 0 {
		return nil, fmt.Errorf("no ledger is known as %s; scribe trust lists them", humanize.Key(args[0]))
	}
	return ledgers, nil
}

func (tc *trustCmd) show(args []string) (err error) {
	var ledgers []ledgerJSON
	if tc.state == "" {
		ledgers, err = tc.selectLedgers(args)
	} else {
		ledgers = append(ledgers, describeState(tc.state))
		if len(args) > 0 {
			err = &usageError{"--state cannot be combined with LEDGER"}
		} else if ledgers[0].Problem != "" {
			err = errors.New(ledgers[0].Problem)
		}
	}
	if err == nil && len(ledgers) == 0 && !tc.out.json {
		_, err = fmt.Fprintln(tc.out.stdout, "no ledger is known yet; scribe verify remembers those that it checks")
	}
	for i := 0; i < len(ledgers) && err == nil; i++ {
		err = tc.printLedger(&ledgers[i])
	}
	return err
}

func (tc *trustCmd) printLedger(l *ledgerJSON) error {
	if tc.out.json {
		return json.NewEncoder(tc.out.stdout).Encode(l)
	}
	var b strings.Builder
	if l.Problem != "" {
		fmt.Fprintf(&b, "unreadable\n  problem     %s\n", oneLine(l.Problem))
	} else {
		fmt.Fprintf(&b, "%s\n  checkpoint  %d entries, root %s\n", humanize.Key(l.Origin), l.TreeSize, l.Root)
	}
	for _, k := range l.Keys {
		if k.Until != "" {
			k.Key += " until " + k.Until
		}
		fmt.Fprintf(&b, "  key         %s\n", humanize.Key(k.Key))
	}
	for _, a := range l.Addresses {
		fmt.Fprintf(&b, "  address     %s\n", humanize.Key(a))
	}
	_, err := fmt.Fprintf(tc.out.stdout, "%s  file        %s\n", &b, l.File)
	return err
}

func (tc *trustCmd) forget(cmd *cobra.Command, args []string) error {
	if tc.all == (len(args) > 0) {
		return &usageError{"specify either a ledger or --all"}
	}
	ledgers, err := tc.selectLedgers(args)
	for i := 0; i < len(ledgers) && err == nil; i++ {
		l := &ledgers[i]
		if err = tc.known.forget(cmd.Context(), filepath.Base(l.File)); err == nil {
			err = tc.out.printResult(l, "forgot %s", humanize.Key(cmp.Or(l.Origin, l.File)))
		}
	}
	return err
}

// lossJSON is the result of scribe trust accept-loss.
type lossJSON struct {
	Lost       bool    `json:"lost"`
	FirstSeq   *uint64 `json:"first_seq,omitempty"`
	LastSeq    *uint64 `json:"last_seq,omitempty"`
	Checkpoint string  `json:"former_checkpoint,omitempty"`
}

func newAcceptLossCommand(run *runner, out *printer) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "accept-loss",
		Short: "Continue after a restore or failover has lost verified entries",
		Long: `Accept-loss replaces the remembered checkpoint with the ledger's current one, if
the ledger declares that a restore or a failover has lost entries that it covers.
It prints their seqs. It keeps the keys, and accepts no fork. After a restore,
pass the ledger's new key with --verifier-key.

With --state, it updates FILE, which can belong to any client or to an audit. The
next audit then starts at the first entry. Running clients and audits that use
FILE continue without a restart, once their key file has the new key. --json also
prints the former checkpoint, which is the evidence of the loss.

It never returns to a cluster that was replaced. After scribe recover --unfence,
follow docs/operations/disaster.md#get-the-clients-back instead.`,
		Example: "  scribe checkpoint --verifier-key > new.pub\n  scribe trust accept-loss --verifier-key new.pub --state ledger.trust",
		Args:    cobra.NoArgs,
	}
	t := newLedgerTrust(cmd, run)
	return run.withClient(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		if err := t.establish(ctx, c); err != nil {
			return err
		}
		former := c.PinNote()
		loss, err := c.AcceptLoss(ctx)
		if err != nil {
			return err
		}
		if _, err := t.remember(ctx, c); err != nil {
			return err
		}
		if loss == nil {
			return out.printResult(lossJSON{}, "no verified entry was lost")
		}
		return out.printResult(lossJSON{true, &loss.FirstSeq, &loss.LastSeq, former},
			"accepted the loss of entries %d to %d", loss.FirstSeq, loss.LastSeq)
	})
}
