package node

import (
	"encoding/binary"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/raft"
)

// Only the leader knows how the members are. It tells them, about once in an election timeout, so that any node can be
// asked. Nothing is decided by it, but whether a node has the newest keys of clients (keys.go).

// outlook is how the members are, as a leader sees it. Encoding:
//
//	kind u8 = 8 · term u64 · last index u64 · leader is short of space u8
//	count u32 · members (id u64 · match u64 · active u8 · short of space u8)
//	to a member that understands keys: basis u64 of the leader's (access.Table); 0 in an open ledger
type outlook struct {
	from    uint64
	term    uint64
	last    uint64
	short   bool
	members []raft.PeerStatus // ID, Match and Active, which one that has lost entries is not
	lacking []bool            // which of them are short of space
	basis   uint64
}

const outlookMemberBytes = 8 + 8 + 1 + 1

func (o *outlook) encode(level uint16) []byte {
	b := binary.BigEndian.AppendUint64([]byte{byte(requestOutlook)}, o.term)
	b = wire.AppendBool(binary.BigEndian.AppendUint64(b, o.last), o.short)
	b = binary.BigEndian.AppendUint32(b, uint32(len(o.members)))
	for i, m := range o.members {
		b = binary.BigEndian.AppendUint64(b, m.ID)
		b = wire.AppendBool(binary.BigEndian.AppendUint64(b, m.Match), m.Active && !m.Lost)
		b = wire.AppendBool(b, i < len(o.lacking) && o.lacking[i])
	}
	if level >= levelKeys {
		b = binary.BigEndian.AppendUint64(b, o.basis)
	}
	return b
}

func parseOutlook(b []byte) (*outlook, error) {
	r := newReader(b)
	kind := requestKind(r.U8())
	o := &outlook{term: r.BE64(), last: r.BE64(), short: r.Bool()}
	o.members = make([]raft.PeerStatus, r.Items(outlookMemberBytes, raft.MaxMembers))
	o.lacking = make([]bool, len(o.members))
	for i := range o.members {
		o.members[i] = raft.PeerStatus{ID: r.BE64(), Match: r.BE64(), Active: r.Bool()}
		o.lacking[i] = r.Bool()
	}
	if r.Left() > 0 {
		o.basis = r.BE64()
	}
	r.FailIf(kind != requestOutlook)
	return o, r.end(requestOutlook)
}

// tellOutlook tells the other members how all are.
func (n *Node) tellOutlook() {
	st := n.status.Load()
	if st.Role != raft.Leader || len(st.Peers) == 0 || n.ticks%uint64(n.opts.ElectionTicks) != 0 {
		return
	}
	o := outlook{term: st.Term, last: st.Last, short: n.space.short.Load(), basis: n.ledger.Access().Basis(),
		members: st.Peers[:min(len(st.Peers), raft.MaxMembers)]}
	for _, m := range o.members {
		o.lacking = append(o.lacking, n.isShort(m.ID))
	}
	for _, p := range o.members {
		n.net().SendRequest(p.ID, o.encode(n.levelOf(p.ID, st.Members)))
	}
}

// takeOutlook keeps what the leader tells.
func (n *Node) takeOutlook(from uint64, payload []byte) error {
	o, err := parseOutlook(payload)
	if err != nil {
		return err
	}
	if known := n.core.SoftState(); known.Leader == from && known.Term == o.term && known.Role != raft.Leader {
		o.from = from
		n.outlook.Store(o)
		n.takeBasis(o.basis)
		if members := n.status.Load().Members; n.levelOf(from, members) < membership.Level {
			n.detector.Take(from, membership.ReportOf(o.members, members))
		}
	}
	return nil
}

// peerStatus returns how the members are, as far as this node can tell, and the index that they are measured by.
func (n *Node) peerStatus(st *raft.Status) (peers []raft.PeerStatus, last uint64) {
	if st.Role == raft.Leader {
		return st.Peers, st.Last
	}
	if o := n.outlook.Load(); o != nil && o.from == st.Leader && o.term == st.Term {
		return append([]raft.PeerStatus{{ID: o.from, Match: o.last, Active: true}}, o.members...), o.last
	}
	if st.Leader != 0 {
		peers = append(peers, raft.PeerStatus{ID: st.Leader, Match: st.Commit, Active: true})
	}
	return peers, st.Commit
}
