package audit

import (
	"bytes"
	"errors"

	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// Forgery describes a one-byte change to a segment file that alters one byte of a value.
type Forgery struct {
	Segment  string
	Block    uint64 // offset of the entry's block
	Seq      uint64
	Key      []byte
	Was, Now []byte // the value before and after
	Offset   uint64 // of the byte in the file
	From, To byte
}

// ErrNothingToForge indicates that no value in the file can be altered by changing one byte.
var ErrNothingToForge = errors.New("no value in this file can be altered by changing one byte")

// maxForged is the longest value that Forge considers, so that the change is easy to see.
const maxForged = 256

// Forge changes one byte of a segment file to alter one value, and recomputes the checksums as an
// attacker who knows the format would. It alters a value of key, or the first suitable value if key
// is nil. It is meant for demonstrations and tests.
func Forge(file, key []byte) (*Forgery, error) {
	t, err := sstable.Open(segfile.NewBytesSource("", file), sstable.Options{})
	if err != nil {
		return nil, err
	}
	it := t.ByOrdinal(sstable.ScanOptions{NoFill: true})
	for ordinal := uint64(0); it.Next(); ordinal++ {
		e := it.Entry()
		if e.Op != tlog.OpPut || len(e.Value) == 0 || len(e.Value) > maxForged || (key != nil && !bytes.Equal(e.Key, key)) || !isText(e.Value) {
			continue
		}
		block, err := t.BlockOf(ordinal)
		if err != nil {
			return nil, err
		}
		// prefer digits: a changed amount is more striking than a typo
		for _, highest := range []byte{'9', 'z'} {
			if f := forgeIn(t, file, block, ordinal, e, highest); f != nil {
				return f, nil
			}
		}
	}
	return nil, errors.Join(it.Err(), ErrNothingToForge)
}

func isText(b []byte) bool {
	return !bytes.ContainsFunc(b, func(r rune) bool { return r < ' ' || r > '~' })
}

// forgeIn tries each byte of block whose value is at most highest. It skips bytes that
// decompression copies to several places.
func forgeIn(t *sstable.Table, file []byte, block *sstable.BlockInfo, ordinal uint64, e *sstable.Entry, highest byte) *Forgery {
	was, _ := entriesOf(t, block)
	at := ordinal - block.FirstOrdinal
	for i := block.Offset + segfile.BlockOverhead; i < block.Offset+block.StoredBytes; i++ {
		from := file[i]
		to := nextChar(from)
		if to == from || from > highest || !bytes.Contains(e.Value, []byte{from}) {
			continue
		}
		file[i] = to
		segfile.ResealBlock(file, block.Offset)
		now, err := entriesOf(t, block)
		if err == nil && differsInOneByte(was, now, at) {
			return &Forgery{Segment: t.Info().ID, Block: block.Offset, Seq: e.Seq, Key: e.Key, Was: was[at].Value, Now: now[at].Value, Offset: i,
				From: from, To: to}
		}
		file[i] = from
	}
	segfile.ResealBlock(file, block.Offset)
	return nil
}

// nextChar returns the next digit or letter, wrapping around at the end of its range.
func nextChar(c byte) byte {
	for _, r := range []string{"09", "az", "AZ"} {
		switch {
		case c == r[1]:
			return r[0]
		case c >= r[0] && c < r[1]:
			return c + 1
		}
	}
	return c
}

func entriesOf(t *sstable.Table, b *sstable.BlockInfo) (out []sstable.Entry, err error) {
	it := t.ByOrdinal(sstable.ScanOptions{From: b.FirstOrdinal, NoFill: true})
	for range b.Entries {
		if !it.Next() {
			return nil, it.Err()
		}
		out = append(out, *it.Entry())
	}
	return out, nil
}

// differsInOneByte reports whether the only difference is one byte in the value at index at.
func differsInOneByte(was, now []sstable.Entry, at uint64) bool {
	if len(was) != len(now) {
		return false
	}
	for i := range was {
		a, b := &was[i], &now[i]
		same := a.Op == b.Op && a.Seq == b.Seq && a.Time == b.Time && bytes.Equal(a.Key, b.Key) && a.ContentType == b.ContentType &&
			a.Principal == b.Principal
		if !same || (uint64(i) == at) == bytes.Equal(a.Value, b.Value) || len(a.Value) != len(b.Value) {
			return false
		}
	}
	changed := 0
	for i, c := range was[at].Value {
		if c != now[at].Value[i] {
			changed++
		}
	}
	return changed == 1 && isText(now[at].Value)
}
