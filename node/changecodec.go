package node

import (
	"encoding/binary"
	"errors"

	"github.com/scribe-ledger/scribe/member"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/wire"
)

// changed is what became of a change:
//
//	kind u8 = 6 · life u64 and id u64 of the asking · code u8 · by code:
//	  done:        length u32 · membership (raft.AppendMembership)
//	  refused:     problem u8 · reason text
//	  unavailable: reason and detail as text
//	  elsewhere:   nothing (another leader may do it)
type changed struct {
	life    uint64
	number  uint64
	members raft.Membership // when done
	err     error           // *MemberError, *Unavailable, errElsewhere
}

const (
	changeDone        = 1
	changeRefused     = 2
	changeUnavailable = 3
	changeElsewhere   = 4
)

func (c *changed) encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte{byte(requestChanged)}, c.life)
	b = binary.BigEndian.AppendUint64(b, c.number)
	var refused *member.ChangeError
	var unavailable *member.Unavailable
	switch {
	case c.err == nil:
		members := raft.AppendMembership(nil, c.members)
		b = binary.BigEndian.AppendUint32(append(b, changeDone), uint32(len(members)))
		return append(b, members...)
	case errors.As(c.err, &refused):
		return wire.AppendText(append(b, changeRefused, byte(refused.Problem)), refused.Reason, maxDetailBytes)
	case errors.As(c.err, &unavailable):
		b = wire.AppendText(append(b, changeUnavailable), string(unavailable.Reason), maxReasonBytes)
		return wire.AppendText(b, unavailable.Detail, maxDetailBytes)
	}
	return append(b, changeElsewhere)
}

func parseChanged(b []byte) (*changed, error) {
	r := newReader(b)
	kind := requestKind(r.U8())
	c := &changed{life: r.BE64(), number: r.BE64()}
	switch r.U8() {
	case changeDone:
		members, err := raft.ParseMembership(r.Take(uint64(r.BE32())))
		r.failIf(err != nil)
		c.members = members
	case changeRefused:
		e := &member.ChangeError{Problem: member.Problem(r.U8()), Reason: r.Text(maxDetailBytes)}
		r.failIf(e.Problem < member.Invalid || e.Problem > member.Conflict)
		c.err = e
	case changeUnavailable:
		c.err = takeUnavailable(&r)
	case changeElsewhere:
		c.err = errElsewhere
	default:
		r.Fail()
	}
	r.failIf(kind != requestChanged)
	return c, r.end(requestChanged)
}
