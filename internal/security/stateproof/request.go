package stateproof

import (
	"sort"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/tlog"
)

// The limits of a request.
const (
	MaxRequestBytes = 2 << 20
	MaxKeys         = 1000
	MaxRanges       = 16 // also of histories
	MaxLimit        = 10_000
	maxRuns         = 4096
)

const (
	flagValues      = 1
	flagWholeLedger = 2
	flagReverse     = 1
)

// A Request asks for a state proof.
type Request struct {
	Values bool
	// WholeLedger requires a checkpoint of the whole ledger. Otherwise the checkpoint need only cover
	// the newest version of each requested key.
	WholeLedger bool
	AtLeast     uint64 // the minimum size of the checkpoint
	AsOf        uint64 // the size of the state; 0 for that of the checkpoint
	Held        Held
	Keys        [][]byte
	Ranges      []Range
	Histories   []History
}

// A Span is the keys in [Start, End). An empty End is unbounded.
type Span struct{ Start, End []byte }

// A Range asks for the newest versions in a span. The proof may end after Limit live keys.
type Range struct {
	Span
	Limit   uint64
	Reverse bool // the proof starts at the end of the span
}

// A History asks for the newest Limit versions of a key.
type History struct {
	Key   []byte
	Limit uint64
}

// Held names what a client has verified, so that a proof can omit it.
type Held struct {
	Pin  uint64 // the size of the checkpoint with which to prove consistency; 0 for none
	Runs []Run  // ascending
}

// A Run is the seqs in [First, End).
type Run struct{ First, End uint64 }

// AppendSeq adds a seq to the end of runs.
func AppendSeq(runs []Run, seq uint64) []Run {
	if last := len(runs) - 1; last >= 0 && runs[last].End == seq {
		runs[last].End++
		return runs
	}
	return append(runs, Run{seq, seq + 1})
}

// CountSeqs returns the number of seqs in runs.
func CountSeqs(runs []Run) (n uint64) {
	for _, r := range runs {
		n += r.End - r.First
	}
	return n
}

// findRun returns the run that contains seq, or the zero Run.
func findRun(runs []Run, seq uint64) Run {
	if i := sort.Search(len(runs), func(i int) bool { return runs[i].End > seq }); i < len(runs) && runs[i].First <= seq {
		return runs[i]
	}
	return Run{}
}

// Has reports whether the client holds the entry seq.
func (h *Held) Has(seq uint64) bool { return findRun(h.Runs, seq) != Run{} }

// Append appends the encoding of h to b.
func (h *Held) Append(b []byte) []byte { return appendRuns(appendUint(b, h.Pin), h.Runs) }

// ParseHeld decodes the result of Held.Append. Empty input holds nothing.
func ParseHeld(b []byte) (h Held, _ error) {
	if len(b) == 0 {
		return h, nil
	}
	d := newDecoder(b)
	h = Held{Pin: d.uint(), Runs: d.runs()}
	d.atMost(uint64(len(h.Runs)), maxRuns, "runs")
	return h, d.endRequest("view")
}

// Append appends the encoding of r to b. Sizes beyond the format's range become its largest number.
func (r *Request) Append(b []byte) []byte {
	b = append(b, version, flagIf(r.Values, flagValues)|flagIf(r.WholeLedger, flagWholeLedger))
	b = appendUint(appendUint(b, min(r.AtLeast, maxUint)), min(r.AsOf, maxUint))
	b = appendCount(wire.AppendBytes(b, r.Held.Append(nil)), r.Keys)
	for _, key := range r.Keys {
		b = wire.AppendBytes(b, key)
	}
	b = appendCount(b, r.Ranges)
	for _, x := range r.Ranges {
		b = appendUint(wire.AppendBytes(wire.AppendBytes(append(b, flagIf(x.Reverse, flagReverse)), x.Start), x.End), x.Limit)
	}
	b = appendCount(b, r.Histories)
	for _, h := range r.Histories {
		b = appendUint(wire.AppendBytes(b, h.Key), h.Limit)
	}
	return b
}

func flagIf(isSet bool, flag byte) byte {
	if isSet {
		return flag
	}
	return 0
}

// ParseRequest decodes a request and checks its limits. The result aliases b.
func ParseRequest(b []byte) (r Request, err error) {
	d := newDecoder(b)
	d.FailIf(d.U8() != version)
	flags := d.U8()
	d.FailIf(flags&^(flagValues|flagWholeLedger) != 0)
	r = Request{Values: flags&flagValues != 0, WholeLedger: flags&flagWholeLedger != 0, AtLeast: d.uint(), AsOf: d.uint()}
	if r.Held, err = ParseHeld(d.bytes()); err != nil {
		return r, err
	}
	key := func() []byte {
		k := d.bytes()
		d.atMost(uint64(len(k)), tlog.MaxKeyBytes, "bytes in a key")
		d.atLeastOne(uint64(len(k)), "bytes in a key")
		return k
	}
	r.Keys = decodeAtMost(d, MaxKeys, "keys", key)
	r.Ranges = decodeAtMost(d, MaxRanges, "ranges", func() Range {
		flags := d.U8()
		x := Range{Span{d.bytes(), d.bytes()}, d.limit(), flags == flagReverse}
		d.atMost(uint64(max(len(x.Start), len(x.End))), tlog.MaxKeyBytes+1, "bytes in a bound of a range")
		d.FailIf(flags > flagReverse || x.isEmpty())
		return x
	})
	r.Histories = decodeAtMost(d, MaxRanges, "histories", func() History { return History{key(), d.limit()} })
	return r, d.endRequest("request")
}

func decodeAtMost[T any](d *decoder, most uint64, things string, read func() T) (items []T) {
	n := d.uint()
	for d.atMost(n, most, things); n > 0 && !d.Failed(); n-- {
		items = append(items, read())
	}
	return items
}
