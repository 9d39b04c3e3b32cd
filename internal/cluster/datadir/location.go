package datadir

import (
	"errors"
	"strings"

	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// LocationOptions lets Open tell a copy of a data directory from its original (identity.CheckCopy).
type LocationOptions struct {
	// ClusterName is the configured name of the cluster. It is empty for an embedded ledger, whose
	// location is neither recorded nor checked.
	ClusterName string
	FormerName  string   // see identity.Start
	Host        string   // see identity.Location
	Seeds       []string // the configured seeds and DNS names
	// InstanceAt returns the instance of the member that responds at a raft address, or 0. Open
	// calls it only for a directory that has moved. By default no member responds.
	InstanceAt func(addr string) uint64
}

// locationKeeper owns the LOCATION file. It is used by Open, and then only by the log cleaner.
//
// A new address replaces the old one only once the cluster has committed it. Until then, every
// start looks for a running original at both addresses.
type locationKeeper struct {
	opts     *Options
	recorded identity.Location // the content of the file; zero if there is none
	current  identity.Location // zero for an embedded ledger without a disaster
}

// isEmbedded reports whether the directory is opened without a place of its own.
func (k *locationKeeper) isEmbedded() bool { return k.opts.Location.ClusterName == "" }

// locationOf returns where the directory of id is being started.
func locationOf(opts *Options, id *identity.Record) identity.Location {
	return identity.Location{ClusterID: id.ClusterID, Name: opts.Location.ClusterName, RaftAddr: opts.RaftAddr, Host: opts.Location.Host,
		Seeds: strings.Join(opts.Location.Seeds, " ")}
}

// check returns an *identity.CopyError if the directory of id is a copy. A copy whose original is
// running is marked, so that it cannot take the original's place while the original restarts.
func (k *locationKeeper) check(id *identity.Record) error {
	o := k.opts
	was, err := identity.ReadLocation(o.FS, o.Dir)
	if err != nil {
		return err
	}
	if was != nil {
		k.recorded = *was
	}
	if k.isEmbedded() {
		return nil
	}

	s := identity.Start{Now: locationOf(o, id), FormerName: o.Location.FormerName}

	// Seeds that name none of these peers suggest a copy that was set up for another cluster.
	// Contacts is empty while the other members are the initial ones.
	peers := id.Contacts
	if len(peers) == 0 {
		peers = id.Founding
	}
	for _, m := range peers {
		if m.NodeID != id.NodeID {
			s.Peers = append(s.Peers, m.RaftAddr)
		}
	}
	if was != nil {
		s.Was = *was
	} else {
		s.Was = presumedLocation(id, s.Now)
	}

	// A directory in a new place has been moved or copied. It is a copy if its instance still
	// responds at the recorded address, or at the one to which it was moving. A directory without
	// an instance is not probed, because InstanceAt also returns 0 if no member responds.
	if !s.Was.IsSamePlace(s.Now) && o.Location.InstanceAt != nil && id.Instance != 0 {
		for _, addr := range []string{s.Was.RaftAddr, s.Was.MovingTo} {
			if addr != "" && o.Location.InstanceAt(addr) == uint64(id.Instance) {
				s.OriginalRuns, s.Was.RaftAddr = true, addr
				break
			}
		}
	}

	err = identity.CheckCopy(o.Dir, s)
	if copied, ok := errors.AsType[*identity.CopyError](err); ok && copied.Original != s.Was.Original && copied.Original != "" {
		// A running original was found, and LOCATION does not name it yet. With this mark, later
		// starts fail even while the original is down.
		s.Was.Original = copied.Original
		return errors.Join(err, s.Was.Write(o.FS, o.Dir))
	}
	return err
}

// presumedLocation returns the location of a directory that has no record. Only an initial member
// knows its earlier address, from the member list in IDENTITY.
func presumedLocation(id *identity.Record, now identity.Location) identity.Location {
	was := now
	was.Name, was.ClusterID = "", id.LogCluster()
	if id.FirstCluster != "" && len(id.Founding) == 1 && id.Recovered == nil {
		return was // restored offline, with an address at which it has never run
	}
	for _, m := range id.Founding {
		if m.NodeID == id.NodeID && m.RaftAddr != now.RaftAddr {
			was.RaftAddr, was.Host = m.RaftAddr, ""
		}
	}
	return was
}

// begin records the location of an accepted directory, or that it is moving.
func (k *locationKeeper) begin(id *identity.Record, s start) {
	event, risks := k.findDisaster(id, s)
	if k.isEmbedded() {
		k.noteEmbeddedDisaster(event, risks)
		return
	}

	k.current = locationOf(k.opts, id)
	k.current.Disaster, k.current.Risks = event, risks
	if s.isNew || k.recorded.IsUnstartedIn(id.ClusterID) || k.recorded.RaftAddr == k.current.RaftAddr {
		_ = k.record(k.current) // update tries again.
		return
	}
	moving := k.recorded
	moving.MovingTo, moving.Disaster, moving.Risks = k.current.RaftAddr, event, risks
	_ = k.record(moving) // update supersedes it.
}

// noteEmbeddedDisaster records only the event, and leaves the place at which a node last ran as it is.
func (k *locationKeeper) noteEmbeddedDisaster(event checklist.Event, risks checklist.Risks) {
	if event.Cluster == "" {
		return
	}
	k.current = k.recorded
	k.current.ClusterID, k.current.Disaster, k.current.Risks = event.Cluster, event, risks
	_ = k.record(k.current) // The log gets the event too.
}

// update records the location once the committed membership has this node's address.
func (k *locationKeeper) update(st *raft.Status) error {
	if m, ok := st.Members.Get(k.opts.NodeID); ok && m.RaftAddr == k.current.RaftAddr && !st.MembersPending {
		return k.record(k.current)
	}
	return nil
}

// record writes a location. A failure is not fatal, so that a node starts on a full disk.
func (k *locationKeeper) record(l identity.Location) error {
	if l == k.recorded || l.ClusterID == "" {
		return nil
	}
	if err := l.Write(k.opts.FS, k.opts.Dir); err != nil {
		k.opts.Logger.Debug("failed to record the directory's location; will retry", "error", err)
		return err
	}
	k.recorded = l
	return nil
}

// RejectCopy handles a peer's report that this node's identity is in use at another address, and
// returns the *identity.CopyError with which the node must stop. It marks the directory as a copy,
// unless the directory is at its recorded address. The node must be closed.
func RejectCopy(opts *Options, original string) error {
	refusal := identity.NewCopyError(opts.Dir, original)
	id, err := identity.Read(opts.FS, opts.Dir)
	if err != nil || id == nil {
		return errors.Join(refusal, err)
	}
	was, err := identity.ReadLocation(opts.FS, opts.Dir)
	if err != nil {
		return errors.Join(refusal, err)
	}
	if was != nil && was.RaftAddr == opts.RaftAddr {
		refusal.Reason = "a copy of this directory has taken its place in the cluster, at " + original + ". Keep both " +
			"directories. Stop the copy, let the other members elect a leader, and start this node again"
		return refusal
	}
	marked := locationOf(opts, id)
	marked.RaftAddr, marked.Original = original, original
	return errors.Join(refusal, marked.Write(opts.FS, opts.Dir))
}
