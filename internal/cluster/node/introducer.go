package node

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/raft"
)

// An introduction is a node's description of itself. Encoding:
//
//	kind u8 = 3 · instance u64 · raft address text · HTTP address text
//	· region text (only if not empty)
type introduction struct {
	instance uint64
	raftAddr string
	httpAddr string
	region   string
}

// A memberIntroduction is an introduction and the ID of its sender.
type memberIntroduction struct {
	id uint64
	introduction
}

func (i *introduction) encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte{byte(requestIntroduce)}, i.instance)
	b = wire.AppendText(b, i.raftAddr, raft.MaxAddrBytes)
	b = wire.AppendText(b, i.httpAddr, raft.MaxAddrBytes)
	if i.region != "" {
		b = wire.AppendText(b, i.region, raft.MaxRegionBytes)
	}
	return b
}

func parseIntroduction(b []byte) (i introduction, err error) {
	r := newRequestReader(b)
	kind := requestKind(r.U8())
	i = introduction{instance: r.BE64(), raftAddr: r.Text(raft.MaxAddrBytes), httpAddr: r.Text(raft.MaxAddrBytes)}
	if r.Left() > 0 {
		i.region = r.Text(raft.MaxRegionBytes)
		r.FailIf(i.region == "")
	}
	r.FailIf(kind != requestIntroduce || i.instance == 0)
	return i, r.end(requestIntroduce)
}

// matches reports whether m records exactly the content of i.
func (i *introduction) matches(m raft.Member) bool {
	return m.Instance == i.instance && m.RaftAddr == i.raftAddr && m.HTTPAddr == i.httpAddr && m.Region == i.region
}

// introducer keeps the membership consistent with the members' actual identities. It runs on the
// raft loop.
//
// A node introduces itself to each new leader, and repeats this until the membership records its
// instance and addresses. That publishes the HTTP address of an initial member, and any changed
// address. It also detects a node that returns with the same ID but different data. Such a node has
// a different instance, and may have forgotten a vote or an acknowledged entry that other members
// rely on. rollback.go handles a node that returns with an older copy of its own data.
type introducer struct {
	opts     *Options
	rand     *rand.Rand
	status   *atomic.Pointer[raft.Status]
	net      *peerNetwork
	raft     *raftState
	identity *datadir.Dir
	health   *health
	fail     func(error)

	// reclaimNumber is the change number that reclaimID sends. It is owned by the raft loop.
	reclaimNumber uint64

	// The remaining fields are owned by the raft loop, and are reset on each role change.
	nextAt          uint64       // the earliest tick for this node's next introduction
	lastSent        introduction // an introduction that differs from it is sent immediately
	rolledBackUntil uint64       // the tick until which the leader's last rollback notice is in effect

	// Used on the leader only.
	received  []memberIntroduction // not recorded yet; sorted by ID, at most one per member
	loggedIDs []uint64             // the nodes whose rejection has been logged
	// The tick at which a rolled-back member was last detected, or 0.
	rollbackSeenAt uint64
}

// reset clears the state after a role change.
func (in *introducer) reset() {
	in.nextAt, in.rolledBackUntil = in.raft.ticks, 0
	in.received, in.loggedIDs, in.rollbackSeenAt = nil, nil, 0
}

// introduce sends this node's introduction to the leader, unless the membership already records it.
func (in *introducer) introduce() {
	leader := in.raft.core.SoftState().Leader
	members := in.status.Load().Members
	self := introduction{in.identity.Instance(), in.opts.RaftAddr, in.opts.HTTPAddr, in.opts.Region}
	m, ok := members.Get(in.opts.NodeID)
	if ok && leader != 0 && self.matches(m) && in.raft.ticks >= in.rolledBackUntil {
		in.health.rejection.Store(nil)
	}
	if leader == 0 || !ok || self.matches(m) || (in.raft.ticks < in.nextAt && self == in.lastSent) {
		return
	}
	in.nextAt, in.lastSent = in.raft.ticks+uint64(in.opts.ElectionTicks), self
	if leader != in.opts.NodeID && m.Role == raft.Joining && m.Instance != 0 && m.Instance != self.instance {
		in.reclaimID(leader, m)
		return
	}
	if leader == in.opts.NodeID {
		in.remember(memberIntroduction{in.opts.NodeID, self})
		return
	}
	in.net.SendRequest(leader, self.encode())
}

// remember stores a member's introduction, replacing its previous one.
func (in *introducer) remember(x memberIntroduction) {
	at, ok := slices.BinarySearchFunc(in.received, x.id,
		func(x memberIntroduction, id uint64) int { return cmp.Compare(x.id, id) })
	if ok {
		in.received[at] = x
	} else {
		in.received = slices.Insert(in.received, at, x)
	}
}

// handleIntroduction checks and stores a member's introduction. The leader proposes it once no
// other change is in progress.
func (in *introducer) handleIntroduction(from uint64, payload []byte) error {
	x, err := parseIntroduction(payload)
	if err != nil || in.raft.core.SoftState().Role != raft.Leader {
		return err
	}
	members := in.status.Load().Members
	m, ok := members.Get(from)
	switch {
	case members.HasLeft(from, x.instance):
		in.sendRejection(from, removedReason(from))
	case !ok:
	case m.Instance != 0 && m.Instance != x.instance:
		in.sendRejection(from, wipedReason(from))
	case !x.matches(m):
		in.remember(memberIntroduction{from, x})
	}
	return nil
}

// withIntroductions returns members updated with the stored introductions. It returns members
// unchanged if there is nothing to update.
func (in *introducer) withIntroductions(members raft.Membership) raft.Membership {
	out := members
	in.received = slices.DeleteFunc(in.received, func(x memberIntroduction) bool {
		at := slices.IndexFunc(members.Members, func(m raft.Member) bool { return m.ID == x.id })
		if at < 0 || x.matches(members.Members[at]) ||
			(members.Members[at].Instance != 0 && members.Members[at].Instance != x.instance) {
			return true // already recorded, or obsolete
		}
		if &out.Members[0] == &members.Members[0] {
			out.Members = slices.Clone(members.Members)
		}
		m := &out.Members[at]
		m.Instance, m.RaftAddr, m.HTTPAddr, m.Region = x.instance, x.raftAddr, x.httpAddr, x.region
		return false
	})
	return out
}

// sendRejection notifies a node that it is not the member that the cluster knows.
func (in *introducer) sendRejection(to uint64, reason string) {
	if !slices.Contains(in.loggedIDs, to) && len(in.loggedIDs) < raft.MaxMembers {
		in.loggedIDs = append(in.loggedIDs, to)
		in.opts.Logger.Error("rejecting a node: "+reason, "node", to)
	}
	in.net.SendRequest(to, wire.AppendText([]byte{byte(requestRejection)}, reason, maxDetailBytes))
}

// handleRejection records that the leader rejects this node.
func (in *introducer) handleRejection(from uint64, payload []byte) error {
	r := newRequestReader(payload[1:])
	reason := r.Text(maxDetailBytes)
	if err := r.end(requestRejection); err != nil {
		return err
	}
	if from != in.raft.core.SoftState().Leader {
		return nil
	}
	in.health.setRejected(reason)
	return nil
}

func removedReason(id uint64) string { return fmt.Sprintf("node %d was removed from the cluster", id) }

func wipedReason(id uint64) string {
	return fmt.Sprintf("the data of node %d was replaced; remove node %d from the cluster and join it again", id, id)
}
