package raft

import "fmt"

// MessageKind identifies the type of a Message.
type MessageKind uint8

// The message kinds. Each comment lists the fields used in addition to Kind, ClusterID, From, To
// and Term.
const (
	// MsgVote requests a vote (Raft §5.2, §5.4.1). Index and LogTerm identify the candidate's last
	// entry.
	MsgVote MessageKind = 1
	// MsgVoteReply responds to MsgVote. It uses Reject, and Context is the candidate's instance.
	MsgVoteReply MessageKind = 2
	// MsgPreVote asks whether a vote would be granted (thesis §9.6). Its fields are those of
	// MsgVote.
	MsgPreVote MessageKind = 3
	// MsgPreVoteReply responds to MsgPreVote. Its fields are those of MsgVoteReply.
	MsgPreVoteReply MessageKind = 4
	// MsgAppend replicates Entries and carries Commit (Raft §5.3). Index and LogTerm identify the
	// preceding entry.
	MsgAppend MessageKind = 5
	// MsgAppendReply responds to MsgAppend. Index is the last entry known to match. If Reject is
	// set, Index is copied from the rejected append, and Hint and HintTerm suggest where the logs
	// may match.
	MsgAppendReply MessageKind = 6
	// MsgHeartbeat asserts leadership. Commit and LogTerm identify the last committed entry that
	// the receiver is known to have. Context is the heartbeat round, or 0 if no reply is needed.
	// For a receiver in another region, Hint is the relay to use, or the receiver's own ID for
	// none.
	MsgHeartbeat MessageKind = 7
	// MsgHeartbeatReply responds to MsgHeartbeat and echoes Context. Reject is set if the sender
	// lacks the entry that the heartbeat named, or if the heartbeat's term is stale. A sender in
	// another region sets three more fields. Index is its last committed and durable entry. Hint is
	// its relay's ID, if that relay is unreachable. Transfer is set if the sender is receiving a
	// large message.
	MsgHeartbeatReply MessageKind = 8
	// MsgSnapshot offers a snapshot to a follower. Snapshot holds only the metadata; the content is
	// fetched separately.
	MsgSnapshot MessageKind = 9
	// MsgTimeoutNow makes a follower campaign immediately (leadership transfer, thesis §3.10).
	MsgTimeoutNow MessageKind = 10
	// MsgReadIndex requests a read index from the leader. Context is the sender's token for a batch
	// of reads. Index and LogTerm identify the sender's last entry, or are 0.
	MsgReadIndex MessageKind = 11
	// MsgReadIndexReply responds to MsgReadIndex. It uses Index, Context and Reject.
	MsgReadIndexReply MessageKind = 12
	// MsgRelay forwards committed entries within a region. It carries Entries, a Snapshot offer, or
	// neither. Index is the preceding entry and Context is the relay's epoch.
	MsgRelay MessageKind = 13
	// MsgRelayAsk requests the committed entries after Index. Reject indicates that the sender
	// received a MsgRelay whose Index is beyond the sender's commit index. Context is the epoch of
	// that MsgRelay.
	MsgRelayAsk MessageKind = 14
	// MsgMembers announces the leader's configuration to a member whose log does not have it yet.
	// Snapshot holds its index and members.
	MsgMembers MessageKind = 15

	lastKind = MsgMembers
)

// String returns the name used for the kind in tests and logs.
func (k MessageKind) String() string {
	switch k {
	case MsgVote:
		return "vote"
	case MsgVoteReply:
		return "vote-reply"
	case MsgPreVote:
		return "pre-vote"
	case MsgPreVoteReply:
		return "pre-vote-reply"
	case MsgAppend:
		return "append"
	case MsgAppendReply:
		return "append-reply"
	case MsgHeartbeat:
		return "heartbeat"
	case MsgHeartbeatReply:
		return "heartbeat-reply"
	case MsgSnapshot:
		return "snapshot"
	case MsgTimeoutNow:
		return "timeout-now"
	case MsgReadIndex:
		return "read-index"
	case MsgReadIndexReply:
		return "read-index-reply"
	case MsgRelay:
		return "relay"
	case MsgRelayAsk:
		return "relay-ask"
	case MsgMembers:
		return "members"
	}
	return fmt.Sprintf("message(%d)", uint8(k))
}

