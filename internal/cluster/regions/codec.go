package regions

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/raft"
)

// The first byte of each request that a Monitor handles.
const (
	KindNote   = 25
	KindSurvey = 26
)

const (
	rowBytes = 8*8 + 3
	// maxAge keeps sums of durations from overflowing.
	maxAge = 100 * 365 * 24 * time.Hour
)

var errRequest = errors.New("regions: malformed request")

// Checkpoint is the newest signed checkpoint that a member has seen.
type Checkpoint struct {
	Seen bool // false if there is none
	Size uint64
	Age  time.Duration // time since it arrived
}

// A note is a member's report to the leader. Numbers are big-endian and durations are nanoseconds:
//
//	kind u8 = 25 · term u64 · preference u64 · rank u8 · fit u8 · chosen u8
//	· checkpoint (seen u8 · size u64 · age u64)
type note struct {
	term       uint64
	preference uint64 // hash of its Options.Preferred
	rank       uint8  // its region's position in that list
	fit        bool   // it is able to lead
	chosen     bool   // it transferred leadership to this term's leader at an operator's request
	checkpoint Checkpoint
}

// A survey is the leader's report to all members:
//
//	kind u8 = 26 · term u64 · commit u64 · held u64 · count u8
//	rows (id u64 · instance u64 · match u64 · entries u64 · bytes u64 · age u64
//	      · at least u8 · differs u8 · checkpoint)
type survey struct {
	term, commit uint64
	held         time.Duration // see Monitor.holdRemaining
	rows         []row
}

// row is one member in a survey.
type row struct {
	id, instance uint64
	match        uint64 // the last committed entry it acknowledged to any leader, or 0 if unknown
	lag          lag
	differs      bool // it is a voter whose preferred regions differ from the leader's
	checkpoint   Checkpoint
}

func (n note) encode() []byte {
	b := append(appendNumbers([]byte{KindNote}, n.term, n.preference), n.rank)
	return appendCheckpoint(wire.AppendBool(wire.AppendBool(b, n.fit), n.chosen), n.checkpoint)
}

func parseNote(b []byte) (note, error) {
	d := wire.NewDecoder(b)
	kind := d.U8()
	n := note{term: d.BE64(), preference: d.BE64(), rank: d.U8(), fit: d.Bool(), chosen: d.Bool(), checkpoint: readCheckpoint(&d)}
	if !d.Done() || kind != KindNote {
		return note{}, errRequest
	}
	return n, nil
}

func (s survey) encode() []byte {
	b := append(appendNumbers([]byte{KindSurvey}, s.term, s.commit, uint64(s.held)), byte(len(s.rows)))
	for _, r := range s.rows {
		b = appendNumbers(b, r.id, r.instance, r.match, r.lag.entries, r.lag.bytes, uint64(r.lag.age))
		b = appendCheckpoint(wire.AppendBool(wire.AppendBool(b, r.lag.atLeast), r.differs), r.checkpoint)
	}
	return b
}

func parseSurvey(b []byte) (survey, error) {
	d := wire.NewDecoder(b)
	kind := d.U8()
	s := survey{term: d.BE64(), commit: d.BE64(), held: readAge(&d)}
	for range d.Count(uint64(d.U8()), rowBytes) {
		s.rows = append(s.rows, row{id: d.BE64(), instance: d.BE64(), match: d.BE64(),
			lag:     lag{entries: d.BE64(), bytes: d.BE64(), age: readAge(&d), atLeast: d.Bool()},
			differs: d.Bool(), checkpoint: readCheckpoint(&d)})
	}
	if !d.Done() || kind != KindSurvey || len(s.rows) > raft.MaxMembers {
		return survey{}, errRequest
	}
	return s, nil
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, v := range numbers {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	return b
}

func appendCheckpoint(b []byte, c Checkpoint) []byte {
	return appendNumbers(wire.AppendBool(b, c.Seen), c.Size, uint64(min(max(c.Age, 0), maxAge)))
}

func readCheckpoint(d *wire.Decoder) Checkpoint {
	return Checkpoint{Seen: d.Bool(), Size: d.BE64(), Age: readAge(d)}
}

func readAge(d *wire.Decoder) time.Duration {
	age := d.BE64()
	if age > uint64(maxAge) {
		d.Fail()
	}
	return time.Duration(age)
}
