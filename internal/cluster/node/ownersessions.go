package node

import (
	"encoding/binary"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	// maxAnnouncedSessions limits the sessions in one request.
	maxAnnouncedSessions = 8
	// sessionInterval lets a member learn a session before it sees that session renew a record.
	sessionInterval = ownership.MinPeriod / 2
)

// sessionExchange sends the other members this member's session, and the sessions that hold its
// stores. Whichever member leads next then knows that those stores are its cluster's. It runs on
// the raft loop and has no state of its own.
type sessionExchange struct {
	opts   *Options
	status *atomic.Pointer[raft.Status]
	owners *storeOwners
	net    *peerNetwork
	raft   *raftState
}

// broadcast sends the sessions once per election timeout, and at least every sessionInterval.
func (e *sessionExchange) broadcast() {
	every := uint64(max(1, min(e.opts.ElectionTicks, int(sessionInterval/e.opts.Heartbeat))))
	if len(e.owners.all) == 0 || e.raft.ticks%every != 1%every {
		return
	}
	for _, id := range otherMembers(e.status.Load(), e.opts.NodeID) {
		e.net.SendRequest(id, e.encode())
	}
}

func (e *sessionExchange) encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte{byte(requestSessions)}, uint64(e.owners.host.Session))
	for _, k := range e.owners.all {
		if s := k.HeldSession(); s != 0 {
			b = binary.BigEndian.AppendUint64(b, uint64(s))
		}
	}
	return b
}

// handleRequest remembers the sessions that a member has sent.
func (e *sessionExchange) handleRequest(from uint64, payload []byte) error {
	sessions := payload[1:]
	if len(sessions)%8 != 0 || len(sessions) > 8*maxAnnouncedSessions {
		return errMalformedRequest
	}

	// A member that has just joined knows its leader long before it knows the members. If it missed the
	// session and the only voter restarted, the running cluster would look absent for a lease.
	status := e.status.Load()
	if _, isMember := status.Members.Get(from); !isMember && from != status.Leader {
		return nil
	}
	for ; len(sessions) > 0; sessions = sessions[8:] {
		e.opts.Sessions.Add(ownership.Session(binary.BigEndian.Uint64(sessions)))
	}
	return nil
}
