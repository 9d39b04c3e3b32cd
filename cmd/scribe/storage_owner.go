package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// storeCmd implements scribe store.
type storeCmd struct {
	prompt *prompter
	out    *printer

	discardFormer, yes bool
}

func newStoreCommand(run *runner, prompt *prompter, out *printer) *cobra.Command {
	sc := &storeCmd{prompt: prompt, out: out}
	cmd := &cobra.Command{
		Use:   "store",
		Short: "Show or change who owns the archive and the key store",
		Long: `Store shows whether the queried node's cluster owns its archive and its key
store. Only the owner writes to a store. A restored or copied cluster only reads
it while the owner runs.`,
		Example: `  scribe store
  scribe store --json`,
		Args: cobra.NoArgs,
	}
	take := &cobra.Command{
		Use:   "take",
		Short: "Make this cluster the owner of its archive and key store",
		Long: `Take hands the stores that the queried node is configured with over to its
cluster. The former owner can then only read them, and its data stays intact.
It keeps serving, unless this cluster is a restore that has declared its original
lost: taking the archive then fences the owner. The command says which applies.

Its segments and subject keys are kept for seven days. --discard-former ends that
wait, and drops the archive's entries that this ledger lacks, after it has said
how many there are. No routine procedure needs that flag. Use it only once the
former owner is permanently stopped; docs/operations/ownership.md says when.

Taking the key store withdraws the former owner's pending erasures, and pauses
expiry. The command needs the admin role.`,
		Example: `  scribe store take --yes`,
		Args:    cobra.NoArgs,
	}
	take.Flags().BoolVar(&sc.discardFormer, "discard-former", false, "give up the data that only the former owner needs")
	take.Flags().BoolVarP(&sc.yes, "yes", "y", false, "do not ask for confirmation")
	cmd.AddCommand(run.withClientOptions(take, longRunningOptions(), sc.take))
	return run.withClientOptions(cmd, quickOptions(), sc.show)
}

func (sc *storeCmd) show(ctx context.Context, c *client.Client, _ []string) error {
	s, err := c.Status(ctx)
	if err != nil {
		return err
	}
	return sc.print(s.Stores)
}

func (sc *storeCmd) take(ctx context.Context, c *client.Client, _ []string) error {
	action := "takes the archive and the key store from their owner, which can then no longer write to them"
	if sc.discardFormer {
		action += ", and permanently gives up the data that only that owner needs"
	}
	found, err := c.InspectStores(ctx)
	if err != nil {
		return fmt.Errorf("find the entries and erasures that would be dropped: %w", err)
	}
	sc.printLosses(found)
	sc.printFence(ctx, c, found.Stores)
	if err := sc.prompt.confirmChange(sc.yes, action); err != nil {
		return err
	}
	stores, err := c.TakeStores(ctx, sc.discardFormer)
	if err != nil {
		return err
	}
	return sc.print(stores)
}

// printFence prints whether the takeover stops the current owner from serving.
func (sc *storeCmd) printFence(ctx context.Context, c *client.Client, stores []client.StoreOwner) {
	s, err := c.Status(ctx)
	if err != nil {
		fmt.Fprintf(sc.out.stderr, "scribe: warning: cannot tell whether this stops the current owner from serving: %s\n", oneLine(err.Error()))
		return
	}
	if text := describeTakeoverFence(s, stores); text != "" {
		fmt.Fprintf(sc.out.stderr, "scribe: %s\n", text)
	}
}

// printLosses says what the takeover will drop.
func (sc *storeCmd) printLosses(found client.StoreInspection) {
	for _, s := range found.Stores {
		if sc.discardFormer && s.SurplusEntries > 0 {
			fmt.Fprintf(sc.out.stderr, "scribe: this drops %s from %s, which this ledger lacks (from seq %d on); to keep them, run scribe doctor instead\n",
				humanize.Count(int(s.SurplusEntries), "acknowledged entry", "acknowledged entries"), oneLine(s.Store), s.SurplusFrom)
		}
	}
	if n := len(found.ForeignErasures); n > 0 {
		fmt.Fprintf(sc.out.stderr, "scribe: this withdraws %s that the key store's owner has ordered and this ledger lacks, so the values stay "+
			"readable here; unless that was a rehearsal, repeat them afterwards:\n", humanize.Count(n, "erasure", "erasures"))
	}
	for _, id := range found.ForeignErasures {
		fmt.Fprintf(sc.out.stderr, "  scribe erase --id %s\n", humanize.Key(id))
	}
}

func (sc *storeCmd) print(stores []client.StoreOwner) error {
	if sc.out.json {
		return json.NewEncoder(sc.out.stdout).Encode(map[string]any{"stores": append([]client.StoreOwner{}, stores...)})
	}
	p := &humanize.Printer{W: sc.out.stdout}
	if len(stores) == 0 {
		p.Printf("this node writes to no store outside its data directory\n")
	}
	for _, s := range stores {
		p.Printf("%-9s %s\n", humanize.Key(s.Kind), oneLine(s.Store))
		switch {
		case !s.Owned:
			p.Printf("  owner   %s\n  problem %s\n", humanize.Key(cmp.Or(s.Cluster, "unknown")), oneLine(s.Problem))
		case !s.KeptUntil.IsZero():
			p.Printf("  owner   this cluster, which keeps the former owner's data until %s\n", s.KeptUntil.Format(time.RFC3339))
		default:
			p.Printf("  owner   this cluster\n")
		}
	}
	return p.Err
}
