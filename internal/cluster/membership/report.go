package membership

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/raft"
)

// KindReport is the first byte of a Report.
const KindReport = 21

const (
	maxVersionBytes = 128
	contactBytes    = 8 + 8 + 8
	// maxAgo keeps sums of durations from overflowing.
	maxAgo = 100 * 365 * 24 * time.Hour
)

var errReport = errors.New("membership: malformed report")

// A Report is sent by each member to all others about once a second, with or without a leader.
type Report struct {
	Version string // version of its binary
	HasKeys bool   // it holds the newest signing key
	// IsDraining indicates that the member is about to stop.
	IsDraining bool
	Heard      []Contact // direct contacts only, so that gossip cannot keep a dead member alive
}

// A Contact gives the time since the last contact with a member. It is an age, so clocks need not
// agree.
type Contact struct {
	ID, Instance uint64
	Ago          time.Duration
}

// Encode encodes the report. All numbers are big-endian:
//
//	kind u8 = 21 · version text · has keys u8 · count u8
//	· contacts (id u64 · instance u64 · nanoseconds ago u64) · only if it is draining: u8 = 1
func (r Report) Encode() []byte {
	b := wire.AppendBool(wire.AppendText([]byte{KindReport}, r.Version, maxVersionBytes), r.HasKeys)
	b = append(b, byte(len(r.Heard)))
	for _, c := range r.Heard {
		for _, v := range [...]uint64{c.ID, c.Instance, uint64(c.Ago)} {
			b = binary.BigEndian.AppendUint64(b, v)
		}
	}
	if r.IsDraining {
		b = wire.AppendBool(b, true)
	}
	return b
}

// ParseReport decodes the output of Encode.
func ParseReport(b []byte) (Report, error) {
	d := wire.NewDecoder(b)
	kind := d.U8()
	r := Report{Version: d.Text(maxVersionBytes), HasKeys: d.Bool()}
	for range d.Count(uint64(d.U8()), contactBytes) {
		c := Contact{ID: d.BE64(), Instance: d.BE64(), Ago: time.Duration(d.BE64())}
		if c.Ago < 0 || c.Ago > maxAgo {
			d.Fail()
		}
		r.Heard = append(r.Heard, c)
	}
	r.IsDraining = d.Left() > 0
	if r.IsDraining && !d.Bool() {
		d.Fail()
	}
	if !d.Done() || kind != KindReport || len(r.Heard) > raft.MaxMembers {
		return Report{}, errReport
	}
	return r, nil
}
