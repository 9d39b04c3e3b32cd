package node

import (
	"encoding/binary"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/raft"
)

func TestJoiningMemberLearnsOnlyItsLeadersSession(t *testing.T) {
	const leader, stranger = 1, 7
	var withoutMembers raft.Status
	withoutMembers.Leader = leader
	e := sessionExchange{opts: &Options{Sessions: new(ownership.Sessions)}, status: new(atomic.Pointer[raft.Status])}
	e.status.Store(&withoutMembers)

	for from, want := range map[uint64]bool{leader: true, stranger: false} {
		if err := e.handleRequest(from, binary.BigEndian.AppendUint64([]byte{byte(requestSessions)}, from)); err != nil {
			t.Fatal(err)
		}
		if got := e.opts.Sessions.Has(ownership.Session(from)); got != want {
			t.Errorf("the session of node %d is known: %v", from, got)
		}
	}
}
