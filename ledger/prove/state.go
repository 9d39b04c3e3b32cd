package prove

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// StateProofOptions configures ProveState.
type StateProofOptions struct {
	stateproof.Request     // AtLeast must not exceed the ledger's size
	MaxTail            int // the maximum number of entries in the tail
	// Following is the number of entries from AsOf on to show too. The ledger must have them.
	Following uint64
	// Lagging accepts a checkpoint that covers neither the newest versions nor the client's pin.
	Lagging bool
	Bytes   int // ranges and histories end once the proof has this size
	// Progress, if set, is called at short intervals, but never concurrently. An error ends the proof.
	Progress func(EvidenceSize) error
}

// A StateProof proves keys, ranges and histories in one state. See
// docs/reference/format/state-proof.md for why it is sound.
type StateProof struct {
	stateproof.Proof // without Position and Values
	// Puts has the requested versions whose values can be sent, by ascending seq. Values are as stored.
	Puts     []ledger.Entry
	LastLeaf merkle.Hash // of the state's last entry; zero if it is unreadable
}

// ErrLargeProof indicates that the keys of a state proof need too many leaves for one response.
var ErrLargeProof = errors.New("the proof is too large")

// ProveState proves the keys, ranges and histories of a request. It returns the errors of ProveLatest
// and of opts.Progress, and ErrLargeProof. It returns merkle.ErrRange if the ledger is empty, or if
// the checkpoint from cover is too small.
func (pr *Prover) ProveState(opts StateProofOptions, cover Cover) (_ *StateProof, err error) {
	defer pr.report(&err)
	return withFilters(func(usesFilters bool) (*StateProof, error) {
		b := &stateProver{StateProofOptions: opts, prover: pr, ledger: pr.ledger, proof: new(StateProof)}
		b.usesFilters = usesFilters && len(opts.Keys)+len(opts.Histories) > 0
		if err := b.build(cover); err != nil {
			return nil, err
		}
		return b.proof, nil
	})
}

// A stateProver builds one StateProof.
type stateProver struct {
	StateProofOptions
	prover *Prover
	ledger *ledger.ReadHandle
	view   ledger.View // has the tail
	chain  chain       // the links that start before the end of the state
	signed sign.Signed
	proof  *StateProof

	usesFilters bool

	unsorted []uint64        // the seqs of the keys' newest versions, for those that follow the chain
	pending  [][]byte        // the other keys
	searched uint64          // unsorted and pending are as of this size
	tail     []*ledger.Entry // its puts and deletes, newest first; loaded only for ranges and histories
	parts    []*statePart
	meter    stateMeter
}

func (b *stateProver) build(cover Cover) error {
	next := b.ledger.NextSeq()
	v, err := b.ledger.Acquire()
	if err != nil {
		return err
	}
	defer v.Release()
	if err := b.chooseState(v, next, cover); err != nil {
		return err
	}
	b.view = v
	if b.proof.Size > next { // v may end before the checkpoint
		if b.view, err = b.ledger.Acquire(); err != nil {
			return err
		}
		defer b.view.Release()
	}
	return b.prove()
}

// chooseState selects the chain, the checkpoint and the size of the state. v has the first next entries.
func (b *stateProver) chooseState(v ledger.View, next uint64, cover Cover) (err error) {
	if next == 0 {
		return fmt.Errorf("%w: the ledger is empty", merkle.ErrRange)
	}
	if b.chain, err = chainOf(v); err != nil {
		return err
	}
	asOf := cmp.Or(b.AsOf, math.MaxUint64)
	if b.chain.size() < min(asOf, v.SegmentedSize()) {
		return ledger.ErrUnrecorded
	}
	b.chain = b.chain.before(asOf)
	if b.usesFilters {
		b.chain.attachFilters(v)
	}
	if err := b.findUnsorted(v, min(asOf, next)); err != nil {
		return err
	}
	size := b.minCheckpoint(next)
	if b.isLongTail(min(asOf, size)) { // before a signature is requested
		return ErrLongTail
	}
	if b.signed, err = b.prover.checkpointOver(size-1, cover); err != nil {
		return err
	}
	if b.signed.Size < size {
		return fmt.Errorf("%w: the checkpoint has %d entries, want %d", merkle.ErrRange, b.signed.Size, size)
	}
	for i := range b.chain {
		if t := &b.chain[i]; t.filter != nil && t.filter.Record().Seq >= b.signed.Size {
			t.filter = nil
		}
	}
	b.proof.Checkpoint, b.proof.Size = b.signed.Note, min(asOf, b.signed.Size)
	return nil
}

