package node

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier"
)

// A diskReport describes a member's disk. Encoding:
//
//	kind u8 = 9 · term u64 · low u8 · free bytes u64 · reserve bytes u64
//	· bytes for compactions u64 · needs uploads u8 · has a stuck compaction u8 · diskSpeed
type diskReport struct {
	term          uint64
	low           bool
	free, reserve uint64

	compactionBytes    uint64 // see ledger.DiskUsage
	needsUploads       bool   // see tier.Daemon.NeedsUploads
	hasStuckCompaction bool
	speed              diskSpeed

	lowSince uint64 // the leader's tick at the first of the consecutive reports with low; not encoded
}

// A memberDisk is what all members know about the disk of each.
type memberDisk struct {
	isLow bool
	diskSpeed
}

func (r diskReport) encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte{byte(requestDiskReport)}, r.term)
	b = binary.BigEndian.AppendUint64(wire.AppendBool(b, r.low), r.free)
	b = binary.BigEndian.AppendUint64(b, r.reserve)
	b = binary.BigEndian.AppendUint64(b, r.compactionBytes)
	b = wire.AppendBool(b, r.needsUploads)
	b = wire.AppendBool(b, r.hasStuckCompaction)
	return r.speed.append(b)
}

func parseDiskReport(b []byte) (diskReport, error) {
	r := newRequestReader(b)
	kind := requestKind(r.U8())
	out := diskReport{term: r.BE64(), low: r.Bool(), free: r.BE64(), reserve: r.BE64()}
	out.compactionBytes = r.BE64()
	out.needsUploads = r.Bool()
	out.hasStuckCompaction = r.Bool()
	out.speed = readDiskSpeed(&r)
	r.FailIf(kind != requestDiskReport)
	return out, r.end(requestDiskReport)
}

// memberDisks tracks which members are low on disk space. Each member reports to the leader about
// once per election timeout, and whenever its state changes.
//
// The leader accepts writes while a quorum of voters is up and has space. A member with a low disk
// falls behind once its log is full, which /cluster/members shows, and catches up when it has space
// again. Without such a quorum, the leader rejects writes and names the affected members. If it
// accepted writes, they would use up those members' reserves and then hang. Unlike etcd's NOSPACE
// alarm, which rejects all writes as soon as one member is low, this treats a full disk like one
// failed member.
type memberDisks struct {
	opts      *Options
	status    *atomic.Pointer[raft.Status]
	space     *diskSpace
	syncs     *syncTimer
	net       *peerNetwork
	raft      *raftState
	disk      *diskMonitor
	ledger    *ledger.Ledger
	tier      *tier.Daemon
	lifecycle *lifecycle

	// Owned by the raft loop.
	lastSent        diskReport
	lastSentTo      raft.SoftState
	reports         map[uint64]diskReport // from the other members, in the current term
	resetAt         uint64                // the tick at which the reports were forgotten
	compactionLimit uint64                // set by limitCompactions
	isLimitKnown    bool                  // the voters have had time to report

	// Published by the raft loop for any goroutine.
	fault            atomic.Pointer[string]                // why this leader rejects writes; nil if it does not
	others           atomic.Pointer[map[uint64]memberDisk] // the map is immutable
	stalledPeers     atomic.Pointer[[]uint64]              // see listStalled; the slice is immutable
	areUploadsUrgent atomic.Bool                           // see tier.Host
}

// reset forgets the reports of an earlier term.
func (d *memberDisks) reset() {
	d.reports = nil
	d.fault.Store(nil)
	d.others.Store(nil)
	d.stalledPeers.Store(nil)
	d.areUploadsUrgent.Store(false)
	d.resetAt = d.raft.ticks
	d.isLimitKnown = false
	d.compactionLimit = d.space.compactionBytes()
	d.ledger.SetCompactionLimit(d.compactionLimit, false)
}

// sendReport reports the state of this node's disk to the leader, if a report is due.
func (d *memberDisks) sendReport() {
	known := d.raft.core.SoftState()
	if known.Leader == 0 || known.Role == raft.Leader {
		return
	}
	r := diskReport{
		term: known.Term, low: d.space.low.Load(), free: uint64(d.space.free.Load()), reserve: uint64(d.space.reserve.Load()),
		compactionBytes: d.space.compactionBytes(), needsUploads: d.tier.NeedsUploads(),
		hasStuckCompaction: len(d.ledger.StuckCompactions()) > 0, speed: d.syncs.speed(),
	}
	// A replay may be about to wait for the store, which takes seconds to count as an impairment.
	r.speed.isSuspect = r.speed.isSuspect || !d.lifecycle.caughtUp.Load()

	isUnchanged := known == d.lastSentTo && r.low == d.lastSent.low && r.needsUploads == d.lastSent.needsUploads &&
		r.speed.isImpaired == d.lastSent.speed.isImpaired && r.speed.isSuspect == d.lastSent.speed.isSuspect
	if isUnchanged && d.raft.ticks%uint64(d.opts.ElectionTicks) != 0 {
		return
	}
	if d.net.SendRequest(known.Leader, r.encode()) {
		d.lastSent, d.lastSentTo = r, known
	}
}

