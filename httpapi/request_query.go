package httpapi

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
)

// maxParams is the maximum number of parameters in a query.
const maxParams = 64

// query is a parsed query string. Unlike url.ParseQuery, the parser treats "+" literally, rejects
// invalid percent-encoding and preserves the bytes of values. A duplicated
// parameter is an error when it is read.
type query struct {
	params []param
	// isProbe marks a variant of a request's query, which is read after the request's own barrier.
	isProbe bool
}

type param struct {
	name, value string
	raw         string // the value before percent-decoding
}

// parseQuery splits raw at "&" and decodes names and values.
func parseQuery(raw string) (query, error) {
	var q query
	for raw != "" {
		var pair string
		pair, raw, _ = strings.Cut(raw, "&")
		if pair == "" {
			if n := len(q.params); n > 0 && q.params[n-1].name == "filter" && raw != "" {
				return query{}, badRequest("filter: && in a URL ends the parameter; write and, or %26%26")
			}
			continue
		}
		if len(q.params) == maxParams {
			return query{}, badRequest("more than " + strconv.Itoa(maxParams) + " query parameters")
		}
		rawName, rawValue, _ := strings.Cut(pair, "=")
		name, okName := appendUnescaped(nil, rawName)
		value, okValue := appendUnescaped(nil, rawValue)
		if !okName || !okValue {
			return query{}, badRequest("the query has invalid percent-encoding")
		}
		q.params = append(q.params, param{name: string(name), value: string(value), raw: rawValue})
	}
	return q, nil
}

// get returns the value of a parameter. ok is false if the parameter is absent.
func (q *query) get(name string) (value string, ok bool, err error) {
	p, ok, err := q.getParam(name)
	return p.value, ok, err
}

// getParam is like get, but returns the whole parameter.
func (q *query) getParam(name string) (p param, ok bool, err error) {
	for i := range q.params {
		if q.params[i].name != name {
			continue
		}
		if ok {
			return param{}, false, badRequest("the query parameter " + name + " is given more than once")
		}
		p, ok = q.params[i], true
	}
	return p, ok, nil
}

// getAll returns the occurrences of a repeatable parameter.
func (q *query) getAll(name string) (params []param) {
	for _, p := range q.params {
		if p.name == name {
			params = append(params, p)
		}
	}
	return params
}

// getUint returns a numeric parameter, such as a seq or a tree size.
func (q *query) getUint(name string) (n uint64, ok bool, err error) {
	s, ok, err := q.get(name)
	if !ok || err != nil {
		return 0, false, err
	}
	n, err = strconv.ParseUint(s, 10, 64)
	if err != nil {
		return 0, false, badRequest("the query parameter " + name + " must be a decimal number below 2^64")
	}
	return n, true, nil
}

// getBool returns a boolean parameter, which is 1, true, 0 or false. An absent parameter is false.
func (q *query) getBool(name string) (bool, error) {
	s, ok, err := q.get(name)
	if !ok || err != nil {
		return false, err
	}
	switch s {
	case "1", "true":
		return true, nil
	case "0", "false":
		return false, nil
	}
	return false, badRequest("the query parameter " + name + " must be 1, true, 0 or false")
}

// Default and maximum number of entries per page.
const (
	defaultLimit = 100
	maxLimit     = 10_000
)

// parseLimit returns the page limit, or 0 if it is absent.
func (q *query) parseLimit() (int, error) {
	s, ok, err := q.get("limit")
	if !ok || err != nil {
		return 0, err
	}
	n, err := strconv.ParseUint(s, 10, 64)
	if errors.Is(err, strconv.ErrRange) {
		n, err = math.MaxUint64, nil
	}
	if err != nil || n == 0 {
		return 0, badRequest("limit must be a decimal number of at least 1; values above " + strconv.Itoa(maxLimit) + " are capped")
	}
	return int(min(n, math.MaxInt)), nil
}

