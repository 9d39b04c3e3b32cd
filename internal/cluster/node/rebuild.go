package node

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/cluster/catchup"
	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

const (
	// maxRebuildBytes limits the size of the rebuild marker (identity.RebuildName).
	maxRebuildBytes = 64 << 10
	// minIndexPrefix starts the optional second line of the marker, which holds the lowest useful
	// snapshot index.
	minIndexPrefix = "by a state as of raft index "
)

// rebuilder handles a state that is corrupt or has diverged. A marker file records that the state
// cannot be trusted, and remains until another member's state has replaced it.
//
// A node that has peers rebuilds such a state when it is opened. Its log is intact and holds
// everything that the node has acknowledged. The node opens the log and the network, but neither
// the state nor the core. It fetches another member's state, which must either connect to the local
// log or supersede it. The node installs that state as a follower would, and then starts normally.
// Local segments are reused only after they have been verified completely.
type rebuilder struct {
	opts        *Options
	log         *wal.Log
	ledger      func() *ledger.Ledger
	rebuilding  *atomic.Bool
	descriptors *descriptorMonitor
	identity    *datadir.Dir

	// minIndex is the lowest snapshot index that can replace the untrusted state. Any goroutine may
	// use it.
	minIndex atomic.Uint64
}

// isStateCorrupt reports whether err means that this node's state is corrupt or has diverged. It
// returns false for corruption of the log or the archive.
func (r *rebuilder) isStateCorrupt(err error) bool {
	if isColdError(err) {
		return false // the local data is intact, so a rebuild would not help
	}
	if corrupt, ok := errors.AsType[*vfs.CorruptError](err); ok {
		return !strings.HasPrefix(corrupt.File, path.Join(r.opts.Dir, identity.LogDir)+"/")
	}
	return isDiverged(err)
}

// markIfCorrupt writes the rebuild marker for a failing node, if cause calls for a rebuild and
// there are peers to rebuild from.
func (r *rebuilder) markIfCorrupt(cause error) {
	if r.rebuilding.Load() || !r.isStateCorrupt(cause) {
		return
	}
	switch marked, err := r.writeMarker(cause); {
	case err != nil:
		r.opts.Logger.Error("failed to write the rebuild marker", "error", err)
	case marked:
		r.opts.Logger.Error("the local state must be rebuilt; the next start will fetch it from the other members",
			"reason", cause)
	}
}

// writeMarker durably records that the state must be rebuilt. It returns false if there is no peer
// to rebuild from.
func (r *rebuilder) writeMarker(reason error) (marked bool, err error) {
	if len(r.knownPeers()) == 0 {
		return false, nil
	}
	text := strings.ReplaceAll(strings.ToValidUTF8(reason.Error(), "?"), "\n", " ")
	if len(text) > maxRebuildBytes/2 {
		text = text[:maxRebuildBytes/2]
	}
	if minIndex := r.minIndex.Load(); minIndex > 0 {
		text += "\n" + minIndexPrefix + strconv.FormatUint(minIndex, 10)
	}
	return true, vfs.WriteFileAtomic(r.descriptors.waitingFS(), r.opts.Dir, identity.RebuildName, []byte(text+"\n"))
}

// readMarker returns the reason recorded in the rebuild marker and the lowest useful snapshot
// index. The reason is "" if there is no marker.
func (r *rebuilder) readMarker() (reason string, minIndex uint64, err error) {
	b, err := vfs.ReadFile(r.opts.FS, path.Join(r.opts.Dir, identity.RebuildName), maxRebuildBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return "", 0, nil
	}
	if err != nil {
		return "", 0, err
	}
	reason, rest, _ := strings.Cut(strings.TrimSpace(string(b)), "\n")
	if index, ok := strings.CutPrefix(rest, minIndexPrefix); ok {
		if minIndex, err = strconv.ParseUint(index, 10, 64); err != nil {
			return "", 0, &vfs.CorruptError{File: path.Join(r.opts.Dir, identity.RebuildName),
				Offset: int64(len(reason)), Reason: err.Error()}
		}
	}
	return "noted: " + reason, minIndex, nil
}

