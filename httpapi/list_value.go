package httpapi

import (
	"bytes"
	"encoding/json"
	"slices"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
)

// valueChunkSize is how much of a value is encoded at a time. It is a multiple of 3, so that base64
// chunks can be concatenated.
const valueChunkSize = 12 << 10

// Load loads the value of the current entry, after reserving memory for it, and decrypts it if
// necessary. An erased value or a missing key is not an error.
func (f *filteredWalk) Load() (err error) {
	e := f.Entry()
	if !f.c.subjects.applies(e) {
		return f.loadStored(1)
	}
	if e.ValueSize > smallBytes { // not worth loading if it is erased
		err = f.describe()
	}
	if err != nil || f.isUnreadable() || (f.protected != nil && f.protected.isDecrypted()) {
		return err
	}
	if err := f.loadStored(2); err != nil {
		return err
	}
	f.Pause() // the key store may be slow
	f.protected, err = f.c.subjects.decrypt(e)
	return err
}

// describe sets f.protected if the current entry is encrypted. It does not need the key store.
func (f *filteredWalk) describe() (err error) {
	if f.protected == nil && f.c.subjects.applies(f.Entry()) {
		f.protected, err = f.c.subjects.describe(f.Entry())
	}
	return err
}

// isUnreadable reports whether the current value is known to be erased, or to lack its key.
func (f *filteredWalk) isUnreadable() bool {
	return f.protected != nil && (f.protected.isErased || f.protected.missing != nil)
}

// value returns the value that Load has loaded.
func (f *filteredWalk) value() []byte {
	if f.protected != nil {
		return f.protected.Value
	}
	return f.Entry().Value
}

// loadStored loads the value as it is stored, after reserving memory for the given number of copies.
func (f *filteredWalk) loadStored(copies int) error {
	if size := int(f.Entry().ValueSize); size > smallBytes && f.reserved == 0 {
		f.releaseValue() // the value may be in a memtable that is flushed during the wait
		f.Pause()
		if err := f.c.resp.reserveUnsent(copies * size); err != nil {
			return err
		}
		f.reserved = copies * size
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
	f.Entry().Value, f.protected, f.reserved = nil, nil, 0
}

// prepareValue detects errors in the current entry's value before any of it is sent. A large value
// is loaded if memory is plentiful. Otherwise the value is read twice, in chunks. The first read
// checks for corruption and chooses the encoding, and the second read sends the value. Only
// a whole value can be decrypted.
func (f *filteredWalk) prepareValue() (err error) {
	size := int(f.Entry().ValueSize)
	switch {
	case f.chunked != nil:
		return nil
	case size <= streamedValueBytes || f.reserved > 0 || f.c.subjects.applies(f.Entry()):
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

// prepareEntry performs every step that can fail before the current entry is sent. With json=1 it
// loads the value, because only a whole value can be validated as JSON.
func (w *listWriter) prepareEntry() error {
	switch {
	case !w.values:
		return w.walk.describe()
	case w.asJSON:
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

// addBytes adds a value, or a part of one, without encoding it.
func (w *listWriter) addBytes(value []byte) error {
	for chunk := range slices.Chunk(value, valueChunkSize) {
		w.buf = append(w.buf, chunk...)
		if err := w.flushIfFull(); err != nil {
			return err
		}
	}
	return nil
}

// addValue encodes the prepared value in chunks, so that the buffer never holds all of a large value.
func (w *listWriter) addValue() error {
	f := w.walk
	whole, text := f.value(), f.isText
	if w.asJSON && canEmbed(whole, w.ndjson) {
		w.buf = append(w.buf, `,"json":`...)
		return w.addBytes(whole)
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
			w.buf = jsonenc.AppendEscaped(w.buf, chunk)
		} else {
			w.buf = jsonenc.AppendStdBase64(w.buf, chunk)
		}
		if err := w.flushIfFull(); err != nil {
			return err
		}
	}
	return nil
}