// parseSelector returns which version of a key is requested.
func (q *query) parseSelector() (ledger.Selector, error) {
	if len(q.params) == 0 {
		return ledger.Selector{}, nil
	}
	var sel ledger.Selector
	seq, bySeq, err := q.getUint("seq")
	if err != nil {
		return sel, err
	}
	asOf, byAsOf, err := q.getUint("as_of_seq")
	if err != nil {
		return sel, err
	}
	at, byTime, err := q.getMicros("as_of_time")
	if err != nil {
		return sel, err
	}
	given := 0
	if bySeq {
		sel = ledger.Selector{Kind: ledger.BySeq, Seq: seq}
		given++
	}
	if byAsOf {
		sel = ledger.Selector{Kind: ledger.AsOfSeq, Seq: asOf}
		given++
	}
	if byTime {
		sel = ledger.Selector{Kind: ledger.AsOfTime, Time: at}
		given++
	}
	if given > 1 {
		return sel, badRequest("seq, as_of_seq and as_of_time are mutually exclusive")
	}
	return sel, nil
}

// consistency is the consistency level requested for a read.
type consistency struct {
	stale        bool
	maxStaleness time.Duration // valid only if bounded is set
	bounded      bool
}

func (q *query) parseConsistency() (consistency, error) {
	var c consistency
	if len(q.params) == 0 {
		return c, nil
	}
	level, ok, err := q.get("consistency")
	if err != nil {
		return c, err
	}
	if ok {
		switch level {
		case "linearizable":
		case "stale":
			c.stale = true
		default:
			return c, badRequest("consistency must be linearizable or stale")
		}
	}
	s, ok, err := q.get("max_staleness")
	if !ok || err != nil {
		return c, err
	}
	if !c.stale {
		return c, badRequest("max_staleness requires consistency=stale")
	}
	c.maxStaleness, err = time.ParseDuration(s)
	if err != nil || c.maxStaleness < 0 {
		return c, badRequest("max_staleness must be a duration such as 5s or 250ms")
	}
	c.bounded = true
	return c, nil
}

// clusterTime returns the cluster's time, which determines when keys expire.
func (az *authorization) clusterTime() time.Time { return az.backend.Status.Clock().Now() }

// meansNewest reports whether an as_of_time should select the newest state because it refers to the
// present and the ledger's time is ahead of the clock. Proofs and filters do not use this rule,
// because their callers check the times of the entries that they receive.
func (rs *readState) meansNewest(micros int64) (bool, error) {
	now := rs.backend.Status.Clock()
	if !now.MeansNewest(time.UnixMicro(micros)) {
		return false, nil
	}
	// A time just before the clock does not mean the present if any entry's time lies between that
	// time (inclusive) and the clock.
	before, err := rs.backend.Reads.SeqAtTime(micros - 1)
	if err != nil {
		return false, err
	}
	past, err := rs.backend.Reads.SeqAtTime(now.Cluster.UnixMicro() - 1)
	return past <= before, err
}

// getMicros returns a time parameter in microseconds since the epoch, rounded down. Entry times are
// whole microseconds, so rounding does not change which entries are at or before the time.
func (q *query) getMicros(name string) (micros int64, ok bool, err error) {
	t, ok, err := q.getTime(name)
	if !ok {
		return 0, false, err
	}
	return t.UnixMicro(), true, nil
}

// getTimeBound is like getMicros, but rounds up, for bounds that entries are compared to with >=.
// It returns nil if the parameter is absent.
func (q *query) getTimeBound(name string) (*int64, error) {
	t, ok, err := q.getTime(name)
	if !ok {
		return nil, err
	}
	return new(t.Add(time.Microsecond - 1).UnixMicro()), nil
}

func (q *query) getTime(name string) (t time.Time, ok bool, err error) {
	s, ok, err := q.get(name)
	if !ok || err != nil {
		return t, false, err
	}
	if t, ok = request.ParseTime(strings.ToUpper(s)); !ok {
		err = badRequest(name + " must be an RFC 3339 time such as 2026-11-22T10:00:00.000001Z or 2026-11-22T12:00:00%2B02:00")
	}
	return t, ok, err
}
