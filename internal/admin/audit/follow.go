package audit

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// leafRun has the leaves of consecutive entries, in order of their seqs.
type leafRun interface {
	// bucket returns some of them, the next ones each time; none behind the last. A zero hash is an entry that was not there to be
	// hashed. They are valid until the call after the next. rewind begins anew.
	bucket() ([]merkle.Hash, error)
	rewind()
}

// unlike are the entries of a run that are not those of the signed ledger.
type unlike struct {
	changed []span // of seqs: in each span at least one. It is one entry wherever proofs can tell
	missing bool   // some were not there
	more    bool   // there may be others: not all was looked at
}

func (u *unlike) none() bool { return len(u.changed) == 0 && !u.missing }

// maxChanged bounds how many changed entries are sought in one run: each takes some proofs.
const maxChanged = 100

// extend follows the entries from first on, and finds those that are not the signed ones. What is behind the checkpoint is passed over.
// Where no proof can be had, entries are believed until the next place that has one: at the checkpoint itself the signed root decides.
func (p *prefix) extend(ctx context.Context, first uint64, run leafRun) (u unlike, err error) {
	begin, good, whole := p.edge, p.good, p.edge.Size() == first
	if p.tiles = p.tiles[:0]; whole {
		if whole, err = p.appendRun(run); err != nil {
			return u, err
		}
	}
	if whole {
		if ok, err := p.holds(ctx, &p.edge); ok || err != nil {
			return u, p.believe(ok, err)
		}
	}
	p.edge, p.good = begin, good
	run.rewind()
	for at := first; !u.more && !p.ended; {
		leaves, err := run.bucket()
		if err != nil {
			return u, err
		}
		if len(leaves) == 0 {
			break
		}
		skip := min(uint64(len(leaves)), p.edge.Size()-at) // the edge may have come from a proof behind them
		at += uint64(len(leaves))
		if err := p.search(ctx, leaves[skip:], &u); err != nil {
			return u, err
		}
	}
	return u, nil
}

// appendRun moves the edge over a run, and says whether all its entries were there. One bucket is hashed while the next is read.
func (p *prefix) appendRun(run leafRun) (whole bool, err error) {
	var hashing sync.WaitGroup
	for {
		leaves, err := run.bucket()
		gap := slices.Index(leaves, merkle.Hash{})
		hashing.Wait()
		if leaves = p.within(leaves); err != nil || len(leaves) == 0 {
			return err == nil, err
		}
		if gap >= 0 && gap < len(leaves) {
			return false, nil
		}
		hashing.Go(func() { p.tiles = append(p.tiles, appendLeaves(&p.edge, leaves)...) })
	}
}

// believe notes what is known of the edge: that it holds, or that nothing proves whether it does.
func (p *prefix) believe(ok bool, err error) error {
	if ok {
		p.good = p.edge.Size()
	}
	if isUnproven(err) {
		p.blind, err = true, nil
	}
	return err
}

// within cuts off the leaves behind the checkpoint.
func (p *prefix) within(leaves []merkle.Hash) []merkle.Hash {
	return leaves[:min(uint64(len(leaves)), p.to.Size-p.edge.Size())]
}

// search finds the entries of a bucket that are not the signed ones: all at once, if they are; else one tile after the other, as the
// edges of tiles are proven by hashes that do not come from what is in them.
func (p *prefix) search(ctx context.Context, leaves []merkle.Hash, u *unlike) error {
	leaves = p.within(leaves)
	if !slices.Contains(leaves, merkle.Hash{}) {
		f := p.edge
		appendLeaves(&f, leaves)
		if ok, err := p.holds(ctx, &f); ok {
			p.edge = f
			return p.believe(ok, err)
		} else if err != nil && !isUnproven(err) {
			return err
		}
	}
	for len(leaves) > 0 && !u.more && !p.ended {
		n := merkle.TileWidth - int(p.edge.Size()%merkle.TileWidth)
		n = min(n, len(leaves))
		for begin := p.edge.Size(); ; {
			done := int(p.edge.Size() - begin)
			if done >= n || p.ended || u.more {
				break
			}
			if err := p.searchTile(ctx, leaves[done:n], u); err != nil {
				return err
			}
		}
		leaves = leaves[n:]
	}
	return nil
}

// searchTile follows some leaves of one tile: up to the end, or behind the first one that is not there or not signed.
func (p *prefix) searchTile(ctx context.Context, leaves []merkle.Hash, u *unlike) error {
	n := slices.Index(leaves, merkle.Hash{})
	if n == 0 {
		for n < len(leaves) && leaves[n] == (merkle.Hash{}) {
			n++
		}
		u.missing = true
		return p.pass(ctx, uint64(n))
	}
	if n < 0 {
		n = len(leaves)
	}
	f := p.edge
	f.AppendLeaves(leaves[:n])
	ok, err := p.holds(ctx, &f)
	if ok || err != nil {
		p.edge = f
		return p.believe(ok, err)
	}
	// What was believed before is in doubt, too.
	lo, hi, begin := 0, n, p.good
	for begin == p.edge.Size() && hi-lo > 1 {
		f, mid := p.edge, (lo+hi)/2
		f.AppendLeaves(leaves[:mid])
		ok, err := p.holds(ctx, &f)
		if isUnproven(err) {
			break
		}
		if err != nil {
			return err
		}
		if ok {
			lo = mid
		} else {
			hi = mid
		}
	}
	at := p.edge.Size()
	u.changed = append(u.changed, span{begin + uint64(lo), at + uint64(hi) - 1})
	u.more = len(u.changed) == maxChanged
	return p.pass(ctx, uint64(hi))
}

// pass goes over entries that are not known, to the next place that is proven. Behind the last one there is nothing that a frontier could
// be proven by, nor needed for.
func (p *prefix) pass(ctx context.Context, n uint64) error {
	for next := p.edge.Size() + n; next < p.to.Size; next += merkle.TileWidth - next%merkle.TileWidth {
		if err := p.jump(ctx, next); !isUnproven(err) {
			return err
		}
		p.blind = true
	}
	p.ended = true
	return nil
}

// appendLeaves is tlog.Frontier.AppendLeaves with as many processors as there are.
func appendLeaves(f *tlog.Frontier, leaves []merkle.Hash) []merkle.Hash {
	lead := min(uint64(len(leaves)), -f.Size()%merkle.TileWidth)
	begun := f.AppendLeaves(leaves[:lead])
	leaves = leaves[lead:]
	tiles := make([]merkle.Hash, len(leaves)/merkle.TileWidth)
	workers := min(runtime.GOMAXPROCS(0), len(tiles))
	var wg sync.WaitGroup
	var taken atomic.Int64
	for range workers {
		wg.Go(func() {
			var h merkle.Hasher
			for i := taken.Add(1) - 1; i < int64(len(tiles)); i = taken.Add(1) - 1 {
				tiles[i] = h.Root(leaves[i*merkle.TileWidth:][:merkle.TileWidth])
			}
		})
	}
	wg.Wait()
	for _, tile := range tiles {
		f.AppendSubtree(merkle.TileHeight, tile)
	}
	f.AppendLeaves(leaves[len(tiles)*merkle.TileWidth:])
	return append(begun, tiles...)
}
