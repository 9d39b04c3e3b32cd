package httpapi

// A pin is the point in history that a scan reads at: the present, a seq or a time.
type pin struct {
	bySeq, byTime bool
	seq           uint64
	micros        int64
	newest        bool // the time refers to the present; see meansNewest
}

func (q *query) parseReadPoint() (pin, error) {
	var p pin
	var err error
	if p.seq, p.bySeq, err = q.getUint("as_of_seq"); err != nil {
		return p, err
	}
	if p.micros, p.byTime, err = q.getMicros("as_of_time"); err != nil {
		return p, err
	}
	if p.bySeq && p.byTime {
		return p, badRequest("as_of_seq and as_of_time are mutually exclusive")
	}
	return p, nil
}

// readTimes returns the last microsecond that as_of_time includes, and the same for to_time. It
// omits an invalid time, which the routes that take the parameter reject.
func (q *query) readTimes() (times []int64) {
	if asOf, isGiven, _ := q.getMicros("as_of_time"); isGiven {
		times = append(times, asOf)
	}
	if end, _ := q.getTimeBound("to_time"); end != nil {
		times = append(times, *end-1)
	}
	return times
}

// resolveSize returns the number of entries that the scan sees and the last requested seq. That seq
// may be past the end of the ledger.
func (p *pin) resolveSize(r EntryReader) (size, wanted uint64, err error) {
	size = r.NextSeq()
	switch {
	case p.bySeq:
		if p.seq < size {
			size = p.seq + 1
		}
		return size, p.seq, nil
	case p.byTime && !p.newest:
		n, err := r.SeqAtTime(p.micros)
		size = min(size, n)
		return size, size - min(size, 1), err
	}
	return size, size - min(size, 1), nil
}

// checkQuery returns an error if the cursor was issued for a different query. If the query includes
// a read point, the read point must match the one pinned in the cursor. If the first page requested
// a seq past the end of the ledger, the cursor is pinned to that end (clamped), so any seq beyond
// the pinned one matches.
func (k *cursor) checkQuery(query *cursor, p *pin, wanted uint64) error {
	ok := k.reverse == query.reverse && k.bounds == query.bounds
	switch {
	case p.bySeq && k.clamped:
		ok = ok && wanted >= k.pinned
	case p.bySeq:
		ok = ok && wanted == k.pinned
	case p.byTime && !k.clamped:
		ok = ok && wanted >= k.pinned
	}
	if !ok {
		return badRequest("the cursor belongs to a different query; repeat the query that returned it")
	}
	return nil
}

// A scanStart is where a page of a range or an index query starts.
type scanStart struct {
	pin  pin
	from *cursor // nil on the first page
}

func (q *query) parseScanStart() (s scanStart, err error) {
	if s.pin, err = q.parseReadPoint(); err != nil {
		return s, err
	}
	token, _, err := q.get("cursor")
	if token == "" {
		return s, err
	}
	from, err := decodeCursor(token)
	s.from = &from
	return s, err
}

// resolve returns the request's cursor, which must belong to query. If the request has no cursor,
// resolve returns query, pinned to the read point. The scan reads keys in [start, end). isEmpty
// indicates that it sees no entry.
func (s *scanStart) resolve(c *call, r EntryReader, query cursor, start, end []byte) (_ cursor, isEmpty bool, err error) {
	pin, next := &s.pin, r.NextSeq()
	if pin.byTime {
		if pin.newest, err = c.read.meansNewest(pin.micros); err != nil {
			return query, false, err
		}
	}
	size, wanted, err := pin.resolveSize(r)
	if err != nil {
		return query, false, err
	}
	if from := s.from; from != nil {
		if from.pinned >= next && pin.byTime {
			wanted = from.pinned // this node cannot resolve the time to a seq yet
		}
		if err := from.checkQuery(&query, pin, wanted); err != nil {
			return query, false, err
		}
		return *from, false, c.read.checkResumePoint(from.resumePoint(from.pinned + 1))
	}
	if !pin.bySeq || pin.seq >= r.NextSeq() {
		err = c.read.checkDecided(start, end)
	}
	query.pinned, query.clamped = size-1, pin.newest || (pin.bySeq && wanted > size-1)
	return query, size == 0, err
}

// continueAt returns the encoded cursor of the page that follows last.
func (k *cursor) continueAt(c *call, last []byte) string {
	if !k.tagged {
		k.setHistory(c.read.pointAt(k.pinned + 1))
	}
	k.last = last
	return k.encode()
}