// findUnsorted divides the keys into unsorted and pending, as of the first size entries.
func (b *stateProver) findUnsorted(v ledger.View, size uint64) error {
	b.searched, b.unsorted, b.pending = size, b.unsorted[:0], slices.Grow(b.pending[:0], len(b.Keys))
	for _, key := range b.Keys {
		if size <= b.chain.size() {
			b.pending = append(b.pending, key)
		} else if x, err := v.NewestVersion(key, b.chain.size(), size-1); err != nil {
			return err
		} else if x.Exists {
			b.unsorted = append(b.unsorted, x.Seq)
		} else {
			b.pending = append(b.pending, key)
		}
	}
	return nil
}

// needsChain reports whether the tail alone does not suffice.
func (b *stateProver) needsChain() bool { return len(b.pending)+len(b.Ranges)+len(b.Histories) > 0 }

// minCheckpoint returns the size of the smallest checkpoint that the proof can use.
func (b *stateProver) minCheckpoint(next uint64) uint64 {
	size := max(1, b.AtLeast, min(b.AsOf+b.Following, next))
	if b.WholeLedger {
		size = max(size, next)
	}
	if b.needsChain() || b.Lagging {
		size = max(size, b.chain.sizeWithRecords(!b.Lagging))
	}
	if b.Lagging {
		return size
	}
	if b.Held.Pin <= next {
		size = max(size, b.Held.Pin)
	}
	if b.AsOf > 0 || size >= next {
		return size
	}
	for _, seq := range b.unsorted {
		size = max(size, seq+1)
	}
	for _, r := range b.Ranges {
		size = max(size, b.ledger.Unsealed(b.clientSpan(r.Span)))
	}
	for _, h := range b.Histories {
		size = max(size, b.ledger.Unsealed(h.Key, keyAfter(h.Key)))
	}
	return size
}

// tailStart returns the first entry of the shortest tail of a state with that size.
func (b *stateProver) tailStart(size uint64) uint64 {
	if b.needsChain() {
		return b.chain.size()
	}
	for _, seq := range b.unsorted {
		size = min(size, seq)
	}
	return size
}

func (b *stateProver) isLongTail(size uint64) bool { return size > b.tailStart(size)+uint64(b.MaxTail) }

// prove completes the proof of the chosen state.
func (b *stateProver) prove() error {
	p := b.proof
	if p.Size != b.searched {
		if err := b.findUnsorted(b.view, p.Size); err != nil {
			return err
		}
	}
	if b.isLongTail(p.Size) {
		return ErrLongTail
	}
	// A client discards the entries before the tail, so a shorter tail would make it receive them again.
	p.Sorted = b.tailStart(p.Size)
	if b.Held.Has(b.chain.size()) && p.Size <= b.chain.size()+uint64(b.MaxTail) {
		p.Sorted = min(p.Sorted, b.chain.size())
	}
	b.meter.progress = b.Progress
	if err := b.readTail(); err != nil {
		return err
	}
	if err := b.proveParts(); err != nil {
		return err
	}
	if err := b.prover.completeState(p, &b.Held, &b.signed); err != nil {
		return err
	}
	return b.meter.report()
}

// readTail adds the entries of the tail that the client lacks, and the keys' versions among them.
// It also adds the requested entries after the state.
func (b *stateProver) readTail() error {
	p, isSearched, size := b.proof, len(b.Ranges)+len(b.Histories) > 0, 0
	slices.Sort(b.unsorted)
	for seq := min(p.Sorted, p.Size); seq < p.Size+b.Following; seq++ {
		_, isRequested := slices.BinarySearch(b.unsorted, seq)
		isHeld := b.Held.Has(seq)
		if isHeld && !isRequested && !isSearched {
			continue
		}
		e, err := b.view.EntryAt(seq)
		if err != nil || e == nil {
			return cmp.Or(err, fmt.Errorf("%w: entry %d", merkle.ErrRange, seq))
		}
		if isRequested {
			b.addPut(e)
		}
		if isSearched && seq < p.Size && e.Op != tlog.OpSegment {
			b.tail = append(b.tail, e)
		}
		if isHeld {
			continue
		}
		var shown stateproof.Entry
		if shown.Record, err = ledger.EncodeRecord(*e); err != nil {
			return err
		}
		if e.Op == tlog.OpSegment {
			shown.Descriptor = e.Value
		}
		p.Entries = append(p.Entries, shown)
		size += len(shown.Record)
		if b.ledger.Thresholds().IsExceeded("prove.maxTailBytes", size, maxTailBytes) {
			return ErrLongTail
		}
	}
	slices.Reverse(b.tail)
	b.meter.size.LeafBytes += size
	return nil
}

// The limits of the values in a state proof.
const (
	largeProofValue    = 32 << 10
	maxProofValueBytes = 8 << 20
)

// addPut adds a requested version to the proof's puts, if its value is to be sent.
func (b *stateProver) addPut(e *ledger.Entry) {
	if b.Values {
		b.prover.addPut(b.proof, e, &b.meter.size)
	}
}

