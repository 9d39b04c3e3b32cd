package tier

import "bytes"

// RegionRule selects the segments that a region's nodes keep locally. They read all others from the
// store. regionfiles.go applies the rule to the segments, and planByRule follows its verdicts.
type RegionRule struct {
	// Prefixes selects the segments that contain a key with one of these prefixes. The empty prefix
	// selects all segments, and an empty list selects none.
	Prefixes [][]byte
}

// verdict is a RegionRule's decision for a segment. Files are evicted in verdict order.
type verdict uint8

const (
	released  verdict = iota + 1
	undecided         // the key range is not enough to decide
	kept
)

// classifyRange returns the verdict implied by a segment's smallest and largest keys. Segments are
// split by seq, so the range often spans a prefix even though no key in the segment has that
// prefix. open lists the prefixes that still need a lookup.
func (r *RegionRule) classifyRange(minKey, maxKey []byte) (v verdict, open [][]byte) {
	v = released
	for _, prefix := range r.Prefixes {
		switch {
		case bytes.HasPrefix(minKey, prefix) || bytes.HasPrefix(maxKey, prefix):
			return kept, nil
		case bytes.Compare(minKey, prefix) < 0 && bytes.Compare(prefix, maxKey) < 0:
			v, open = undecided, append(open, prefix)
		}
	}
	return v, open
}
