package httpapi

import (
	"bytes"
	"encoding/json"
	"slices"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/internal/server/feed"
)

// valueChunkSize is how much of a value is encoded at a time. It is a multiple of 3, so that base64
// chunks can be concatenated.
const valueChunkSize = 12 << 10

// Load loads the value of the current entry, after reserving memory for it.
func (f *filteredWalk) Load() error {
	if size := int(f.Entry().ValueSize); size > smallBytes && f.reserved == 0 {
		f.releaseValue() // the value may be in a memtable that is flushed during the wait
		f.Pause()
		if err := f.c.resp.reserveUnsent(size); err != nil {
			return err
		}
		f.reserved = size
	}
	return f.Walk.Load()
}

// releaseValue drops the value of the current entry and releases its memory.
func (f *filteredWalk) releaseValue() {
	if f.chunked != nil {
		f.chunked.Close()
		f.chunked = nil
	}
	f.c.resp.unsent.Shrink(int64(f.reserved))
	f.Entry().Value, f.reserved = nil, 0
}

// prepareValue detects errors in the current entry's value before any of it is sent. A large value
// is loaded if memory is plentiful. Otherwise the value is read twice, in chunks. The first read
// checks for corruption and chooses the encoding, and the second read sends the value.
func (f *filteredWalk) prepareValue() (err error) {
	size := int(f.Entry().ValueSize)
	switch {
	case f.chunked != nil:
		return nil
	case size <= streamedValueBytes || f.reserved > 0:
		return f.Load()
	case f.c.resp.unsent.GrowIfSpare(int64(size)):
		f.reserved = size
		return f.Load()
	}
	value := feed.ValueOf(f.reader, f.Entry())
	f.releaseValue()
	f.Pause()
	if err := f.c.resp.reserveUnsent(streamedValueBytes); err != nil {
		return err
	}
	f.chunked, f.reserved = value, streamedValueBytes
	f.isText, err = value.IsUTF8()
	return err
}

// prepareValue prepares the current entry's value. Only a whole value can be checked for JSON.
func (w *listWriter) prepareValue() error {
	if w.asJSON {
		return w.walk.Load()
	}
	return w.walk.prepareValue()
}

// canEmbed reports whether value is JSON that a reader can recover byte for byte from the "json"
// field of an entry. Surrounding whitespace would be lost, and a line break would end a line.
func canEmbed(value []byte, oneLine bool) bool {
	return len(bytes.TrimSpace(value)) == len(value) && !(oneLine && bytes.ContainsAny(value, "\r\n")) &&
		json.Valid(value) && utf8.Valid(value)
}

func (w *listWriter) embedValue(value []byte) error {
	w.buf = append(w.buf, `,"json":`...)
	for chunk := range slices.Chunk(value, valueChunkSize) {
		w.buf = append(w.buf, chunk...)
		if err := w.flushIfFull(); err != nil {
			return err
		}
	}
	return nil
}

// addValue encodes the current entry's value in chunks, so that the buffer never holds all of a
// large value.
func (w *listWriter) addValue() error {
	f := w.walk
	if err := w.prepareValue(); err != nil {
		return err
	}
	whole, text := f.Entry().Value, f.isText
	if w.asJSON && canEmbed(whole, w.ndjson) {
		return w.embedValue(whole)
	}
	if f.chunked == nil {
		text = utf8.Valid(whole)
	}
	if text {
		w.buf = append(w.buf, `,"value":"`...)
	} else {
		w.buf = append(w.buf, `,"value_b64":"`...)
	}
	var err error
	if f.chunked != nil {
		err = f.chunked.ForEachChunk(4*valueChunkSize, func(p []byte) error { return w.encodeValue(p, text) })
	} else {
		err = w.encodeValue(whole, text)
	}
	w.buf = append(w.buf, '"')
	return err
}

func (w *listWriter) encodeValue(v []byte, text bool) error {
	for chunk := range slices.Chunk(v, valueChunkSize) {
		if text {
			w.buf = appendEscaped(w.buf, chunk)
		} else {
			w.buf = appendStdBase64(w.buf, chunk)
		}
		if err := w.flushIfFull(); err != nil {
			return err
		}
	}
	return nil
}
