package ledger

import "slices"

// HistoryProofOptions specifies the versions for ProveHistory.
type HistoryProofOptions struct {
	Before   uint64 // prove the versions with a smaller seq; at least 1
	Cover    uint64 // segments that start at or after this seq are omitted; at least Before
	Versions int    // maximum number of versions; at least 1
	Bytes    int    // the proof ends once its versions have this size
}

// ProveHistory proves consecutive versions of a key, starting with the newest one before
// opts.Before. The proof ends with the segment in which a limit is reached. It returns the errors
// of ProveLatest.
func (l *Ledger) ProveHistory(key []byte, opts HistoryProofOptions, cover Cover) (_ *RangeProof, err error) {
	defer func() { l.corruption.report(err) }()
	v, err := l.acquire()
	if err != nil {
		return nil, err
	}
	defer v.release()
	c, err := v.provableChain()
	if err != nil {
		return nil, err
	}
	c = slices.DeleteFunc(c, func(t link) bool { return t.FirstSeq >= opts.Cover })
	p := &RangeProof{AsOf: c.size(), Start: key, End: append(slices.Clip(key), 0)}
	if p.Segments, err = l.segments.proveVersions(c, key, opts); err != nil {
		return nil, l.segments.unlessClosed(err)
	}
	inclusions, signed, err := l.prover.proveRecords(c[len(c)-len(p.Segments):], cover)
	if err != nil {
		return nil, err
	}
	p.Checkpoint = signed
	for i := range p.Segments {
		p.Segments[i].SegmentInclusion = inclusions[i]
	}
	return p, nil
}

// proveVersions proves one run of each link, newest first, until a limit is reached. It opens the
// runs in groups of doubling size, so that it reads cold segments concurrently but rarely reads a
// segment that the proof does not need.
func (s *segments) proveVersions(c chain, key []byte, left HistoryProofOptions) (out []RunOfSegment, err error) {
	for width := 1; len(c) > 0; width *= 2 {
		group := c[max(0, len(c)-width):]
		c = c[:len(c)-len(group)]
		runs := make([]*run, len(group))
		if err := s.forEach(len(runs), group.hasCold(), func(i int) (err error) {
			runs[i], err = beginRun(&group[i], key, left.Before)
			return group[i].wrapError(err)
		}); err != nil {
			return nil, err
		}
		for _, r := range slices.Backward(runs) {
			var part RunOfSegment
			if err = r.appendHistory(key, &left); err == nil {
				part, err = r.prove(false)
			}
			if err != nil {
				return nil, r.t.wrapError(err)
			}
			if out = append(out, part); left.Versions == 0 {
				return out, nil
			}
		}
	}
	return out, nil
}

// appendHistory appends versions of key and counts them against the limits in left. If the versions
// run out before a limit is reached, it appends the right neighbor. left.Versions is 0 once either
// limit is reached.
func (r *run) appendHistory(key []byte, left *HistoryProofOptions) error {
	for r.isAt(key) {
		before := r.bytes
		err := r.appendHead()
		if left.Versions, left.Bytes = left.Versions-1, left.Bytes-(r.bytes-before); left.Bytes <= 0 {
			left.Versions = 0
		}
		if err != nil || left.Versions == 0 {
			return err
		}
	}
	return r.appendHead()
}
