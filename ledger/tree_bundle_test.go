package ledger

import (
	"bytes"
	"encoding/binary"
	"errors"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// bundle reads an entry bundle of random width and compares it with the model.
func (x *machine) bundle(t *rapid.T) {
	index := x.drawSeq(t) / merkle.TileWidth
	most := merkle.TileWidthAt(0, index, x.m.size())
	width := rapid.IntRange(1, merkle.TileWidth).Draw(t, "width")
	got, err := x.l.AppendBundle([]byte("before"), index, width)
	if width > most {
		if !errors.Is(err, merkle.ErrRange) {
			t.Fatalf("bundle %d of %d entries, of which there are %d: %v", index, width, most, err)
		}
		return
	}
	want := []byte("before")
	for _, e := range x.m.entries[index*merkle.TileWidth:][:width] {
		e.Sum()
		record, rerr := tlog.AppendRecord(nil, &e.Record)
		if rerr != nil {
			t.Fatal(rerr)
		}
		want = append(binary.BigEndian.AppendUint16(want, uint16(len(record))), record...)
	}
	if err != nil || !bytes.Equal(got, want) {
		t.Fatalf("bundle %d of %d entries: %d bytes, %v; want %d", index, width, len(got), err, len(want))
	}
}