// removeMarker durably removes the named file from the data directory, if it exists.
func (r *rebuilder) removeMarker(name string) error {
	err := r.opts.FS.Remove(path.Join(r.opts.Dir, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return r.opts.FS.SyncDir(r.opts.Dir)
}

// checkLogContinuity returns an error if there is a gap between the manifest and the log. A gap
// means that the manifest or all segments are lost.
func (r *rebuilder) checkLogContinuity() error {
	index, _, _ := r.ledger().SealPoint()
	if first := r.log.FirstIndex(); first > index+1 {
		return &vfs.CorruptError{File: path.Join(r.opts.Dir, identity.ManifestName), Reason: fmt.Sprintf(
			"the manifest is missing or ends at raft index %d, but the log starts at %d; restore the manifest "+
				"and the segments from a backup", index, first)}
	}
	return nil
}

// finishInstallation completes the installation of a snapshot whose state is in place. If the log
// does not continue from the snapshot, it resets the log to the snapshot. It then removes the
// markers. The caller must have exclusive use of the log.
func (r *rebuilder) finishInstallation() error {
	marker, marked, err := ledger.ReadInstallation(r.opts.FS, r.opts.Dir)
	if err != nil {
		return err
	}
	index, term, _ := r.ledger().SealPoint()
	// Earlier versions could remove the marker before they had reset the log. The symptom is a log
	// from a different history that is trimmed exactly to the state.
	forgotten := !marked && index+1 == r.log.FirstIndex()
	if (forgotten || (marked && index == marker.Index)) && !r.log.Continues(index, term) {
		hs := r.log.HardState()
		if hs.Term < term {
			// The leader of that term was elected without this node's vote.
			hs.Term, hs.Vote = term, 0
		}
		hs.Commit = max(hs.Commit, index)
		r.opts.Logger.Info("resetting the log to a snapshot", "index", index, "term", term)
		if err := r.log.Reset(index, term, hs); err != nil {
			return err
		}
	}
	if !marked {
		return nil
	}
	if marker.Rebuilt {
		if err := r.removeMarker(identity.RebuildName); err != nil {
			return err
		}
	}
	return r.ledger().ForgetInstallation(marker.Index)
}

// knownPeers returns the other members, sorted by ID, without relying on the ledger's state.
func (r *rebuilder) knownPeers() []raft.Member {
	members := r.lastKnownMembers()
	var out []raft.Member
	for _, m := range members {
		if m.ID != r.opts.NodeID && m.RaftAddr != "" {
			out = append(out, r.identity.Moved(m))
		}
	}
	slices.SortFunc(out, func(a, b raft.Member) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

// lastKnownMembers returns the members from the first source that has them. It tries the
// configurations in the log, then the manifest, and then IDENTITY, which lists the initial members
// or contacts.
func (r *rebuilder) lastKnownMembers() []raft.Member {
	if entries, err := r.log.MembersEntries(); err == nil {
		for _, e := range slices.Backward(entries) {
			if m, err := raft.ParseMembership(e.Data); err == nil && len(m.Members) > 0 {
				return m.Members
			}
		}
	}
	if r.ledger() != nil {
		if encoded := r.ledger().ManifestMembers(); len(encoded) > 0 {
			if m, err := raft.ParseMembership(encoded); err == nil && len(m.Members) > 0 {
				return m.Members
			}
		}
	}
	if m, err := r.identity.Record.Membership(); err == nil && len(m.Members) > 0 &&
		len(r.identity.Record.Contacts) == 0 {
		return m.Members
	}
	out := make([]raft.Member, 0, len(r.identity.Record.Contacts))
	for _, c := range r.identity.Record.Contacts {
		out = append(out, raft.Member{ID: c.NodeID, Role: raft.Voter, RaftAddr: c.RaftAddr})
	}
	return out
}

// NeedsRebuild reports whether a failed node needs to rebuild its state or rejoin the cluster. The
// next Open performs the rebuild or the rejoin.
func (n *Node) NeedsRebuild() bool {
	if errors.Is(n.Err(), ErrRolledBack) {
		return true
	}
	// Stat needs no file descriptor.
	marker, err := n.opts.FS.Stat(path.Join(n.opts.Dir, identity.RebuildName))
	return err == nil && marker.Size > 0 && n.Err() != nil
}

// beginRebuild gives the fetcher its goal. It runs before any goroutine is started.
func (n *Node) beginRebuild() {
	peers := n.rebuilder.knownPeers()
	n.net.SetPeers(peers)
	g := catchup.Goal{Index: n.installer.minUsefulIndex(), Peers: memberIDs(peers)}
	if len(g.Peers) > 0 {
		// Any peer will do, because the fetcher moves on if a peer does not respond.
		g.From = g.Peers[n.rand.Uint64N(uint64(len(g.Peers)))]
	}
	n.copier.SetGoal(g)
	self := raft.Member{ID: n.opts.NodeID, Role: raft.Voter, RaftAddr: n.opts.RaftAddr, HTTPAddr: n.opts.HTTPAddr}
	if (raft.Membership{Members: peers}).HasRegions() {
		self.Region = n.opts.Region
	}
	// Only for the status and the fetcher; no decision depends on it.
	members, _ := raft.NewMembership(append(peers, self)...)
	n.status.Store(&raft.Status{ID: n.opts.NodeID, Members: members, Term: n.log.HardState().Term})
}

// finishRebuild installs the fetched state, if it is complete, and then continues like a normal
// Open.
func (n *Node) finishRebuild() (done bool, err error) {
	snap, ok := n.copier.Staged()
	if !ok {
		return false, nil
	}
	if err = n.installer.install(snap); err == nil {
		err = n.descriptors.retry(n.rebuilder.finishInstallation)
	}
	if err == nil {
		err = n.rebuilder.checkLogContinuity()
	}
	if err == nil {
		err = n.openCore()
	}
	if err != nil {
		err = fmt.Errorf("rebuild the state from the other members: %w", err)
		n.fail(err)
		return true, err
	}
	n.opts.Logger.Info("rebuilt the local state", "applied_index", snap.Index)
	n.rebuilding.Store(false)
	if !n.opts.Manual {
		n.startStatefulTasks()
	}
	return true, nil
}
