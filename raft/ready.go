package raft

// Role is a node's current Raft role.
type Role uint8

const (
	// Follower accepts entries from a leader. Every node starts as a follower, and learners always
	// remain followers.
	Follower Role = iota
	// Candidate is requesting votes.
	Candidate
	// Leader accepts proposals and replicates them.
	Leader
	// PreCandidate is running a pre-vote before starting a new term (thesis §9.6). If it was a
	// Candidate in the current term, late votes can still make it the leader.
	PreCandidate
)

// String returns the role in lower case.
func (r Role) String() string {
	switch r {
	case Follower:
		return "follower"
	case Candidate:
		return "candidate"
	case Leader:
		return "leader"
	case PreCandidate:
		return "pre-candidate"
	}
	return "unknown"
}

// SoftState is the volatile state, which need not survive a restart.
type SoftState struct {
	Role   Role
	Leader uint64 // 0 when unknown
	Term   uint64
}

// A Position identifies a log entry. An index alone is ambiguous, because an uncommitted entry can
// be replaced.
type Position struct {
	Index uint64
	Term  uint64
}

// A ReadState is the result of a ReadIndex call.
type ReadState struct {
	Context uint64 // as passed to ReadIndex
	// Index is the index that the state machine must apply before serving the read. It is invalid
	// if Lost is set.
	Index uint64
	// Lost indicates that the read was not confirmed: leadership changed, or the leader rejected
	// the forwarded read or did not respond in time. The read may be retried on any node.
	Lost bool
}

// An Offer is a snapshot offered by the leader or a relay.
type Offer struct {
	From     uint64 // the sender; a leader always has the snapshot's content
	Relayed  bool   // From is this node's relay, which may still be fetching the content
	Snapshot Snapshot
}

// A Ready is a batch of work for the caller. Each item is returned exactly once, and several Readys
// may be outstanding. The fields document the ordering requirements. The caller owns the slices,
// but entry Data is shared and must not be modified.
type Ready struct {
	// Number is the Ready's sequence number, starting at 1. Progress.Persisted refers to it.
	Number uint64

	// SoftState is non-nil if the soft state changed.
	SoftState *SoftState

	// HardState (if non-nil) and Entries must be persisted atomically and in Ready order. One sync
	// may cover several Readys. An entry at an existing index replaces that entry and all later
	// ones.
	HardState *HardState
	Entries   []Entry

	// Messages may be sent immediately.
	Messages []Message
	// AfterSync messages may be sent only once this and all earlier Readys are durable, because
	// each makes a promise that must survive a crash.
	AfterSync []Message

	// Committed holds the next entries to apply, in order. They are already durable on this node.
	Committed []Entry

	// ReadStates holds the results of ReadIndex calls.
	ReadStates []ReadState

	// Offer, if non-nil, is a snapshot that this node needs because it can no longer catch up from
	// the log. The Core continues unchanged. The caller fetches the content in the background and
	// then calls Restore.
	Offer *Offer
	// Withdrawn indicates that the offers in earlier Readys no longer need to be fetched.
	Withdrawn bool

	// Install, if non-nil, is a snapshot accepted by Restore that must replace the state machine.
	// The caller must, in order, install it durably, restart the log after Install.Index (unless
	// InstallKeepsLog is set) together with HardState, and write Entries. Only then is this Ready
	// persisted. Subsequent Committed entries follow the snapshot, which is considered applied once
	// Progress.Applied reaches Install.Index.
	Install *Snapshot
	// InstallKeepsLog indicates that the log contains the snapshot's last entry, so the entries
	// after it are kept.
	InstallKeepsLog bool
}

// Progress reports completed work to Advance. Zero fields are ignored, so a report may set either
// or both.
type Progress struct {
	// Persisted is the Number of the latest Ready whose HardState and Entries are durable, along
	// with those of all earlier Readys. It is not a log index, because an index cannot describe a
	// vote, and because the write of a replaced entry must not be credited to its replacement.
	Persisted uint64
	// Applied is the index of the last entry that the state machine has applied.
	Applied uint64
}

// A pendingWrite is a dispatched Ready that is not yet durable.
type pendingWrite struct {
	number uint64
	hard   HardState
	// last is the last index of the current log that this write makes durable. Truncation lowers
	// it, so that the write of a replaced entry is never credited to its replacement.
	last     uint64
	installs bool // the Ready includes an Install
}

