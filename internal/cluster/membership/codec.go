package membership

import (
	"encoding/binary"
	"errors"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/raft"
)

// KindChange is the first byte of a Change sent to the leader.
const KindChange = 5

var errChange = errors.New("membership: malformed change")

// Encode encodes the change. All numbers are big-endian:
//
//	kind u8 = 5 · incarnation u64 · number u64 · op u8 · node u64 · learner u8
//	· raft address text · HTTP address text
//	· for a join with an instance: instance u64 · keyed u8
//	· for a join with a region: region text; instance is then present, and may be 0
func (c Change) Encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte{KindChange}, c.Incarnation)
	b = binary.BigEndian.AppendUint64(b, c.Number)
	b = binary.BigEndian.AppendUint64(append(b, byte(c.Op)), c.NodeID)
	b = wire.AppendText(wire.AppendBool(b, c.Learner), c.RaftAddr, raft.MaxAddrBytes)
	b = wire.AppendText(b, c.HTTPAddr, raft.MaxAddrBytes)
	region := c.Region != ""
	if c.Instance != 0 || region {
		b = binary.BigEndian.AppendUint64(b, c.Instance)
	}
	b = wire.AppendBool(b, c.Keyed)
	if region {
		b = wire.AppendText(b, c.Region, raft.MaxRegionBytes)
	}
	return b
}

// ParseChange decodes and validates the output of Encode.
func ParseChange(b []byte) (Change, error) {
	d := wire.NewDecoder(b)
	kind := d.U8()
	c := Change{Incarnation: d.BE64(), Number: d.BE64(), Op: Op(d.U8())}
	c.NodeID, c.Learner, c.RaftAddr, c.HTTPAddr = d.BE64(), d.Bool(), d.Text(raft.MaxAddrBytes), d.Text(raft.MaxAddrBytes)
	long := c.Op == Join && d.Left() >= 8
	if long {
		c.Instance = d.BE64()
		if c.Instance == 0 && d.Left() <= 1 {
			d.Fail()
		}
	}
	// A forced leave is sent only at levels that have Keyed, so it is truncated without that field.
	if d.Left() > 0 || c.Op.IsForced() {
		c.Keyed = d.Bool()
	}
	if long && d.Left() > 0 {
		c.Region = d.Text(raft.MaxRegionBytes)
		if c.Region == "" {
			d.Fail()
		}
	}
	if !d.Done() || kind != KindChange || c.Op < Join || c.Op > SplitLeave || c.Validate() != nil {
		return Change{}, errChange
	}
	return c, nil
}
