package listwire

import (
	"encoding/binary"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/merkle"
)

// Limits of a list of writes.
const (
	MaxWrites      = 256
	MaxWritesBytes = 1 << 20
)

// WriteHeaders names the elements of Write.Headers. It must not be modified.
var WriteHeaders = [...]string{"Idempotency-Key", "X-Scribe-Idempotency-Retention", "Content-Type", "If-Match", "If-None-Match",
	"X-Scribe-If-Unchanged-Since", "X-Scribe-Subject", "X-Scribe-No-Subject", "X-Scribe-Inherit-Subject"}

// A Kind is the request that a write stands for.
type Kind uint8

// The kinds of writes.
const (
	Put    Kind = iota
	Delete      // has no value
	Batch       // has no key; the value is the body of POST /v1/batch
)

// A Write stands for one request.
type Write struct {
	Kind       Kind
	Key, Value []byte
	Headers    [len(WriteHeaders)]string // an empty header is absent
}

// AppendWrite appends an item of a list of writes.
func AppendWrite(b []byte, w *Write) []byte {
	b = wire.AppendBytes(wire.AppendBytes(append(b, byte(w.Kind)), w.Key), w.Value)
	for _, value := range w.Headers {
		b = wire.AppendBytes(b, value)
	}
	return b
}

// DecodeWrites calls each for every write of a list, and returns its first error.
func DecodeWrites(b []byte, each func(*Write) error) error {
	var w Write
	return decodeAll(b, func(d *decoder) {
		w.Kind, w.Key, w.Value = Kind(d.U8()), d.bytes(), d.bytes()
		d.FailIf(w.Kind > Batch || (w.Kind == Delete && len(w.Value) > 0) || (w.Kind == Batch && len(w.Key) > 0))
		for i := range w.Headers {
			if value := d.bytes(); string(value) != w.Headers[i] { // Most headers repeat.
				w.Headers[i] = string(value)
			}
		}
	}, func() error { return each(&w) })
}

// A Result is the receipt of a write, or its problem.
type Result struct {
	Status int // 0 for the receipt of a put or delete, and 201 for that of a batch
	// Seq is that of the receipt. With HasSeq, it is the X-Scribe-Seq of the problem.
	Seq uint64
	// IsReplayed marks a receipt of an earlier request. Older decoders reject the mark.
	IsReplayed bool

	Time        int64 // microseconds since the Unix epoch
	Leaf        merkle.Hash
	Size        uint64
	Principal   []byte
	IsEncrypted bool

	HasSeq    bool
	SubjectID []byte // X-Scribe-Subject-Id
	Document  []byte // the problem, or the receipt of a batch, in JSON
}

// replayMark precedes a receipt that is a replay. No result has this status.
const replayMark = 1

// AppendResult appends an item of a list of results.
func AppendResult(b []byte, r *Result) []byte {
	if r.IsReplayed {
		b = append(b, replayMark)
	}
	b = appendUint(appendUint(b, uint64(r.Status)), r.Seq)
	if r.Status != 0 {
		return wire.AppendBytes(wire.AppendBytes(wire.AppendBool(b, r.HasSeq), r.SubjectID), r.Document)
	}
	b = append(binary.AppendVarint(b, r.Time), r.Leaf[:]...)
	return wire.AppendBool(wire.AppendBytes(appendUint(b, r.Size), r.Principal), r.IsEncrypted)
}

// DecodeResults calls each for every result of a list, and returns its first error.
func DecodeResults(b []byte, each func(*Result) error) error {
	var r Result
	return decodeAll(b, func(d *decoder) {
		status := d.Uvarint()
		isReplayed := status == replayMark
		if isReplayed {
			status = d.Uvarint()
			d.FailIf(status != 0 && status != http.StatusCreated)
		}
		r = Result{Status: int(status), Seq: d.Uvarint(), IsReplayed: isReplayed}
		if status != 0 {
			d.FailIf((status < http.StatusBadRequest && status != http.StatusCreated) || status > 599)
			r.HasSeq, r.SubjectID, r.Document = d.Bool(), d.bytes(), d.bytes()
			return
		}
		r.Time = d.Varint()
		d.Copy(r.Leaf[:])
		r.Size, r.Principal, r.IsEncrypted = d.Uvarint(), d.bytes(), d.Bool()
	}, func() error { return each(&r) })
}

// Proofs precedes the results of a list with the parameter prove. An empty proof is absent.
type Proofs struct {
	Answer, State []byte
	Portable      []string // none, or one for each receipt of a put or delete
}

// Append appends the encoding of p to b.
func (p *Proofs) Append(b []byte) []byte {
	b = appendUint(wire.AppendBytes(wire.AppendBytes(b, p.Answer), p.State), uint64(len(p.Portable)))
	for _, text := range p.Portable {
		b = wire.AppendBytes(b, text)
	}
	return b
}

// CutProofs decodes the Proofs at the start of b, and returns the rest, which is empty if they are malformed.
func CutProofs(b []byte) (p Proofs, rest []byte) {
	d := &decoder{wire.NewDecoder(b)}
	p.Answer, p.State = d.bytes(), d.bytes()
	n := d.Uvarint()
	for d.FailIf(n > MaxWrites); n > 0 && !d.Failed(); n-- {
		p.Portable = append(p.Portable, string(d.bytes()))
	}
	if d.Failed() {
		return Proofs{}, nil
	}
	return p, b[d.Offset():]
}
