package node

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/wal"
)

// found makes a new directory what Options say. What it is restored from comes first, then the log is made, then IDENTITY,
// which is what says that a directory is in use. A first start that was cut short between the two left a log that was never
// used; its owner is the one to go on with.
func (n *Node) found() (*identity.Record, error) {
	id, err := n.newIdentity()
	if err == nil && n.opts.Join == nil && n.opts.Restore == nil {
		n.chooseOrigin(id, n.opts.Ledger.Origin)
	}
	if err == nil && n.opts.Restore != nil {
		err = n.beginRestored(id)
	}
	if err != nil {
		return nil, err
	}
	owner, err := id.LogOwner()
	if err != nil {
		return nil, err
	}
	if err := n.openLogAs(owner, true); err != nil {
		return nil, err
	}
	switch had := n.log.Owner(); {
	case had.Node != owner.Node:
		return nil, &RefusedError{Dir: n.opts.Dir, Reason: fmt.Sprintf("it was made for node %d, and this is node %d; use "+
			"another directory, or node id %d", had.Node, owner.Node, had.Node)}
	case had.Cluster != owner.Cluster && !n.opts.foundsAlone():
		return nil, &RefusedError{Dir: n.opts.Dir, Reason: fmt.Sprintf("a start that was cut short has begun it for cluster "+
			"%s, and this node belongs to cluster %s; use an empty directory", had.Cluster, owner.Cluster)}
	default:
		id.ClusterID = had.Cluster.String()
	}
	if err := n.foundLog(); err != nil {
		return nil, err
	}
	if err := id.Write(n.opts.FS, n.opts.Dir); err != nil {
		return nil, fmt.Errorf("write identity: %w", err)
	}
	return id, nil
}

// foundsAlone says whether a new directory becomes the only founder of a cluster, whose id is drawn at random.
func (o *Options) foundsAlone() bool { return o.Join == nil && len(o.Initial) <= 1 }

// newIdentity is that of a new directory: a joining node's, one of several founders', or the only founder's.
func (n *Node) newIdentity() (*identity.Record, error) {
	opts := &n.opts
	id := &identity.Record{Format: identity.FormatOf(0), NodeID: opts.NodeID, Instance: identity.DrawInstance(n.draw), Founding: []identity.Member{}}
	switch {
	case opts.Join != nil:
		cluster, err := raft.ParseClusterID(opts.Join.ClusterID)
		if err != nil {
			return nil, err
		}
		id.ClusterID = cluster.String()
		if opts.Join.Instance != 0 {
			id.Instance = identity.Instance(opts.Join.Instance)
		}
		if opts.Join.LedgerID != id.ClusterID {
			id.FirstCluster = opts.Join.LedgerID
		}
		for _, m := range opts.Join.Members {
			if m.NodeID != opts.NodeID {
				id.Contacts = append(id.Contacts, identity.Member{NodeID: m.NodeID, RaftAddr: m.RaftAddr})
			}
		}
	case len(opts.Initial) > 1:
		return id, n.takeAgreement(id)
	default:
		cluster := identity.DrawCluster(n.draw)
		if opts.FoundAs != "" {
			var err error
			if cluster, err = raft.ParseClusterID(opts.FoundAs); err != nil {
				return nil, err
			}
		}
		id.ClusterID = cluster.String()
		id.Founding = append(id.Founding, identity.Member{NodeID: opts.NodeID, RaftAddr: opts.RaftAddr, HTTPAddr: opts.HTTPAddr})
	}
	return id, nil
}

// takeAgreement makes a new directory that of a founder: what the founders have agreed on is in it already.
func (n *Node) takeAgreement(id *identity.Record) error {
	opts := &n.opts
	refuse := func(format string, args ...any) error {
		return &RefusedError{Dir: opts.Dir, Reason: fmt.Sprintf(format, args...)}
	}
	plan := opts.Plan()
	own := slices.IndexFunc(plan.Founders, func(f Founder) bool { return f.NodeID == opts.NodeID })
	if own < 0 {
		return refuse("node %d is not among the founders %s", opts.NodeID, bootstrap.List(plan.Founders))
	}
	record, err := bootstrap.ReadRecord(opts.FS, opts.Dir)
	switch {
	case err != nil:
		return err
	case record == nil || record.Agreed == nil:
		return refuse("the founders %s have not agreed on a cluster yet", bootstrap.List(plan.Founders))
	case !record.Founds(plan):
		return refuse("%s", bootstrap.OtherPlan)
	}
	id.ClusterID, id.Instance, id.Agreed = record.Cluster, identity.Instance(record.Instance), record.Agreed
	for _, f := range plan.Founders {
		// The same on every founder: what only one of them knows, the leader adds when it introduces itself.
		id.Founding = append(id.Founding, identity.Member{NodeID: f.NodeID, RaftAddr: f.RaftAddr})
	}
	return nil
}

// Plan is what the founders of a new directory's cluster have to agree on.
func (o *Options) Plan() bootstrap.Plan {
	founders, restored := o.Initial, merkle.Hash{}
	if len(founders) == 0 {
		founders = []Founder{{NodeID: o.NodeID, RaftAddr: o.RaftAddr}}
	}
	if o.Restore != nil {
		restored = o.Restore.SHA256
	}
	return bootstrap.NewPlan(founders, restored)
}

// foundLog makes sure that a new log has its first file, which the log opens without when the disk is full. An identity
// beside no log would be refused at every later start, as one that has lost its log.
func (n *Node) foundLog() error {
	has, err := n.hasLog()
	if has || err != nil {
		return err
	}
	if err := n.log.Prepare(); err != nil {
		return fmt.Errorf("make the first log file: %w", err)
	}
	return errors.New("the first log file could not be made, and now there is space for it; start again")
}

// openLog opens the log that belongs to an identity.
func (n *Node) openLog(id *identity.Record) error {
	has, err := n.hasLog()
	if err != nil {
		return err
	}
	if !has {
		return &RefusedError{Dir: n.opts.Dir, Reason: "its log, the folder " + identity.LogDir + ", is missing, and with it what " +
			"was not in segments yet; restore it, or rebuild the whole directory from a backup or the other members"}
	}
	owner, err := id.LogOwner()
	if err != nil {
		return err
	}
	err = n.openLogAs(owner, false)
	var foreign *wal.OwnerError
	if errors.As(err, &foreign) {
		return &RefusedError{Dir: n.opts.Dir, Reason: fmt.Sprintf("its log, the folder %s, is that of %s, and %s says %s; "+
			"restore the one that belongs here", identity.LogDir, foreign.Has, identity.FileName, foreign.Want)}
	}
	return err
}

func (n *Node) openLogAs(owner wal.Owner, adopt bool) (err error) {
	o := n.opts.WAL
	o.FS, o.Dir, o.Owner, o.Adopt = n.opts.FS, path.Join(n.opts.Dir, identity.LogDir), owner, adopt
	o.Logger, o.Registerer = n.opts.Logger, n.opts.Registerer
	n.log, err = wal.Open(o)
	return err
}

// hasLog says whether the log's directory holds any log file.
func (n *Node) hasLog() (bool, error) {
	names, err := n.opts.FS.List(path.Join(n.opts.Dir, identity.LogDir))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	for _, name := range names {
		if strings.HasSuffix(name, ".log") && !strings.HasPrefix(name, "spare") {
			return true, err
		}
	}
	return false, err
}
