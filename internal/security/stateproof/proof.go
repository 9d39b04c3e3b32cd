package stateproof

import (
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	saltBytes = 32
	// minRecordBytes is the length of a record with a key of one byte.
	minRecordBytes = tlog.MaxRecordBytes - tlog.MaxKeyBytes - tlog.MaxContentTypeBytes - tlog.MaxPrincipalBytes + 1
)

// A Proof is a state proof as it is sent. Nothing in it is verified.
type Proof struct {
	Checkpoint  string // a signed note
	Consistency []merkle.Hash
	Position    string
	Size        uint64 // of the state
	Sorted      uint64 // the parts cover the entries below it
	Entries     []Entry
	Hashes      []merkle.Hash // the multi-proof of Entries in the ledger tree
	Parts       []Part        // newest first
	Spans       []Span
	Values      []Value // by ascending seq
	Batches     []Run   // ascending: the batches of the results of ranges and histories, if values were requested
}

// An Entry is a leaf of the ledger tree.
type Entry struct {
	Record     []byte
	Descriptor []byte // only for a segment record
}

// A Part is what a proof shows of one segment or in-memory tree.
type Part struct {
	RecordSeq uint64 // of the entry with its descriptor

	Ordinals []uint64 // ascending; one for each record
	Records  [][]byte
	Hashes   []merkle.Hash

	BlockIndexes []uint64 // ascending; one for each block
	Blocks       []Block
	FilterSeq    uint64 // of the filter record; only with blocks
	BlockHashes  []merkle.Hash
}

// A Value is the content of a put. For an encrypted put, it is the plaintext.
type Value struct {
	Seq     uint64
	Subject string
	Salt    []byte // only with a subject
	Data    []byte
}

// Append appends the encoding of p to b.
func (p *Proof) Append(b []byte) []byte {
	b = slices.Grow(b, p.approximateBytes())
	b = appendHashes(wire.AppendBytes(append(b, version), []byte(p.Checkpoint)), p.Consistency)
	b = appendUint(appendUint(wire.AppendBytes(b, []byte(p.Position)), p.Size), p.Sorted)
	b = appendCount(b, p.Entries)
	for _, e := range p.Entries {
		b = append(wire.AppendBytes(b, e.Record), e.Descriptor...)
	}
	b = appendCount(appendHashes(b, p.Hashes), p.Parts)
	for i := range p.Parts {
		b = p.Parts[i].append(b)
	}
	b = appendCount(b, p.Spans)
	for _, s := range p.Spans {
		b = wire.AppendBytes(wire.AppendBytes(b, s.Start), s.End)
	}
	b = appendCount(b, p.Values)
	var seqs stepper
	for _, v := range p.Values {
		b = wire.AppendBytes(append(wire.AppendBytes(seqs.append(b, v.Seq), []byte(v.Subject)), v.Salt...), v.Data)
	}
	return appendRuns(b, p.Batches)
}

// approximateBytes estimates the size of the encoding, so that Append rarely copies it.
func (p *Proof) approximateBytes() int {
	const framing = 8 // for each item
	n := len(p.Checkpoint) + (len(p.Consistency)+len(p.Hashes))*merkle.HashSize
	for _, e := range p.Entries {
		n += framing + len(e.Record) + len(e.Descriptor)
	}
	for i := range p.Parts {
		part := &p.Parts[i]
		n += framing + (len(part.Hashes)+len(part.BlockHashes))*merkle.HashSize + len(part.Blocks)*(framing+BlockBytes)
		for _, record := range part.Records {
			n += framing + len(record)
		}
	}
	for _, v := range p.Values {
		n += framing + len(v.Subject) + len(v.Salt) + len(v.Data)
	}
	return n
}

func (p *Part) append(b []byte) []byte {
	var ordinals, indexes stepper
	b = appendCount(appendUint(b, p.RecordSeq), p.Records)
	for i, record := range p.Records {
		b = wire.AppendBytes(ordinals.append(b, p.Ordinals[i]), record)
	}
	b = appendCount(appendHashes(b, p.Hashes), p.Blocks)
	for i := range p.Blocks {
		b = append(indexes.append(b, p.BlockIndexes[i]), p.Blocks[i][:]...)
	}
	if len(p.Blocks) == 0 {
		return b
	}
	return appendHashes(appendUint(b, p.FilterSeq), p.BlockHashes)
}

// Decode decodes a proof. The result aliases b.
func Decode(b []byte) (*Proof, error) {
	d := newDecoder(b)
	d.FailIf(d.U8() != version)
	p := &Proof{Checkpoint: string(d.bytes()), Consistency: d.hashes(), Position: string(d.bytes()), Size: d.uint(), Sorted: d.uint()}
	p.Entries = decodeList(d, minRecordBytes, func(e *Entry, _ int) {
		e.Record = d.bytes()
		if len(e.Record) > 1 && tlog.Op(e.Record[1]) == tlog.OpSegment {
			e.Descriptor = d.Take(tlog.DescriptorSize)
		}
	})
	p.Hashes = d.hashes()
	p.Parts = decodeList(d, 4, func(part *Part, _ int) { part.decode(d) })
	p.Spans = decodeList(d, 2, func(s *Span, _ int) { *s = Span{d.bytes(), d.bytes()} })
	var seq uint64
	p.Values = decodeList(d, 3, func(v *Value, i int) {
		seq = d.step(i, seq)
		v.Seq, v.Subject = seq, string(d.bytes())
		if v.Subject != "" {
			v.Salt = d.Take(saltBytes)
		}
		v.Data = d.bytes()
	})
	p.Batches = d.runs()
	return p, d.end("proof")
}

func (p *Part) decode(d *decoder) {
	p.RecordSeq = d.uint()
	var last uint64
	p.Records = decodeList(d, minRecordBytes, func(record *[]byte, i int) {
		last = d.step(i, last)
		p.Ordinals, *record = append(p.Ordinals, last), d.bytes()
	})
	p.Hashes = d.hashes()
	p.Blocks = decodeList(d, BlockBytes, func(b *Block, i int) {
		last = d.step(i, last)
		p.BlockIndexes = append(p.BlockIndexes, last)
		d.Copy(b[:])
	})
	if len(p.Blocks) > 0 {
		p.FilterSeq, p.BlockHashes = d.uint(), d.hashes()
	}
}
