package stateproof

import (
	"fmt"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// Verify checks p under its checkpoint c, which the caller trusts. v must be the view that the
// request has named. Verify returns the state that p shows, and the view for later requests.
func (v View) Verify(p *Proof, c tlog.Checkpoint) (*State, View, error) {
	if max(p.Size, p.Sorted) > c.Size {
		return nil, v, fmt.Errorf("the checkpoint has %d entries, but the proof covers %d", c.Size, max(p.Size, p.Sorted))
	}
	known, err := v.with(p, c)
	if err != nil {
		return nil, v, fmt.Errorf("ledger tree: %w", err)
	}
	s := &State{Size: p.Size, Segments: make([]Segment, len(p.Parts)), uncovered: p.Sorted, Contents: Contents{p.Values, p.Batches}}
	if s.tail, err = known.run(p.Sorted, p.Size); err != nil {
		return nil, v, err
	}
	from, _ := known.find(p.Size)
	to, _ := known.find(c.Size)
	s.later = known.entries[from:to]
	for i := range p.Parts {
		g := &s.Segments[i]
		if err := known.verifyPart(&p.Parts[i], c.Size, g); err != nil {
			return nil, v, err
		}
		if g.LastSeq+1 != s.uncovered {
			return nil, v, fmt.Errorf("got segment %s, want one that ends before entry %d", g.ID(), s.uncovered)
		}
		s.uncovered = g.FirstSeq
	}
	if len(p.Entries) > 0 {
		v = known.pruned(p.Sorted, s.Segments)
	}
	return s, v, nil
}

// verifyPart fills g from p, under a checkpoint of the given size.
func (v View) verifyPart(p *Part, size uint64, g *Segment) error {
	e, err := v.get(p.RecordSeq, size)
	if err != nil {
		return err
	}
	if e.Op != tlog.OpSegment {
		return fmt.Errorf("entry %d is not a segment record", e.Seq)
	}
	*g = Segment{Descriptor: e.segment, Entry: &e.Record, Ordinals: p.Ordinals, blockIndexes: p.BlockIndexes, blocks: p.Blocks}
	if g.Records, err = verifyLeaves(p, &g.Descriptor); err == nil && len(p.Blocks) > 0 {
		err = v.verifyBlocks(p, size, &g.Descriptor)
	}
	if err != nil {
		return fmt.Errorf("segment %s: %w", g.ID(), err)
	}
	return nil
}

func verifyLeaves(p *Part, d *tlog.Descriptor) (records []tlog.Record, err error) {
	if len(p.Records) == 0 {
		return nil, noHashes(p.Hashes)
	}
	records = make([]tlog.Record, len(p.Records))
	leaves := make([]merkle.Hash, len(p.Records))
	for i, record := range p.Records {
		if records[i], err = tlog.ParseRecord(record); err != nil {
			return nil, err
		}
		if seq := records[i].Seq; seq < d.FirstSeq || seq > d.LastSeq {
			return nil, fmt.Errorf("entry %d is outside it", seq)
		}
		leaves[i] = merkle.LeafHash(record)
	}
	return records, merkle.VerifyMulti(leaves, p.Ordinals, d.Entries, p.Hashes, d.Root)
}

func (v View) verifyBlocks(p *Part, size uint64, d *tlog.Descriptor) error {
	e, err := v.get(p.FilterSeq, size)
	if err != nil {
		return err
	}
	if e.filterRoot == nil || e.segment != *d {
		return fmt.Errorf("entry %d does not record its filter", e.Seq)
	}
	leaves := make([]merkle.Hash, len(p.Blocks))
	for i := range p.Blocks {
		leaves[i] = merkle.LeafHash(p.Blocks[i][:])
	}
	if err := merkle.VerifyMulti(leaves, p.BlockIndexes, FilterBlocks(d.Entries), p.BlockHashes, *e.filterRoot); err != nil {
		return fmt.Errorf("filter: %w", err)
	}
	return nil
}
