package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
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
	yes      bool
}

func newRecoverCommand(env *environment, prompt *prompter, out *printer, exit *exitPolicy) *cobra.Command {
	rc := &recoverCmd{env: env, prompt: prompt, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "recover DATA_DIR",
		Short: "Make a cluster out of what is left of one, offline",
		Long: `Recover brings a ledger back whose members cannot elect a leader any more, and never will. It works on the data directory
of a member that is stopped.

Without --members, for a majority that is lost for good: the node of this directory becomes the only member. Everything in its
log is kept. Do it on one directory only, that of the member with the highest last term, and of those the one with the highest
last entry. The others join the new cluster with empty directories.

With --members, for addresses that have all changed at once: the members stay, each at the address in the list, and elect a
leader as ever. Do it on the directory of each of them, with the same list.

With --from-copy, for a ledger of one node whose directory was put back from a copy: the node cannot tell by itself, and would
sign checkpoints that contradict those which it signed after the copy was made.

The ledger goes on, with its entries, its root and its archive. The cluster gets another id, so members that are left behind are
refused, and publish nothing any more. Recover shows what it will do and what may be missing, and asks before it does it. When
it is cut short, run it again, or start the node. Run it as the user that the node runs as, or as root.`,
		Example: `  scribe recover /var/lib/scribe
  scribe recover /var/lib/scribe --yes
  scribe recover /var/lib/scribe --members 1=10.1.0.1:9001,2=10.1.0.2:9001,3=10.1.0.3:9001`,
		Args: cobra.ExactArgs(1),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return nil, cobra.ShellCompDirectiveFilterDirs
		},
	}
	cmd.Flags().StringVar(&rc.members, "members", "", "the members stay, at these raft addresses: `ID=HOST:PORT,...`")
	cmd.Flags().BoolVar(&rc.fromCopy, "from-copy", false, "the directory of the only member was put back from a copy")
	cmd.Flags().BoolVar(&rc.yes, "yes", false, "do not ask")
	cmd.RunE = rc.run
	return cmd
}

func (rc *recoverCmd) run(cmd *cobra.Command, args []string) error {
	opts := recovery.Options{FS: rc.env.fs, Dir: filepath.ToSlash(filepath.Clean(args[0])), FromCopy: rc.fromCopy}
	if cmd.Flags().Changed("members") {
		peers, err := config.ParsePeers(rc.members)
		if err != nil {
			return &usageError{"--members " + err.Error()}
		}
		for _, p := range peers {
			opts.Members = append(opts.Members, bootstrap.Founder{NodeID: p.ID, RaftAddr: p.RaftAddr})
		}
	}
	rc.exit.started = true
	return cmp.Or(rc.recoverDirectory(opts, rc.yes), vfs.KeepOwner(opts.Dir))
}

func (rc *recoverCmd) recoverDirectory(opts recovery.Options, yes bool) (err error) {
	r, err := recovery.Prepare(opts)
	if errors.Is(err, vfs.ErrLocked) {
		return fmt.Errorf("%w: a node uses this directory; stop it first", err)
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	out := recoveryOutput{Printer: &humanize.Printer{W: rc.out.stdout}, json: rc.out.json, dir: opts.Dir}
	if err := out.plan(r.Survivor, r.Plan); err != nil || r.Plan.Nothing && !r.Survivor.Identity.Unfinished() {
		return err
	}
	if !yes {
		if err := rc.prompt.confirm("Recover it?"); err != nil {
			return err
		}
	}
	if err := r.Do(); err != nil {
		return fmt.Errorf("%w; run it again", err)
	}
	return out.done(r.Plan)
}

// errNotAsked is that of a command which asks before it acts, where nobody can answer.
// recoveryJSON is a recovery, before it is done and behind it.
type recoveryJSON struct {
	Kind      string         `json:"kind"` // plan, then recovered
	Dir       string         `json:"dir"`
	NodeID    uint64         `json:"node_id"`
	LedgerID  string         `json:"ledger_id"`
	ClusterID string         `json:"cluster_id"`     // as it is
	Becomes   string         `json:"new_cluster_id"` // the same when nothing is to be done
	Nothing   bool           `json:"nothing_to_do"`
	Entries   uint64         `json:"entries"`
	Root      string         `json:"root"`
	Newest    string         `json:"newest,omitempty"` // when the last entry was written
	LastIndex uint64         `json:"last_index"`
	LastTerm  uint64         `json:"last_term"`
	Members   []recoveryNode `json:"members"` // of the new cluster
	Lost      []recoveryNode `json:"lost"`    // members that it does not have
	Notes     []string       `json:"notes"`
}

type recoveryNode struct {
	NodeID   uint64 `json:"node_id"`
	RaftAddr string `json:"raft_addr"`
}

// recoveryOutput prints what a recovery is about to do, and what it has done.
type recoveryOutput struct {
	*humanize.Printer
	json bool
	dir  string
	doc  recoveryJSON
}

func (o *recoveryOutput) plan(s *recovery.Survivor, p *recovery.Plan) error {
	o.doc = recoveryJSON{Kind: "plan", Dir: o.dir, NodeID: s.Identity.NodeID, LedgerID: s.Identity.LedgerID(),
		ClusterID: s.Identity.ClusterID, Becomes: p.ClusterID, Nothing: p.Nothing && !s.Identity.Unfinished(), Entries: s.Entries,
		Root: s.Root.String(), LastIndex: s.Last, LastTerm: s.LastTerm, Members: []recoveryNode{}, Lost: []recoveryNode{},
		Notes: append([]string{}, p.Notes...)}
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
		o.doc.Notes = append(o.doc.Notes, "entries and root are without the end of the log: "+s.Unread)
	}
	if o.json {
		return o.encode()
	}
	o.text(s, p)
	return o.Err
}

func (o *recoveryOutput) text(s *recovery.Survivor, p *recovery.Plan) {
	d := &o.doc
	o.Printf("directory  %s, node %d of cluster %s\n", humanize.Key(d.Dir), d.NodeID, d.ClusterID)
	o.Printf("ledger     %s, %s, root %s\n", humanize.Key(d.LedgerID), humanize.Count(int(d.Entries), "entry", "entries"), d.Root)
	o.Printf("newest     %s\n", humanize.OrDash(d.Newest))
	o.Printf("log        %s, the last one of term %d\n", humanize.Indexes(s.First, s.Last), s.LastTerm)
	switch {
	case d.Nothing:
		o.Printf("\nNothing is to be done: the directory is as you want it.\n")
		return
	case p.Nothing:
		o.Printf("\nA recovery of it was cut short. This finishes it:\n")
	case p.Alone:
		o.Printf("\nNode %d becomes the only member of a new cluster, with all of this:\n", d.NodeID)
	default:
		o.Printf("\nThe members go on as a new cluster, at new addresses:\n")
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

func (o *recoveryOutput) done(p *recovery.Plan) error {
	o.doc.Kind = "recovered"
	switch {
	case o.json:
		return o.encode()
	case p.Alone:
		o.Printf("\nrecovered: start node %d, then have the others join it with empty directories\n", o.doc.NodeID)
	default:
		o.Printf("\nrecovered: do the same on the directories of the other members, then start all with the new list\n")
	}
	return o.Err
}

func (o *recoveryOutput) encode() error {
	encode := json.NewEncoder(o.W)
	encode.SetEscapeHTML(false)
	return encode.Encode(o.doc)
}
