package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/failback"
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
	conn   *connector
	prompt *prompter
	out    *printer
	exit   *exitPolicy

	members  string
	fromCopy bool
	unfence  bool
	force    bool
	yes      bool
}

func newRecoverCommand(env *environment, conn *connector, prompt *prompter, out *printer, exit *exitPolicy) *cobra.Command {
	rc := &recoverCmd{env: env, conn: conn, prompt: prompt, out: out, exit: exit}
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

Recover is not the repair for one failed member. It first asks the members that
it would leave out, and refuses while they have a leader. That needs no access
key. --force skips the question.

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

With --unfence, it lifts the fence of a recovery or a declare-lost that was a
mistake, as in a rehearsal. Run it on one fenced member; the others follow. It
prints the steps that bring the clients back.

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
	cmd.Flags().BoolVar(&rc.unfence, "unfence", false, "let a member continue in its cluster after a mistaken recovery or restore has fenced it")
	cmd.Flags().BoolVar(&rc.force, "force", false, "recover even if the members that are left out have a leader")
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
		err = rc.recoverDirectory(cmd.Context(), opts)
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
		event := fmt.Sprintf("Node %d was recovered", f.Head)
		if f.IsRestore() {
			event = "The ledger was restored"
		}
		fmt.Fprintf(rc.env.stderr, "%s as cluster %s at %s.\nIf clients use that cluster, lifting the fence "+
			"splits the ledger in two.\n", event, f.Cluster, f.Time.Format(time.RFC3339))
		return rc.prompt.askConfirmation("Lift the fence?")
	})
	if err != nil {
		return err
	}
	result := struct {
		Kind        string   `json:"kind"`
		Dir         string   `json:"dir"`
		VoidCluster string   `json:"void_cluster_id,omitempty"`
		Nothing     bool     `json:"nothing_to_do"`
		Steps       []string `json:"steps,omitempty"`
	}{Kind: "unfenced", Dir: dir, Nothing: fence == nil}
	if fence == nil {
		return rc.out.printResult(result, "Nothing to do: the node is not fenced.")
	}
	result.VoidCluster = fence.Cluster
	result.Steps = stepsAfterUnfence(fence.Cluster)
	return rc.out.printResult(result, "unfenced: start the node; the other members continue once they reach it\n\n"+
		"Clients that have seen the other cluster reject this one, and accept-loss does not help. To get them back:\n  - %s\n"+
		"See docs/operations/disaster.md#get-the-clients-back", strings.Join(result.Steps, "\n  - "))
}

// stepsAfterUnfence returns the operator's tasks once the given cluster is void. Clients never
// return by themselves, because after a real disaster they would pay on the old members.
func stepsAfterUnfence(cluster string) []string {
	return []string{
		"stop cluster " + cluster + " permanently, and keep its data directories",
		"if that cluster has taken the stores, run scribe store take",
		"bring back its writes with scribe reconcile --from DIR",
		"stop each such client or auditor, move its state file away, and restart it with this cluster's verifier key (the old ledger.pub)",
		"where scribe trust lists the other cluster's origin, run scribe trust forget ORIGIN",
	}
}

func (rc *recoverCmd) recoverDirectory(ctx context.Context, opts recovery.Options) (err error) {
	r, err := recovery.Prepare(opts)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	out := recoveryOutput{Printer: &humanize.Printer{W: rc.out.stdout}, json: rc.out.json, dir: opts.Dir}
	if err := out.printPlan(r.Survivor, r.Plan); err != nil || (r.Plan.Nothing && !r.Survivor.Identity.Unfinished()) {
		return err
	}
	if err := rc.checkLeftOut(ctx, r); err != nil {
		return err
	}
	if !rc.yes {
		if err := rc.prompt.askConfirmation("Proceed with the recovery?"); err != nil {
			return err
		}
		// The members may have come back while the prompt waited.
		if err := rc.checkLeftOut(ctx, r); err != nil {
			return err
		}
	}
	if err := r.Do(); err != nil {
		return fmt.Errorf("%w; run the command again", err)
	}
	return out.printDone(r.Plan)
}

// checkLeftOut returns an error if the members that r leaves out may still serve the ledger.
func (rc *recoverCmd) checkLeftOut(ctx context.Context, r *recovery.Recovery) error {
	if rc.force || rc.fromCopy || len(r.Plan.Lost) == 0 {
		return nil
	}
	id := &r.Survivor.Identity
	certificate, certificateErr := rc.loadCertificate()
	search := failback.LeaderSearch{ClusterID: id.ClusterID, Members: r.Survivor.Members, LeftOut: r.Plan.Lost, Certificate: certificate}
	objection, err := search.Run(ctx)
	if err != nil || objection == nil {
		return err
	}
	member := fmt.Sprintf("node %d at %s", objection.Member.ID, humanize.Address(cmp.Or(objection.Member.HTTPAddr, objection.Member.RaftAddr)))
	remedy := fmt.Sprintf("to repair node %d alone, start it, or replace it: run scribe leave %[1]d, and start it with an empty directory "+
		"and --join (docs/runbook.md#a-damaged-disk); add --from-copy in a rehearsal, or --force to abandon the other members", id.NodeID)
	if objection.Leader != 0 {
		return fmt.Errorf("the cluster still has a leader (node %d, according to %s), so nothing was changed; %s", objection.Leader, member, remedy)
	}
	cause := "if it requires a client certificate, pass --cert-file and --cert-key-file"
	if certificateErr != nil {
		cause = certificateErr.Error()
	}
	return fmt.Errorf("%s is running and may have a leader, but its /health cannot be read (%s), so nothing was changed; %s", member, cause, remedy)
}

// loadCertificate returns the user's client certificate, which is empty if there is none. Most
// clusters require none, so an error must not prevent a recovery.
func (rc *recoverCmd) loadCertificate() (tls.Certificate, error) {
	target, err := rc.conn.resolveTarget()
	if err != nil {
		return tls.Certificate{}, err
	}
	opts, err := target.clientOptions(client.Options{})
	if err != nil || opts.TLS == nil || len(opts.TLS.Certificates) == 0 {
		return tls.Certificate{}, err
	}
	return opts.TLS.Certificates[0], nil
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