// canSendValue reports whether a proof of the given size has capacity for the value of e.
func (pr *Prover) canSendValue(e *ledger.Entry, size *EvidenceSize) bool {
	isFull := pr.ledger.Thresholds().IsReached("prove.maxProofValueBytes", size.ValueBytes, maxProofValueBytes)
	return e.ValueSize < largeProofValue && !isFull
}

// addPut adds e to the puts of p and its value to size, unless e is a delete or the value exceeds a limit.
func (pr *Prover) addPut(p *StateProof, e *ledger.Entry, size *EvidenceSize) {
	if e.Op == tlog.OpPut && uint64(len(e.Value)) == e.ValueSize && pr.canSendValue(e, size) {
		p.Puts, size.ValueBytes = append(p.Puts, *e), size.ValueBytes+len(e.Value)
	}
}

// addListed is like addPut for a result of a range or a history, and also adds its batch.
func (b *stateProver) addListed(e *ledger.Entry) {
	b.addPut(e)
	if b.Values {
		b.proof.addBatch(e)
	}
}

func (p *StateProof) addBatch(e *ledger.Entry) {
	if e.Batch.Count > 0 {
		p.Batches = append(p.Batches, stateproof.Run{First: e.Batch.FirstSeq, End: e.Batch.End()})
	}
}

// addRecords adds the records that the part of x names to the entries, unless the client holds them.
func (p *StateProof) addRecords(x *excerpt, held *stateproof.Held) {
	if r := x.Record; !held.Has(r.Seq) {
		p.Entries = append(p.Entries, stateproof.Entry{Record: r.Canonical, Descriptor: r.Descriptor})
	}
	if len(x.blocks) > 0 && !held.Has(x.filter.Record().Seq) {
		p.Entries = append(p.Entries, stateproof.Entry{Record: x.filter.Record().Canonical})
	}
}

// completeState is like completeProof, and also sets p.LastLeaf.
func (pr *Prover) completeState(p *StateProof, held *stateproof.Held, signed *sign.Signed) error {
	pr.setLastLeaf(p)
	return pr.completeProof(p, held, signed)
}

// completeProof sorts the lists of p and removes their duplicates. It then proves the entries and the
// consistency with the client's pin.
func (pr *Prover) completeProof(p *StateProof, held *stateproof.Held, signed *sign.Signed) (err error) {
	slices.SortFunc(p.Puts, func(x, y ledger.Entry) int { return cmp.Compare(x.Seq, y.Seq) })
	p.Puts = slices.CompactFunc(p.Puts, func(x, y ledger.Entry) bool { return x.Seq == y.Seq })
	slices.SortFunc(p.Batches, func(x, y stateproof.Run) int { return cmp.Compare(x.First, y.First) })
	p.Batches = slices.Compact(p.Batches)
	tree := pr.ledger.Tree()
	if len(p.Entries) > 0 {
		if err := pr.proveEntries(tree, &p.Proof, signed); err != nil {
			return err
		}
	}
	if pin := held.Pin; pin > 0 && pin != signed.Size && pin <= pr.ledger.NextSeq() {
		if p.Consistency, err = tree.Consistency(min(pin, signed.Size), max(pin, signed.Size), pr.ledger); err != nil {
			return err
		}
	}
	return nil
}

func (pr *Prover) setLastLeaf(p *StateProof) {
	var leaf [1]merkle.Hash
	if p.Size > 0 && pr.ledger.ReadLeaves(p.Size-1, leaf[:]) == nil { // one unreadable entry must not fail a read of others
		p.LastLeaf = leaf[0]
	}
}

// proveEntries sorts the entries of p, adds their multi-proof, and verifies it.
func (pr *Prover) proveEntries(tree *tlog.Tree, p *stateproof.Proof, signed *sign.Signed) (err error) {
	slices.SortFunc(p.Entries, func(x, y stateproof.Entry) int { return cmp.Compare(seqOfRecord(x.Record), seqOfRecord(y.Record)) })
	p.Entries = slices.CompactFunc(p.Entries, func(x, y stateproof.Entry) bool { return bytes.Equal(x.Record, y.Record) })
	seqs, leaves := make([]uint64, len(p.Entries)), make([]merkle.Hash, len(p.Entries))
	for i, e := range p.Entries {
		seqs[i], leaves[i] = seqOfRecord(e.Record), merkle.LeafHash(e.Record)
	}
	if err := pr.ledger.LoadTiles(seqs); err != nil {
		return err
	}
	if p.Hashes, err = tree.MultiProof(seqs, signed.Size, pr.ledger); err != nil {
		return err
	}
	if err := merkle.VerifyMulti(leaves, seqs, signed.Size, p.Hashes, signed.Root); err != nil {
		return pr.ledger.CorruptTreeError(fmt.Sprintf("ledger tree from entry %d: %v", seqs[0], err))
	}
	return nil
}

// seqOfRecord returns the seq of a canonical record, which follows the version and the op.
func seqOfRecord(record []byte) uint64 { return binary.BigEndian.Uint64(record[2:]) }