// A Message is sent from one Core to another. Kind determines which fields are used; the rest are
// zero.
type Message struct {
	Kind      MessageKind
	Reject    bool
	Transfer  bool // MsgVote, MsgPreVote: the leader requested this election, so its lease does not apply
	ClusterID ClusterID
	From      uint64
	To        uint64
	Instance  uint64 // the sender's instance, or 0 if it has none
	Term      uint64 // the sender's term
	Index     uint64
	LogTerm   uint64
	Commit    uint64
	Hint      uint64
	HintTerm  uint64
	Context   uint64
	Entries   []Entry   // consecutive, starting at Index+1
	Snapshot  *Snapshot // MsgSnapshot, MsgRelay and MsgMembers only
}

// CarriesEntries reports whether messages of this kind may contain entries. Such messages should be
// delivered in order, even when they are empty.
func (k MessageKind) CarriesEntries() bool { return k == MsgAppend || k == MsgRelay }

// hasValidPayload reports whether the presence of Entries and Snapshot is consistent with Kind.
func (m *Message) hasValidPayload() bool {
	if len(m.Entries) > 0 {
		return m.Kind.CarriesEntries() && m.Snapshot == nil
	}
	return m.Kind == MsgRelay || (m.Snapshot != nil) == (m.Kind == MsgSnapshot || m.Kind == MsgMembers)
}

// validate performs the checks common to all kinds: fields must be in range and entries
// consecutive.
func (m Message) validate() error {
	if m.Kind == 0 || m.Kind > lastKind {
		return rejectedError("unknown kind %d", uint8(m.Kind))
	}

	// Bounded indexes and terms cannot overflow when the handlers add to them.
	for _, i := range []uint64{m.Index, m.Commit, m.Hint} {
		if i > MaxIndex {
			return rejectedError("%s from node %d: index %d out of range", m.Kind, m.From, i)
		}
	}
	preVote := m.Kind == MsgPreVote || m.Kind == MsgPreVoteReply // pre-votes may precede the first term
	if (m.Term == 0 && !preVote) || m.Term > MaxTerm {
		return rejectedError("%s from node %d: term %d out of range", m.Kind, m.From, m.Term)
	}

	// A node cannot have an entry from a term that it has not reached.
	if t := max(m.LogTerm, m.HintTerm); t > m.Term {
		return rejectedError("%s from node %d: log term %d exceeds the message's term %d", m.Kind, m.From, t, m.Term)
	}

	if len(m.Entries) > MaxMessageEntries {
		return rejectedError("%s from node %d: %d entries exceed the limit of %d", m.Kind, m.From, len(m.Entries), MaxMessageEntries)
	}
	if m.Index+uint64(len(m.Entries)) > MaxIndex {
		return rejectedError("%s from node %d: %d entries after %d would exceed the index limit", m.Kind, m.From, len(m.Entries), m.Index)
	}

	// The entries must be able to follow (Index, LogTerm) in the sender's log: indexes are
	// consecutive, and terms start at 1 and never decrease. Otherwise a follower would store an
	// invalid log.
	prev := max(m.LogTerm, 1)
	for i := range m.Entries {
		e := &m.Entries[i]
		if e.Index != m.Index+1+uint64(i) || e.Term < prev || e.Term > m.Term {
			return rejectedError("%s from node %d: entry %d of term %d is out of order", m.Kind, m.From, e.Index, e.Term)
		}
		if e.Kind < EntryNormal || e.Kind > EntryMembers || len(e.Data) > MaxEntryBytes {
			return rejectedError("%s from node %d: entry %d has an invalid kind or size (kind %d, %d bytes)", m.Kind, m.From, e.Index, e.Kind, len(e.Data))
		}
		if e.Kind == EntryMembers {
			// A configuration takes effect when it is appended. An error at that point would stop
			// this node, whereas a rejected message changes nothing.
			if _, err := ParseMembership(e.Data); err != nil {
				return rejectedError("%s from node %d: entry %d: %v", m.Kind, m.From, e.Index, err)
			}
		}
		prev = e.Term
	}

	// The handlers use the payload of their kind without checking that it is present.
	if !m.hasValidPayload() {
		return rejectedError("%s from node %d: payload does not match the message kind", m.Kind, m.From)
	}
	if s := m.Snapshot; s != nil {
		// A snapshot ends at an entry that the sender can have, and names the members there.
		if s.Index == 0 || s.Index > MaxIndex || s.Term == 0 || s.Term > m.Term || len(s.Members.Members) == 0 {
			return rejectedError("%s from node %d: invalid snapshot at %d, term %d", m.Kind, m.From, s.Index, s.Term)
		}
		if err := s.Members.Validate(); err != nil {
			return rejectedError("%s from node %d: %v", m.Kind, m.From, err)
		}
	}
	return nil
}