// handleReport records a member's disk report.
func (d *memberDisks) handleReport(from uint64, payload []byte) error {
	r, err := parseDiskReport(payload)
	if err != nil {
		return err
	}
	known := d.raft.core.SoftState()
	if _, member := d.status.Load().Members.Get(from); !member || known.Role != raft.Leader || known.Term != r.term {
		return nil
	}
	if d.reports == nil {
		d.reports = make(map[uint64]diskReport)
	}
	was := d.reports[from]
	r.lowSince = d.raft.ticks
	if was.low {
		r.lowSince = was.lowSince
	}
	d.reports[from] = r
	if r.low != was.low {
		if r.low {
			d.opts.Logger.Warn("a member is low on disk space", "node_id", from, "free_bytes", r.free, "reserve_bytes",
				r.reserve)
		} else {
			d.opts.Logger.Info("a member has disk space again", "node_id", from, "free_bytes", r.free)
		}
	}
	return nil
}

// updateQuorum determines, on the leader, whether a quorum of voters is up and has space.
func (d *memberDisks) updateQuorum() {
	st := d.status.Load()
	if st.Role != raft.Leader {
		return
	}
	others := make(map[uint64]memberDisk)
	votes := map[uint64]bool{st.ID: !d.space.low.Load()}
	var stalled []uint64
	var details []string
	if detail := d.disk.describeLowDisk(); detail != "" {
		details = append(details, detail)
	}
	for _, p := range st.Peers {
		r := d.reports[p.ID]
		others[p.ID] = memberDisk{r.low, r.speed}
		if r.speed.isImpaired || r.hasStuckCompaction {
			stalled = append(stalled, p.ID)
		}
		votes[p.ID] = p.Active && !r.low
		if m, ok := st.Members.Get(p.ID); r.low && ok && !m.Role.IsNonVoting() {
			details = append(details,
				fmt.Sprintf("%d bytes are free on the disk of node %d, which reserves %d for segments and its log", r.free, p.ID, r.reserve))
		}
	}
	d.others.Store(&others)
	d.stalledPeers.Store(&stalled)
	if len(details) == 0 || st.Members.Tally(votes) == raft.VoteWon {
		d.fault.Store(nil)
		return
	}
	fault := "too few of the running members have disk space: " + strings.Join(details, "; ") + "; free space and retry"
	d.fault.Store(&fault)
}

// listStalled returns, on the leader, the members that cannot apply their log, flush or compact. It is
// safe for concurrent use.
func (d *memberDisks) listStalled() (stalled []uint64) {
	if d.syncs.speed().isImpaired || len(d.ledger.StuckCompactions()) > 0 {
		stalled = append(stalled, d.opts.NodeID)
	}
	if peers := d.stalledPeers.Load(); peers != nil {
		stalled = append(stalled, *peers...)
	}
	return stalled
}

// relayUploadNeeds tells the leader's tier daemon whether a running member needs uploads. A
// member that cannot build a recorded compaction needs the object of its output.
func (d *memberDisks) relayUploadNeeds() {
	isUrgent := slices.ContainsFunc(d.status.Load().Peers, func(p raft.PeerStatus) bool {
		r := d.reports[p.ID]
		return p.Active && (r.needsUploads || r.low || r.hasStuckCompaction)
	})
	wasUrgent := d.areUploadsUrgent.Swap(isUrgent)
	if isUrgent && !wasUrgent {
		d.tier.Wake()
	}
}

// sealThreshold returns the size above which the active memtable must be sealed for a member's disk. A
// reserve includes the memtables, which only a seal makes evictable. The seal is due once the memtable
// exceeds a member's spare space, or the space that a full disk lacks.
func (d *memberDisks) sealThreshold() int64 {
	threshold := int64(math.MaxInt64)
	consider := func(free, reserve int64) { threshold = min(threshold, max(free-reserve, reserve-free)) }
	if d.tier.NeedsUploads() {
		consider(d.space.free.Load(), d.space.reserve.Load())
	}
	if !d.areUploadsUrgent.Load() {
		return threshold
	}
	for _, p := range d.status.Load().Peers {
		// The others outvote a follower that is full, unless writes are rejected.
		if r := d.reports[p.ID]; p.Active && r.needsUploads && (!r.low || d.fault.Load() != nil) {
			consider(int64(r.free), int64(r.reserve))
		}
	}
	return threshold
}

// isAnyDiskLow reports whether this leader or a running member is low on disk space.
func (d *memberDisks) isAnyDiskLow() bool {
	isLow := func(p raft.PeerStatus) bool { return p.Active && d.reports[p.ID].low }
	return d.space.low.Load() || slices.ContainsFunc(d.status.Load().Peers, isLow)
}

// blocksUploads reports whether the archive would stall while this node is the leader.
func (d *memberDisks) blocksUploads() bool { return d.tier != nil && d.ledger.LacksFileToUpload() }
