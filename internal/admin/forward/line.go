package forward

import (
	"bytes"
	"encoding/json"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/admin/history"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
)

// chunkBytes is how much of a large value is encoded at a time. As a multiple of 3, it needs no
// padding in base64.
const chunkBytes = 3 << 16

// An event is what the receiver gets. A Row has neither the name nor the salt of a subject, which
// would outlive an erasure at the receiver.
type event struct {
	ID string `json:"id"`
	history.Row
	Completeness string `json:"completeness"`
}

func newEvent(id string, row history.Row, isSigned bool) event {
	if isSigned {
		return event{ID: id, Row: row, Completeness: "signed"}
	}
	return event{ID: id, Row: row, Completeness: "proven"}
}

// A line is an encoded event. It never changes.
type line struct {
	chunks          [][]byte // of the text, which ends with a newline
	size            int      // of the text
	position        string
	time            time.Time // of the entry
	hasSubjectValue bool      // an erasure would remove a part of the text
}

// weight returns the line's share of maxQueuedBytes.
func (l line) weight() int64 { return min(int64(l.size), maxQueuedBytes) }

// encodeLine encodes an event. It encodes a large value in chunks, as the last field, because package
// json would allocate several times the value's size and keep its buffer.
func encodeLine(e event) (line, error) {
	hasValue := e.Value != nil || e.ValueBytes != nil
	l := line{position: e.ID, time: e.Time, hasSubjectValue: hasValue && e.SubjectID != ""}

	var largeField [][]byte
	switch {
	case e.Value != nil && len(*e.Value) > chunkBytes:
		largeField = encodeLastField("value", *e.Value, jsonenc.AppendEscaped)
		e.Value = nil
	case len(e.ValueBytes) > chunkBytes:
		largeField = encodeLastField("value_b64", e.ValueBytes, jsonenc.AppendStdBase64)
		e.ValueBytes = nil
	}

	var buffer bytes.Buffer
	encoder := json.NewEncoder(&buffer)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(&e); err != nil {
		return line{}, err
	}

	text := buffer.Bytes()
	if largeField != nil {
		text = bytes.TrimSuffix(text, []byte(endOfLine))
	}
	l.chunks = slices.Concat([][]byte{text}, largeField)
	for _, chunk := range l.chunks {
		l.size += len(chunk)
	}
	return l, nil
}

const endOfLine = "}\n"

// encodeLastField returns the chunks of a string field, from the comma before it to the end of the line.
func encodeLastField[T string | []byte](name string, value T, appendEncoded func([]byte, T) []byte) [][]byte {
	chunks := [][]byte{[]byte(`,"` + name + `":"`)}

	var encoded []byte
	for start := 0; start < len(value); start += chunkBytes {
		encoded = appendEncoded(encoded[:0], value[start:min(start+chunkBytes, len(value))])
		chunks = append(chunks, bytes.Clone(encoded))
	}
	return append(chunks, []byte(`"`+endOfLine))
}