// HasReady reports whether Ready would return any work.
func (c *Core) HasReady() bool {
	return len(c.messages) > 0 || len(c.afterSync) > 0 || len(c.readStates) > 0 ||
		c.offer != nil || c.withdrawn || c.install != nil ||
		c.softState() != c.dispatchedSoft || c.hasHardStateChanged() || c.log.hasUnwritten() ||
		c.log.hasCommitted(c.cfg.MaxApplyingBytes) || c.hasPendingSends()
}

// Ready returns all pending work. Errors come from the LogReader and are permanent.
func (c *Core) Ready() (Ready, error) {
	if c.fault != nil {
		return Ready{}, c.fault
	}
	var committed []Entry
	err := c.sendPending()
	if err == nil {
		committed, err = c.log.takeCommitted(c.cfg.MaxCommittedBytes, c.cfg.MaxApplyingBytes)
	}
	if err != nil {
		c.fault = err
		return Ready{}, err
	}
	c.readyNumber++
	rd := Ready{
		Number:     c.readyNumber,
		Messages:   c.messages,
		AfterSync:  c.afterSync,
		ReadStates: c.readStates,
		Committed:  committed,
		Offer:      c.offer,
		Withdrawn:  c.withdrawn,
		Install:    c.install,

		InstallKeepsLog: c.installKeepsLog,
	}
	c.messages, c.afterSync, c.readStates = nil, nil, nil
	c.offer, c.install, c.installKeepsLog = nil, nil, false
	c.withdrawn = false
	for i := range c.forwarded {
		c.forwarded[i].closed = true
	}
	c.isRoundDispatched = true
	if s := c.softState(); s != c.dispatchedSoft {
		c.dispatchedSoft = s
		rd.SoftState = new(s) // &s would allocate in every Ready
	}
	rd.Entries = c.log.takeUnwritten()
	// A change to Commit alone never triggers a write, because Commit is only a hint and is not
	// worth a sync.
	if hs := c.hardState(); c.hasHardStateChanged() || rd.Install != nil || (len(rd.Entries) > 0 && hs != c.dispatchedHard) {
		c.dispatchedHard = hs
		rd.HardState = new(hs)
	}
	if rd.HardState != nil || len(rd.Entries) > 0 {
		w := pendingWrite{number: rd.Number, hard: c.dispatchedHard, last: c.log.written, installs: rd.Install != nil}
		c.writes = append(c.writes, w)
	}
	return rd, nil
}

// Advance records the caller's progress. It returns ErrInvalidState if the report moves backward or
// refers to work that was never dispatched. Other errors come from the LogReader. All errors are
// permanent.
func (c *Core) Advance(p Progress) error {
	if c.fault != nil {
		return c.fault
	}
	err := c.applyProgress(p)
	c.fault = err
	return err
}

func (c *Core) applyProgress(p Progress) error {
	if p.Persisted != 0 {
		if p.Persisted > c.readyNumber || p.Persisted < c.persisted {
			return invalidStateError("persisted ready %d is out of range: %d dispatched, %d already persisted",
				p.Persisted, c.readyNumber, c.persisted)
		}
		c.persisted = p.Persisted
		n := 0
		for n < len(c.writes) && c.writes[n].number <= p.Persisted {
			c.durableHard = c.writes[n].hard
			c.log.durableTo(c.writes[n].last)
			if c.writes[n].installs {
				c.installing--
			}
			n++
		}
		c.writes = append(c.writes[:0], c.writes[n:]...)
		if c.role != Leader { // a leader enforces the limit by rejecting proposals
			c.log.evictIfOver(c.cfg.MaxUncommittedBytes)
		}
		if n > 0 {
			if err := c.onDurable(); err != nil {
				return err
			}
		}
	}
	if p.Applied != 0 {
		return c.log.appliedTo(p.Applied)
	}
	return nil
}

func (c *Core) softState() SoftState { return SoftState{Role: c.role, Leader: c.leader, Term: c.term} }

// hardState returns the state to persist. Commit is capped at the durable index, because the log
// must contain that entry after a crash.
func (c *Core) hardState() HardState {
	return HardState{Term: c.term, Vote: c.vote, Commit: min(c.log.commit, c.log.durable)}
}

func (c *Core) hasHardStateChanged() bool {
	return c.term != c.dispatchedHard.Term || c.vote != c.dispatchedHard.Vote
}
