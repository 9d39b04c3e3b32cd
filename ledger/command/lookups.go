package command

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/wire"
)

// A Lookup is the result of looking up a key's newest version.
type Lookup struct {
	Exists bool // the key has a version
	Live   bool // the version is a put, not a tombstone
	Seq    uint64
}

// Lookups holds the newest versions, among the first Size entries, of the keys on which a write's
// outcome depends. They are looked up before the write is proposed and are carried in the command.
// A replica that applies the command then examines only entries from Size on. Older entries may be
// only in the object store, which is slow and may be unavailable.
//
// The entries below Size had been applied on the member that did the lookups, so they are committed
// and identical on every member. It therefore does not matter which member did the lookups, or
// when.
//
// Lookups are trusted, because they come from a cluster member and Raft tolerates only crash
// faults, not Byzantine ones. A member with undetected divergence would mislead all replicas
// equally.
type Lookups struct {
	Size uint64
	// Newest has one element per op that depends on its key, followed by one per check. It is empty
	// if there are no lookups. For a range check, it holds any one entry that violates the check.
	Newest []Lookup
	// Balances has one element per op that reads a balance, unless Newest is empty.
	Balances []Balance
	// KeysUnusedBelow is a seq below which no entry retains an unexpired idempotency key that the
	// write matches. It is encoded only for a write with a retention.
	KeysUnusedBelow uint64
}

// lookupsVersion is the version of the lookups encoding. A command without lookups omits it.
const lookupsVersion = 1

// Encoded lookup states.
const (
	lookupAbsent byte = iota
	lookupTombstone
	lookupLive
)

var errLookups = errors.New("ledger: lookups do not match the command")

// Dependent returns the number of ops whose outcome depends on their key.
func Dependent(ops []Op) (n int) {
	for i := range ops {
		if ops[i].DependsOnKey() {
			n++
		}
	}
	return n
}

// validate checks that f is valid for w.
func (f *Lookups) validate(w *Write) error {
	if len(f.Newest) == 0 {
		return nil
	}
	if n := Dependent(w.Ops) + len(w.Checks); n != len(f.Newest) {
		return fmt.Errorf("%w: got %d lookups, but %d ops and checks need one", errLookups, len(f.Newest), n)
	}
	if n := CountBalances(w.Ops); n != len(f.Balances) {
		return fmt.Errorf("%w: got %d balances, but %d ops need one", errLookups, len(f.Balances), n)
	}
	if f.Size == 0 {
		return fmt.Errorf("%w: ledger size is zero", errLookups)
	}
	for _, x := range f.Newest {
		if x.Exists && x.Seq >= f.Size {
			return fmt.Errorf("%w: version %d is out of range for a ledger of %d entries", errLookups, x.Seq, f.Size)
		}
	}
	return nil
}

// maxBytes returns an upper bound on the encoded size of f.
func (f *Lookups) maxBytes() int {
	if len(f.Newest) == 0 {
		return 0
	}
	return 1 + binary.MaxVarintLen64 + len(f.Newest)*(1+binary.MaxVarintLen64) + len(f.Balances)*maxIntegerBytes
}

func (f *Lookups) append(b []byte, ops []Op) []byte {
	if len(f.Newest) == 0 {
		return b
	}
	b = append(b, lookupsVersion)
	b = binary.AppendUvarint(b, f.Size)
	for _, x := range f.Newest {
		switch {
		case !x.Exists:
			b = append(b, lookupAbsent)
			continue
		case x.Live:
			b = append(b, lookupLive)
		default:
			b = append(b, lookupTombstone)
		}
		b = binary.AppendUvarint(b, x.Seq)
	}
	balances := f.Balances
	for i := range ops {
		if op := &ops[i]; op.ReadsBalance() {
			b = op.appendBalance(b, balances[0])
			balances = balances[1:]
		}
	}
	return b
}

// appendBalance appends the lookup result of an op that reads a balance.
func (op *Op) appendBalance(dst []byte, b Balance) []byte {
	b = op.restrict(b)
	dst = b.Append(dst)
	if op.keepsTerms() {
		dst = appendTerms(dst, b.Terms)
	}
	return dst
}

// decodeLookups decodes the rest of the input, which may be empty, as the lookups for w.
func decodeLookups(d *wire.Decoder, w *Write) (f Lookups) {
	if d.Left() == 0 {
		return f
	}
	version, n := d.U8(), Dependent(w.Ops)+len(w.Checks)
	f.Size = d.Uvarint()
	if n = d.Count(uint64(n), 1); version != lookupsVersion || f.Size == 0 || n == 0 {
		d.Fail()
		return Lookups{}
	}
	f.Newest = make([]Lookup, n)
	for i := range f.Newest {
		f.Newest[i] = decodeLookup(d, f.Size)
	}
	for i := range w.Ops {
		op := &w.Ops[i]
		if !op.ReadsBalance() {
			continue
		}

		balance := decodeBalance(d)
		if op.keepsTerms() {
			balance.Terms = decodeTerms(d)
		}
		f.Balances = append(f.Balances, balance)
	}
	return f
}

func decodeLookup(d *wire.Decoder, size uint64) (x Lookup) {
	state := d.U8()
	if state == lookupAbsent {
		return x
	}
	x = Lookup{Exists: true, Live: state == lookupLive, Seq: d.Uvarint()}
	if state > lookupLive || x.Seq >= size {
		d.Fail()
	}
	return x
}
