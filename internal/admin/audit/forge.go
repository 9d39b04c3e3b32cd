package audit

import (
	"bytes"
	"errors"

	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// Forgery is one byte of a segment's file that was changed, and with it one byte of a value.
type Forgery struct {
	Segment  string
	Block    uint64 // offset of the entry's block
	Seq      uint64
	Key      []byte
	Was, Now []byte // the value
	Offset   uint64 // of the byte in the file
	From, To byte
}

// ErrNothingToForge says that a file has no value that can be changed by one byte.
var ErrNothingToForge = errors.New("no value here can be changed by one byte")

// maxForged bounds the values that are considered: a short one shows what has changed.
const maxForged = 256

// Forge changes one byte of a segment's file so that one value is another, and makes the checksums right, as somebody would who knows
// the format. It is for demonstrations and tests. The value is that of a key, or of the first entry that will do when key is nil.
func Forge(file, key []byte) (*Forgery, error) {
	t, err := sstable.Open(segfile.NewBytesSource("", file), sstable.Options{})
	if err != nil {
		return nil, err
	}
	it := t.ByOrdinal(sstable.ScanOptions{NoFill: true})
	for ordinal := uint64(0); it.Next(); ordinal++ {
		e := it.Entry()
		if e.Op != tlog.OpPut || len(e.Value) == 0 || len(e.Value) > maxForged || key != nil && !bytes.Equal(e.Key, key) || !isText(e.Value) {
			continue
		}
		block, err := t.BlockOf(ordinal)
		if err != nil {
			return nil, err
		}
		for _, highest := range []byte{'9', 'z'} { // another amount shows more than a typo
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

// forgeIn tries the bytes of a block, up to a highest one. Compression may repeat a byte in several places: such a byte will not do.
func forgeIn(t *sstable.Table, file []byte, block *sstable.BlockInfo, ordinal uint64, e *sstable.Entry, highest byte) *Forgery {
	was, _ := entriesOf(t, block)
	at := ordinal - block.FirstOrdinal
	for i := block.Offset + segfile.BlockOverhead; i < block.Offset+block.StoredBytes; i++ {
		from := file[i]
		to := neighbour(from)
		if to == from || from > highest || !bytes.Contains(e.Value, []byte{from}) {
			continue
		}
		file[i] = to
		segfile.ResealBlock(file, block.Offset)
		now, err := entriesOf(t, block)
		if err == nil && onlyOne(was, now, at) {
			return &Forgery{Segment: t.Info().ID, Block: block.Offset, Seq: e.Seq, Key: e.Key, Was: was[at].Value, Now: now[at].Value, Offset: i,
				From: from, To: to}
		}
		file[i] = from
	}
	segfile.ResealBlock(file, block.Offset)
	return nil
}

// neighbour turns a digit or a letter into the next one, and the last one into the first.
func neighbour(c byte) byte {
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

// onlyOne says that one value differs in one byte, and nothing else.
func onlyOne(was, now []sstable.Entry, at uint64) bool {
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
