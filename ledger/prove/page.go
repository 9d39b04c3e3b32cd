package prove

import (
	"bytes"
	"slices"

	"github.com/scribe-ledger/scribe/ledger"
)

// Unless a proof is compact, it can omit versions only at the ends of a page. A page therefore ends
// at a key whose unneeded versions would cost clearly more than starting another page. That is the
// case if their records take more than minPageBreak bytes, and also more than pageBreakPerSegment
// bytes per segment. A page's hashes take about 4 KiB per segment.
const (
	minPageBreak        = 12 << 10 // 16 KiB in base64
	pageBreakPerSegment = 6 << 10
)

// maxColdGaps limits how often one page of a proof skips ahead in cold segments. A skip defeats
// read-ahead, so each skip can cost a round trip to the object store.
const maxColdGaps = 128

// yieldProofKeys is the number of keys between calls of RangeProofOptions.Yield.
const yieldProofKeys = 128

// A rangePage collects the records of one range proof, key by key, in one run per link.
type rangePage struct {
	RangeProofOptions
	runs []*run
}

// collectRuns reads the range from all links until it reaches a limit. It records in p where it
// stopped.
func (pr *Prover) collectRuns(c chain, opts RangeProofOptions, p *RangeProof) ([]*run, error) {
	page := rangePage{opts, make([]*run, len(c))}
	err := pr.ledger.ForEach(len(c), c.hasCold(), func(i int) (err error) {
		page.runs[i], err = beginRun(&c[i], opts.Start, opts.AsOf)
		return c[i].WrapError(err)
	})
	if err != nil {
		return nil, err
	}
	end, err := page.fill()
	if err != nil {
		return nil, err
	}
	if end != nil && page.isBeforeEnd(end) {
		p.End, p.More = end, true
	}
	return page.runs, page.forEach((*run).appendHead) // the right neighbors
}

// fill appends keys until the page is full, and returns the start of the next page. It returns nil
// if it reaches the end of the range.
func (p *rangePage) fill() (end []byte, err error) {
	for keys := 0; end == nil && err == nil; keys++ {
		key := p.nextKey()
		switch {
		case key == nil || !p.isBeforeEnd(key):
			return nil, nil
		case keys == p.Keys || (keys > 0 && (p.bytesLeft() <= 0 || p.coldGaps() >= maxColdGaps)):
			return key, nil
		}
		if end, err = p.appendKey(key); err == nil && p.Yield != nil && keys%yieldProofKeys == yieldProofKeys-1 {
			err = p.Yield()
		}
	}
	return end, err
}

// appendKey appends the records that prove the newest version of key as of AsOf in each segment. If
// the page must end before or after key, it returns the start of the next page.
func (p *rangePage) appendKey(key []byte) (end []byte, err error) {
	// beginRun has skipped the versions of Start that are too new, so every page makes progress.
	if ok, err := p.passVersions(key, p.AsOf); !ok {
		return key, err
	}
	if err := p.forEach(func(r *run) error {
		if !r.isAt(key) {
			return nil
		}
		return r.appendHead()
	}); err != nil {
		return nil, err
	}
	if ok, err := p.passVersions(key, 0); ok || err != nil {
		return nil, err
	}
	for _, r := range p.runs {
		if r.pending > 0 {
			r.head = nil // the newest version of a page's last key needs no right neighbor
		}
	}
	return keyAfter(key), nil
}

// passVersions moves every run past the versions of key with a seq of at least minSeq, none of
// which the verifier needs. It returns false and moves no run if the page should end instead.
func (p *rangePage) passVersions(key []byte, minSeq uint64) (ok bool, err error) {
	var versions uint64
	err = p.forEach(func(r *run) error {
		err := r.countVersions(key, minSeq)
		versions += r.pending
		return err
	})
	switch {
	case err != nil:
		return false, err
	case versions == 0:
	case p.Compact:
		err = p.forEach(func(r *run) error { return r.skipPending(minSeq == 0) })
	case versions > p.affordableVersions(key):
		return false, nil
	default:
		err = p.forEach((*run).appendPending)
	}
	return err == nil, err
}

// affordableVersions returns how many unneeded versions of key the page can include before starting
// another page becomes cheaper.
func (p *rangePage) affordableVersions(key []byte) uint64 {
	budget := min(p.bytesLeft(), max(minPageBreak, len(p.runs)*pageBreakPerSegment))
	i := slices.IndexFunc(p.runs, func(r *run) bool { return r.pending > 0 })
	sample := p.runs[i].head
	return uint64(max(budget, 0) / (ledger.RecordOverhead + len(key) + len(sample.ContentType) + len(sample.Principal)))
}

// nextKey returns the smallest next key of any run, or nil if all have ended.
func (p *rangePage) nextKey() (key []byte) {
	for _, r := range p.runs {
		if r.head != nil && (key == nil || bytes.Compare(r.head.Key, key) < 0) {
			key = r.head.Key
		}
	}
	return key
}

func (p *rangePage) isBeforeEnd(key []byte) bool {
	return p.End == nil || bytes.Compare(key, p.End) < 0
}

func (p *rangePage) bytesLeft() int {
	left := p.Bytes
	for _, r := range p.runs {
		left -= r.bytes
	}
	return left
}

func (p *rangePage) coldGaps() (n int) {
	for _, r := range p.runs {
		if r.t.IsCold() {
			n += r.gaps
		}
	}
	return n
}

// forEach calls f for each run until it fails.
func (p *rangePage) forEach(f func(*run) error) error {
	for _, r := range p.runs {
		if err := f(r); err != nil {
			return r.t.WrapError(err)
		}
	}
	return nil
}
