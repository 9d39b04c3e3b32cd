package stateproof

import (
	"encoding/binary"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/merkle"
)

// MediaType is the content type of requests and proofs.
const MediaType = "application/vnd.scribe.state-proof"

const (
	version = 1
	// maxUint is the largest number that every verifier's language holds exactly.
	maxUint = 1<<53 - 1
	// maxSmallItems limits the lists whose items can take far more memory than their encoding.
	maxSmallItems = 1 << 18
)

// A decoder reads the types of the format.
type decoder struct {
	wire.Decoder
	exceeded string // the limit that has failed the decoder, if any
}

func newDecoder(b []byte) *decoder { return &decoder{Decoder: wire.NewDecoder(b)} }

// atMost fails if a number of things exceeds its limit.
func (d *decoder) atMost(n, most uint64, things string) {
	if n > most {
		d.failAtLimit(n, most, things)
	}
}

// failAtLimit is separate so that atMost is inlined.
func (d *decoder) failAtLimit(n, most uint64, things string) {
	if !d.Failed() {
		d.exceeded = fmt.Sprintf("%d %s, but the limit is %d", n, things, most)
	}
	d.Fail()
}

// limit reads the maximum number of results of a page.
func (d *decoder) limit() uint64 {
	n := d.uint()
	d.atMost(n, MaxLimit, "results per page")
	d.atLeastOne(n, "results per page")
	return n
}

func (d *decoder) atLeastOne(n uint64, things string) {
	if n == 0 && !d.Failed() {
		d.exceeded = "0 " + things + ", but the minimum is 1"
	}
	d.FailIf(n == 0)
}

// flags reads a byte into flags, from its least significant bit on.
func (d *decoder) flags(flags []*bool) {
	b := d.U8()
	for i, flag := range flags {
		*flag = b>>i&1 != 0
	}
	d.FailIf(b>>len(flags) != 0)
}

func packFlags(flags []*bool) (b byte) {
	for i, flag := range flags {
		b |= flagIf(*flag, 1<<i)
	}
	return b
}

func (d *decoder) string() string { return string(d.bytes()) }

func (d *decoder) uint() uint64 {
	start := d.Offset()
	n := d.Uvarint()
	length := d.Offset() - start
	d.atMost(n, maxUint, "as a number")
	d.FailIf(length > 1 && n>>(7*(length-1)) == 0)
	return n
}

func (d *decoder) bytes() []byte { return d.Take(d.uint()) }

// step reads element i of an ascending list, given the element before it.
func (d *decoder) step(i int, previous uint64) uint64 {
	n := d.uint()
	if i > 0 {
		n += previous + 1
	}
	d.FailIf(n > maxUint)
	return n
}

func (d *decoder) hashes() []merkle.Hash {
	return decodeList(d, merkle.HashSize, func(h *merkle.Hash, _ int) { d.Copy(h[:]) })
}

func (d *decoder) runs() []Run {
	var end uint64
	return decodeList(d, 2, func(r *Run, _ int) {
		r.First = end + d.uint()
		r.End = r.First + d.uint()
		end = r.End
		d.atMost(end, maxUint, "as the end of a run")
	})
}

// decodeList reads a list whose items take at least minBytes each, which bounds its allocation.
func decodeList[T any](d *decoder, minBytes int, read func(item *T, i int)) []T {
	n := d.Count(d.uint(), minBytes)
	if minBytes < merkle.HashSize {
		d.atMost(uint64(n), maxSmallItems, "items in a list")
	}
	if n == 0 || d.Failed() {
		return nil
	}
	items := make([]T, n)
	for i := 0; i < n && !d.Failed(); i++ {
		read(&items[i], i)
	}
	return items
}

// end returns an error unless the input was well-formed, within the limits, and read completely.
func (d *decoder) end(what string) error {
	if d.exceeded != "" {
		return fmt.Errorf("malformed %s: it has %s", what, d.exceeded)
	}
	if !d.Done() {
		return fmt.Errorf("malformed %s at byte %d", what, d.Offset())
	}
	return nil
}

// endRequest is like end for a request, which can be well-formed and still exceed a limit.
func (d *decoder) endRequest(what string) error {
	if d.exceeded != "" {
		return fmt.Errorf("the %s has %s", what, d.exceeded)
	}
	return d.end(what)
}

func appendUint(b []byte, n uint64) []byte { return binary.AppendUvarint(b, n) }

func appendCount[T any](b []byte, list []T) []byte { return appendUint(b, uint64(len(list))) }

func appendHashes(b []byte, hashes []merkle.Hash) []byte {
	b = appendCount(b, hashes)
	for i := range hashes {
		b = append(b, hashes[i][:]...)
	}
	return b
}

func appendRuns(b []byte, runs []Run) []byte {
	b = appendCount(b, runs)
	var end uint64
	for _, r := range runs {
		b, end = appendUint(appendUint(b, r.First-end), r.End-r.First), r.End
	}
	return b
}

// A stepper encodes an ascending list of numbers.
type stepper struct{ next uint64 }

func (s *stepper) append(b []byte, n uint64) []byte {
	b, s.next = appendUint(b, n-s.next), n+1
	return b
}
