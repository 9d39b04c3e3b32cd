package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/vfs"
)

// recoverCmd implements scribe recover.
type recoverCmd struct {
	env    *environment
	prompt *prompter
	out    *printer
	exit   *exitPolicy

	members  string
	fromCopy bool
	unfence  bool
	yes      bool
}

func newRecoverCommand(env *environment, prompt *prompter, out *printer, exit *exitPolicy) *cobra.Command {
	rc := &recoverCmd{env: env, prompt: prompt, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "recover DATA_DIR",
		Short: "Rebuild a cluster from a surviving data directory, offline",
		Long: `Recover restores a ledger whose members can never elect a leader again. It works
on the data directory of a stopped member.

Without options, it recovers from the loss of a majority. The node becomes the
only member and keeps everything in its log. Run it on one directory only: that
of the member with the highest last term and, among those, the highest last
index. The other nodes then join the new cluster with empty directories. Old
members that come back are fenced once they reach the new cluster or the
archive, and scribe reconcile shows the writes that only they have.

With --members, it recovers from all addresses changing at the same time. The
members stay the same, at the listed addresses, and elect a leader as usual. Run
it on every member's directory with the same list.

Checkpoints get a new origin and signing key. The former key endorses them, so
verifying clients continue, or report the entries that they saw and that are
lost.

Add --from-copy if the directory is a copy: in a rehearsal, or for a single node
whose directory was restored from a copy, which would otherwise sign checkpoints
that contradict those it signed after the copy was made. Nothing is endorsed or
fenced then, and clients need the new key. Do not add it to a real recovery
merely because the old members may come back.

With --unfence, it lifts the fence of a recovery that was a mistake, such as a
rehearsal without --from-copy. Run it on one fenced member; the others follow.

The ledger keeps its entries, root and archive, and the cluster gets a new ID.
Recover shows its plan and what may be missing, and asks for confirmation. If it
is interrupted, run it again or start the node. Run it as the node's user or as
root.`,
		Example: `  scribe recover /var/lib/scribe
  scribe recover /var/lib/scribe --yes
  scribe recover /var/lib/scribe --members 1=10.1.0.1:9001,2=10.1.0.2:9001,3=10.1.0.3:9001`,
		Args: cobra.ExactArgs(1),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return nil, cobra.ShellCompDirectiveFilterDirs
		},
	}
	cmd.Flags().StringVar(&rc.members, "members", "", "keep the members, at these Raft addresses: `ID=HOST:PORT,...`")
	cmd.Flags().BoolVar(&rc.fromCopy, "from-copy", false, "the directory is a copy; do not endorse the new origin, and fence no member")
	cmd.Flags().BoolVar(&rc.unfence, "unfence", false, "let a member continue in its cluster after a mistaken recovery has fenced it")
	cmd.Flags().BoolVar(&rc.yes, "yes", false, "do not ask for confirmation")
	cmd.RunE = rc.run
	return cmd
}

func (rc *recoverCmd) run(cmd *cobra.Command, args []string) error {
	opts := recovery.Options{FS: rc.env.fs, Dir: filepath.ToSlash(filepath.Clean(args[0])), FromCopy: rc.fromCopy}
	if rc.unfence && (rc.fromCopy || cmd.Flags().Changed("members")) {
		return &usageError{"--unfence cannot be combined with --members or --from-copy"}
	}
	if cmd.Flags().Changed("members") {
		peers, err := config.ParsePeers(rc.members)
		if err != nil {
			return &usageError{"--members " + err.Error()}
		}
		for _, p := range peers {
			opts.Members = append(opts.Members, bootstrap.InitialMember{NodeID: p.ID, RaftAddr: p.RaftAddr})
		}
	}
	rc.exit.started = true
	var err error
	if rc.unfence {
		err = rc.unfenceDirectory(opts.Dir)
	} else {
		err = rc.recoverDirectory(opts, rc.yes)
	}
	if errors.Is(err, vfs.ErrLocked) {
		err = fmt.Errorf("%w: a node is using this directory; stop it first", err)
	}
	return cmp.Or(err, vfs.KeepOwner(opts.Dir))
}

func (rc *recoverCmd) unfenceDirectory(dir string) error {
	fence, err := recovery.Unfence(rc.env.fs, dir, func(f *identity.Failover) error {
		if rc.yes {
			return nil
		}
		fmt.Fprintf(rc.env.stderr, "Node %d was recovered as cluster %s at %s.\nIf clients use that cluster, lifting the fence "+
			"splits the ledger in two.\n", f.Head, f.Cluster, f.Time.Format(time.RFC3339))
		return rc.prompt.askConfirmation("Lift the fence?")
	})
	if err != nil {
		return err
	}
	result := struct {
		Kind        string `json:"kind"`
		Dir         string `json:"dir"`
		VoidCluster string `json:"void_cluster_id,omitempty"`
		Nothing     bool   `json:"nothing_to_do"`
	}{Kind: "unfenced", Dir: dir, Nothing: fence == nil}
	if fence == nil {
		return rc.out.printResult(result, "Nothing to do: the node is not fenced.")
	}
	result.VoidCluster = fence.Cluster
	return rc.out.printResult(result, "unfenced: start the node; the other members continue once they reach it")
}

