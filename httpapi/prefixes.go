package httpapi

import (
	"slices"

	"github.com/scribe-ledger/scribe/access"
	"github.com/scribe-ledger/scribe/ledger"
)

// bounded says whether who asks sees a part of the ledger only.
func (c *call) bounded() bool { return c.who != nil && c.who.Prefixes != nil }

// scanOwn is Backend.Scan over what lies below the prefixes of who asks.
func (c *call) scanOwn(opts ledger.ScanOptions) (ledger.Iterator, error) {
	if !c.bounded() {
		return c.backend.Scan(opts)
	}
	left := c.who.Spans(access.Span{Start: opts.Start, End: opts.End})
	if opts.Reverse {
		slices.Reverse(left)
	}
	return &spans{backend: c.backend, opts: opts, left: left, Iterator: none{}}, nil
}

// spans walks parts of a scan one behind the other. All are as of the seq at which the scan is pinned.
type spans struct {
	ledger.Iterator // over the present one
	backend         Backend
	opts            ledger.ScanOptions
	left            []access.Span // that come next, in the order of the scan
	err             error
}

// Next implements ledger.Iterator.
func (s *spans) Next() bool {
	for !s.Iterator.Next() {
		if s.Err() != nil || len(s.left) == 0 {
			return false
		}
		if s.err = s.Iterator.Close(); s.err != nil {
			return false
		}
		s.opts.Start, s.opts.End = s.left[0].Start, s.left[0].End
		s.left = s.left[1:]
		next, err := s.backend.Scan(s.opts)
		if err != nil {
			s.Iterator, s.err = none{}, err
			return false
		}
		s.Iterator = next
	}
	return true
}

// Err implements ledger.Iterator.
func (s *spans) Err() error {
	if s.err != nil {
		return s.err
	}
	return s.Iterator.Err()
}
