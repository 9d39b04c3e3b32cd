package prove

import (
	"bytes"
	"cmp"
	"slices"
	"sync"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/ledger"
)

// maxStateLeafBytes limits the leaves of a state proof. Unlike ranges, keys cannot be left to a later
// request, and each can need two leaves of every link.
const maxStateLeafBytes = 16 << 20

// A stateMeter measures a state proof and reports its progress.
type stateMeter struct {
	progress func(EvidenceSize) error

	mu    sync.Mutex // held by step, which the parts call concurrently
	size  EvidenceSize
	steps int
}

// step counts a unit of work and the leaves that x has gained, and reports the progress at intervals.
func (m *stateMeter) step(x *statePart) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.size.Leaves, m.size.LeafBytes = m.size.Leaves+x.added.Leaves, m.size.LeafBytes+x.added.LeafBytes
	x.added = EvidenceSize{}
	m.steps++
	if m.steps%yieldProofKeys != 0 {
		return nil
	}
	return m.report()
}

func (m *stateMeter) report() error {
	switch {
	case m.size.LeafBytes > maxStateLeafBytes:
		return ErrLargeProof
	case m.progress != nil:
		return m.progress(m.size)
	}
	return nil
}

// A statePart collects what a state proof shows of one link.
type statePart struct {
	excerpt
	added EvidenceSize // the leaves that the meter has not counted
}

// part returns the part of the i-th newest link, and extends the proof to that link.
func (b *stateProver) part(i int) *statePart {
	for n := len(b.parts); n <= i; n++ {
		x := new(statePart)
		x.excerpt = excerpt{link: &b.chain[len(b.chain)-1-n], size: &x.added}
		b.parts = append(b.parts, x)
	}
	return b.parts[i]
}

// isFull reports whether ranges and histories must end.
func (b *stateProver) isFull() bool { return b.meter.size.LeafBytes+b.meter.size.ValueBytes >= b.Bytes }

// proveParts adds the parts and the spans, and the records that the parts name.
func (b *stateProver) proveParts() error {
	if err := b.locateKeys(); err != nil {
		return err
	}
	for _, r := range b.Ranges {
		if err := b.showRange(r); err != nil {
			return err
		}
	}
	for _, h := range b.Histories {
		if err := b.showHistory(h); err != nil {
			return err
		}
	}
	p := b.proof
	p.Parts = make([]stateproof.Part, len(b.parts))
	for _, x := range b.parts {
		p.addRecords(&x.excerpt, &b.Held)
	}
	return b.ledger.ForEach(len(b.parts), b.chain[len(b.chain)-len(b.parts):].hasCold(), func(i int) (err error) {
		x := b.parts[i]
		step := func() error { return b.meter.step(x) }
		if _, err = x.showPositions(b.ledger, x.keys, p.Size-1, func(ledger.Entry) error { return nil }, step); err == nil {
			err = step() // counts the filter blocks
		}
		if err != nil {
			return err
		}
		p.Parts[i], err = x.provePart(b.ledger)
		return err
	})
}

// locateKeys adds the newest versions of the pending keys, and assigns the keys to the parts.
func (b *stateProver) locateKeys() error {
	if len(b.pending) == 0 {
		return nil
	}
	slices.SortFunc(b.pending, bytes.Compare)
	newest, err := b.prover.locateKeys(b.chain, slices.CompactFunc(b.pending, bytes.Equal), nil, b.proof.Size-1,
		func(i int) *excerpt { return &b.part(len(b.chain) - 1 - i).excerpt })
	for _, e := range newest {
		if e != nil {
			b.addPut(e)
		}
	}
	return err
}

// showHistory shows the newest versions of a key. It searches the links in groups of growing size, so
// that it reads cold segments concurrently but rarely reads one that the proof does not need.
func (b *stateProver) showHistory(h stateproof.History) error {
	left, digest := h.Limit, stateproof.DigestOf(h.Key)
	// A proof that has reached its size limit still gets one version, so that each page makes
	// progress.
	isDone := func() bool { return left == 0 || (left < h.Limit && b.isFull()) }

	// The tail holds the entries that follow the chain of sorted trees (links), so its versions are
	// the newest.
	for _, e := range b.tail {
		if bytes.Equal(e.Key, h.Key) && !isDone() {
			b.addListed(e)
			left--
		}
	}

	for depth, width := 0, 1; depth < len(b.chain) && !isDone(); {
		leftBefore := left
		end := len(b.chain) - depth
		group := b.chain[max(0, end-width):end]

		// Search the group's links concurrently, and then show them newest first.
		ordinals, isExcluded := make([]uint64, len(group)), make([]bool, len(group)) // newest link first
		if err := b.ledger.ForEach(len(group), group.hasCold(), func(i int) (err error) {
			t := &group[len(group)-1-i]
			isExcluded[i] = t.excludes(&digest)
			if !isExcluded[i] {
				ordinals[i], err = t.search(h.Key, b.proof.Size-1)
			}
			return err
		}); err != nil {
			return err
		}

		// Each link down to the last listed version needs evidence, or the proof could omit a
		// version: a block of its filter, or the versions with their neighbors.
		for i := 0; i < len(group) && !isDone(); i++ {
			x := b.part(depth + i)
			if isExcluded[i] {
				x.showBlock(&digest)
				continue
			}
			for ordinal := ordinals[i]; !isDone(); ordinal++ {
				e, err := x.showAround(ordinal)
				if err = cmp.Or(err, b.meter.step(x)); err != nil {
					return err
				}
				if e == nil || !bytes.Equal(e.Key, h.Key) {
					break
				}
				b.addListed(e)
				left--
			}
		}

		depth += width
		width = ledger.NextSearchWidth(width, leftBefore-left, left)
	}
	return nil
}