func (rc *recoverCmd) recoverDirectory(opts recovery.Options, yes bool) (err error) {
	r, err := recovery.Prepare(opts)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	out := recoveryOutput{Printer: &humanize.Printer{W: rc.out.stdout}, json: rc.out.json, dir: opts.Dir}
	if err := out.printPlan(r.Survivor, r.Plan); err != nil || (r.Plan.Nothing && !r.Survivor.Identity.Unfinished()) {
		return err
	}
	if !yes {
		if err := rc.prompt.askConfirmation("Proceed with the recovery?"); err != nil {
			return err
		}
	}
	if err := r.Do(); err != nil {
		return fmt.Errorf("%w; run the command again", err)
	}
	return out.printDone(r.Plan)
}

// recoveryJSON describes a recovery, both before and after it is performed.
type recoveryJSON struct {
	Kind      string         `json:"kind"` // "plan", then "recovered"
	Dir       string         `json:"dir"`
	NodeID    uint64         `json:"node_id"`
	LedgerID  string         `json:"ledger_id"`
	ClusterID string         `json:"cluster_id"`     // before the recovery
	Becomes   string         `json:"new_cluster_id"` // same as ClusterID if there is nothing to do
	Nothing   bool           `json:"nothing_to_do"`
	Entries   uint64         `json:"entries"`
	Root      string         `json:"root"`
	Newest    string         `json:"newest,omitempty"` // time of the last entry
	LastIndex uint64         `json:"last_index"`
	LastTerm  uint64         `json:"last_term"`
	Members   []recoveryNode `json:"members"` // members of the new cluster
	Lost      []recoveryNode `json:"lost"`    // members that are not in the new cluster
	Fences    bool           `json:"fences"`  // Lost stop serving once they learn of the recovery
	Notes     []string       `json:"notes"`
}

type recoveryNode struct {
	NodeID   uint64 `json:"node_id"`
	RaftAddr string `json:"raft_addr"`
}

// recoveryOutput prints the plan and the result of a recovery.
type recoveryOutput struct {
	*humanize.Printer
	json bool
	dir  string
	doc  recoveryJSON
}

func (o *recoveryOutput) printPlan(s *recovery.Survivor, p *recovery.Plan) error {
	o.doc = recoveryJSON{Kind: "plan", Dir: o.dir, NodeID: s.Identity.NodeID, LedgerID: s.Identity.LedgerID(),
		ClusterID: s.Identity.ClusterID, Becomes: p.ClusterID, Nothing: p.Nothing && !s.Identity.Unfinished(), Entries: s.Entries,
		Root: s.Root.String(), LastIndex: s.Last, LastTerm: s.LastTerm, Members: []recoveryNode{}, Lost: []recoveryNode{},
		Fences: p.Fences(), Notes: append([]string{}, p.Notes...)}
	if !s.Newest.IsZero() {
		o.doc.Newest = s.Newest.Format(humanize.TimeLayout)
	}
	for _, m := range p.Members {
		o.doc.Members = append(o.doc.Members, recoveryNode{m.NodeID, m.RaftAddr})
	}
	for _, m := range p.Lost {
		o.doc.Lost = append(o.doc.Lost, recoveryNode{m.ID, m.RaftAddr})
	}
	if s.Unread != "" {
		o.doc.Notes = append(o.doc.Notes, "entries and root exclude the end of the log: "+s.Unread)
	}
	if o.json {
		return o.printJSON()
	}
	o.printPlanText(s, p)
	return o.Err
}

func (o *recoveryOutput) printPlanText(s *recovery.Survivor, p *recovery.Plan) {
	d := &o.doc
	o.Printf("directory  %s, node %d of cluster %s\n", humanize.Key(d.Dir), d.NodeID, d.ClusterID)
	o.Printf("ledger     %s, %s, root %s\n", humanize.Key(d.LedgerID), humanize.Count(int(d.Entries), "entry", "entries"), d.Root)
	o.Printf("newest     %s\n", humanize.OrDash(d.Newest))
	o.Printf("log        %s, the last one of term %d\n", humanize.Indexes(s.First, s.Last), s.LastTerm)
	switch {
	case d.Nothing:
		o.Printf("\nNothing to do: the directory is already in the requested state.\n")
		return
	case p.Nothing:
		o.Printf("\nA recovery of this directory was interrupted. This command finishes it:\n")
	case p.Alone:
		o.Printf("\nNode %d becomes the only member of a new cluster and keeps all of this data:\n", d.NodeID)
	default:
		o.Printf("\nThe members continue as a new cluster, at new addresses:\n")
	}
	o.Printf("cluster    %s\n", d.Becomes)
	for _, m := range d.Members {
		o.Printf("member     node %d, raft %s\n", m.NodeID, humanize.Address(m.RaftAddr))
	}
	for _, m := range d.Lost {
		o.Printf("left out   node %d, raft %s\n", m.NodeID, humanize.Address(m.RaftAddr))
	}
	for _, note := range d.Notes {
		o.Printf("note       %s\n", humanize.Line(note))
	}
}

func (o *recoveryOutput) printDone(p *recovery.Plan) error {
	o.doc.Kind = "recovered"
	switch {
	case o.json:
		return o.printJSON()
	case p.Alone:
		o.Printf("\nrecovered: start node %d, then have the others join it with empty directories\n", o.doc.NodeID)
	default:
		o.Printf("\nrecovered: do the same on the directories of the other members, then start all with the new list\n")
	}
	return o.Err
}

func (o *recoveryOutput) printJSON() error {
	encode := json.NewEncoder(o.W)
	encode.SetEscapeHTML(false)
	return encode.Encode(o.doc)
}
