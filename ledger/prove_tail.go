package ledger

import (
	"fmt"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A Tail is the run of entries from a proof's AsOf to the end of its checkpoint, proven in the
// ledger tree. It extends the proof to the checkpoint without adding an entry to the ledger.
type Tail struct {
	Records               [][]byte // canonical records, in seq order
	FirstProof, LastProof []merkle.Hash
}

// maxTailBytes limits the total size of a tail's records.
const maxTailBytes = 1 << 20

// proveCurrent implements ProveLatest for a proof with a tail. c is the chain of v.
func (pr *prover) proveCurrent(v *view, c chain, key []byte, opts LatestOptions, cover Cover) (*LatestProof, error) {
	if c.size() < v.oldestMemtable().First() {
		return nil, ErrLongTail // it would include unrecorded segments
	}
	p := &LatestProof{AsOf: c.size()}
	first, size := p.AsOf, opts.MinCheckpoint
	if next := pr.ledger.NextSeq(); !opts.Lagging && next > p.AsOf {
		recent, err := v.newestVersion(key, p.AsOf, next-1)
		if err != nil {
			return nil, err
		}
		if recent.Exists { // the tail suffices
			c, first, size = nil, recent.Seq, max(size, recent.Seq+1)
		}
	}
	if size > first+uint64(opts.MaxTail) {
		return nil, ErrLongTail
	}
	c, newest, err := c.fromNewest(key)
	if err != nil {
		return nil, err
	}
	if p.Checkpoint, err = pr.checkpointOverChain(c, size, cover); err != nil {
		return nil, err
	}
	if err := pr.proveTail(p, key, opts.MaxTail); err != nil || p.Newest != nil {
		return p, err
	}
	if len(c) == 0 && p.AsOf > 0 {
		return nil, fmt.Errorf("%w: the checkpoint has %d entries, want %d", merkle.ErrRange, p.Checkpoint.Size, size)
	}
	p.Newest = newest
	return p, pr.provePositions(p, c, key)
}

// proveTail adds the entries from p.AsOf to the end of p.Checkpoint to p. If they include a version
// of key, it sets p.Newest and starts the tail there.
func (pr *prover) proveTail(p *LatestProof, key []byte, maxEntries int) error {
	end := p.Checkpoint.Size
	if end <= p.AsOf {
		return nil
	}
	v, err := pr.ledger.acquire() // an earlier view may end before the checkpoint
	if err != nil {
		return err
	}
	defer v.release()
	recent, err := v.newestVersion(key, p.AsOf, end-1)
	if err != nil {
		return err
	}
	if recent.Exists {
		p.AsOf = recent.Seq
	}
	if end-p.AsOf > uint64(maxEntries) {
		return ErrLongTail
	}
	var records []byte
	ends := make([]int, 0, end-p.AsOf)
	for seq := p.AsOf; seq < end; seq++ {
		e, err := v.entryAt(seq, true)
		if err != nil {
			return err
		}
		if e == nil {
			return fmt.Errorf("%w: entry %d", merkle.ErrRange, seq)
		}
		e.Sum()
		if records, err = tlog.AppendRecord(records, &e.Record); err != nil {
			return err
		}
		if ends = append(ends, len(records)); len(records) > maxTailBytes {
			return ErrLongTail
		}
		if recent.Exists && seq == recent.Seq {
			p.Newest = e
		}
	}
	p.Tail = &Tail{Records: make([][]byte, len(ends))}
	from := 0
	for i, to := range ends {
		p.Tail.Records[i], from = records[from:to], to
	}
	return pr.proveRun(p.Tail, p.AsOf, &p.Checkpoint)
}

// proveRun adds the paths to a tail that starts at seq first, and verifies it.
func (pr *prover) proveRun(t *Tail, first uint64, under *sign.Signed) (err error) {
	tree := pr.tree.Load()
	if t.FirstProof, err = tree.Inclusion(first, under.Size, pr.ledger); err != nil {
		return err
	}
	if t.LastProof, err = tree.Inclusion(under.Size-1, under.Size, pr.ledger); err != nil {
		return err
	}
	leaves := make([]merkle.Hash, len(t.Records))
	for i, record := range t.Records {
		leaves[i] = merkle.LeafHash(record)
	}
	if err := merkle.VerifyRun(leaves, first, under.Size, t.FirstProof, t.LastProof, under.Root); err != nil {
		return &vfs.CorruptError{File: pr.segments.dir.segmentDir(), Reason: fmt.Sprintf("ledger tree from entry %d: %v", first, err)}
	}
	return nil
}
