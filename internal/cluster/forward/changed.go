package forward

import (
	"encoding/binary"
	"errors"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// Changed is what became of a change:
//
//	kind u8 = 6 · life u64 and id u64 of the asking · code u8 · by code:
//	  done:        length u32 · membership (raft.AppendMembership)
//	  refused:     problem u8 · reason text
//	  unavailable: reason and detail as text
//	  elsewhere:   nothing (another leader may do it)
type Changed struct {
	Life    uint64
	Number  uint64
	Members raft.Membership // when done
	Err     error           // *nodeapi.ChangeError, *nodeapi.Unavailable, ErrElsewhere
}

const (
	changeDone        = 1
	changeRefused     = 2
	changeUnavailable = 3
	changeElsewhere   = 4
)

// Encode makes the request.
func (c *Changed) Encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte{KindChanged}, c.Life)
	b = binary.BigEndian.AppendUint64(b, c.Number)
	var refused *nodeapi.ChangeError
	var unavailable *nodeapi.Unavailable
	switch {
	case c.Err == nil:
		members := raft.AppendMembership(nil, c.Members)
		b = binary.BigEndian.AppendUint32(append(b, changeDone), uint32(len(members)))
		return append(b, members...)
	case errors.As(c.Err, &refused):
		return wire.AppendText(append(b, changeRefused, byte(refused.Problem)), refused.Reason, MaxDetailBytes)
	case errors.As(c.Err, &unavailable):
		b = wire.AppendText(append(b, changeUnavailable), string(unavailable.Reason), maxReasonBytes)
		return wire.AppendText(b, unavailable.Detail, MaxDetailBytes)
	}
	return append(b, changeElsewhere)
}

// ParseChanged reads what Encode made.
func ParseChanged(b []byte) (*Changed, error) {
	r := wire.NewDecoder(b)
	kind := r.U8()
	c := &Changed{Life: r.BE64(), Number: r.BE64()}
	switch r.U8() {
	case changeDone:
		members, err := raft.ParseMembership(r.Take(uint64(r.BE32())))
		r.FailIf(err != nil)
		c.Members = members
	case changeRefused:
		e := &nodeapi.ChangeError{Problem: nodeapi.Problem(r.U8()), Reason: r.Text(MaxDetailBytes)}
		r.FailIf(e.Problem < nodeapi.Invalid || e.Problem > nodeapi.Conflict)
		c.Err = e
	case changeUnavailable:
		c.Err = takeUnavailable(&r)
	case changeElsewhere:
		c.Err = ErrElsewhere
	default:
		r.Fail()
	}
	r.FailIf(kind != KindChanged)
	return c, end(&r, KindChanged)
}
