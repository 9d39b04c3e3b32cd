package httpapi

import (
	"encoding/base64"
	"slices"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/internal/server/feed"
)

// valuePiece is how much of a value is encoded at a time; a multiple of 3, so that base64 pieces join.
const valuePiece = 12 << 10

// Load gives the current entry its value, once the budget has room for it.
func (f *filtered) Load() error {
	if size := int(f.Entry().ValueSize); size > smallBytes && f.charged == 0 {
		f.unload() // of a memtable, which may be flushed during the wait
		f.Pause()
		if err := f.c.resp.reserveUnsent(size); err != nil {
			return err
		}
		f.charged = size
	}
	return f.Walk.Load()
}

// unload gives up the value of the current entry.
func (f *filtered) unload() {
	if f.piecewise != nil {
		f.piecewise.Close()
		f.piecewise = nil
	}
	f.c.resp.unsent.Shrink(int64(f.charged))
	f.Entry().Value, f.charged = nil, 0
}

// prepareValue finds what keeps the current entry's value from being sent. A large one is loaded while memory is plentiful. Else it is read
// twice, piece by piece: now for damage and for its encoding, and again as it is sent.
func (f *filtered) prepareValue() (err error) {
	size := int(f.Entry().ValueSize)
	switch {
	case f.piecewise != nil:
		return nil
	case size <= readBytes || f.charged > 0:
		return f.Load()
	case f.c.resp.unsent.GrowIfSpare(int64(size)):
		f.charged = size
		return f.Load()
	}
	value := feed.ValueOf(f.reader, f.Entry())
	f.unload()
	f.Pause()
	if err := f.c.resp.reserveUnsent(readBytes); err != nil {
		return err
	}
	f.piecewise, f.charged = value, readBytes
	f.text, err = value.IsUTF8()
	return err
}

// addValue encodes the current entry's value in pieces, so that a large one never stands whole in the buffer.
func (w *listWriter) addValue() error {
	f := w.from
	if err := f.prepareValue(); err != nil {
		return err
	}
	whole, text := f.Entry().Value, f.text
	if f.piecewise == nil {
		text = utf8.Valid(whole)
	}
	if text {
		w.buf = append(w.buf, `,"value":"`...)
	} else {
		w.buf = append(w.buf, `,"value_b64":"`...)
	}
	var err error
	if f.piecewise != nil {
		err = f.piecewise.Pieces(4*valuePiece, func(p []byte) error { return w.encode(p, text) })
	} else {
		err = w.encode(whole, text)
	}
	w.buf = append(w.buf, '"')
	return err
}

func (w *listWriter) encode(v []byte, text bool) error {
	for piece := range slices.Chunk(v, valuePiece) {
		if text {
			w.buf = appendEscaped(w.buf, piece)
		} else {
			w.buf = base64.StdEncoding.AppendEncode(w.buf, piece)
		}
		if err := w.spillIfLong(); err != nil {
			return err
		}
	}
	return nil
}
