package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

const (
	rowNames = "tls-put, tls-get, put, get, stale, stream, one-put, one-get, range, range-100, watch, transfer, " +
		"second-get, sealed-get, verify, sealed-verify, " +
		"verified-get, verified-put, raft, go-get, go-many, go-range, go-transact, go-put, go-one-put, go-verified-get, " +
		"go-verified-many, go-verified-range, go-verified-transact, go-verified-put, go-verified-one-put, " +
		"go-verified-shared-get, go-verified-shared-put, go-verified-separate-get, go-verified-separate-put"
	// goalRows lists the rows of the published table, in order. The stream runs last on
	// its node, because it leaves millions of entries.
	goalRows = "tls-put@1,tls-get@1,tls-put@3,tls-get@3," +
		"put@1,get@1,one-put@1,one-get@1,verified-put@1,stream@1,put@3,get@3,stale@3,transfer@3," +
		"range@1,range-100@1,watch@1,range@3,range-100@3,raft"
)

// A row is a workload on clusters of one size.
type row struct {
	name    string // one of rowNames
	members int    // processes per system; 0 for the in-process Raft benchmark
	half    bool   // an open loop at half of the peak rate
	cold    bool   // the first window after the fill
}

// A setup describes the clusters under a row.
type setup struct {
	members int
	secure  bool // TLS and authentication
	proofs  bool // compressible values, for GET /verify
	// versions, if not 0, is the exact number of versions of each of rangeKeys keys. Such a cluster
	// is only read.
	versions int
}

func (r row) setup() setup {
	return setup{members: r.members, secure: strings.HasPrefix(r.name, "tls-") || r.isGo(), proofs: r.isProof(),
		versions: map[string]int{"range": 1, "range-100": 100, "watch": 100}[r.name]}
}

func (r row) isRange() bool { return strings.HasPrefix(r.name, "range") }

func (r row) isVerified() bool { return strings.Contains(r.name, "verified-") }

// isProof reports whether wrk requests inclusion proofs, without checking them.
func (r row) isProof() bool { return r.op() == "verify" }

// isSealed reports whether the row reads from segments only.
func (r row) isSealed() bool { return strings.HasPrefix(r.name, "sealed-") }

// isGo reports whether each system's own Go client drives the row, with TLS and authentication.
func (r row) isGo() bool { return strings.HasPrefix(r.name, "go-") }

// clients returns the number of Go clients that the row prescribes for every system, or 0.
func (r row) clients() int {
	switch {
	case strings.Contains(r.name, "-shared-"):
		return 1
	case strings.Contains(r.name, "-separate-"):
		return goCallers
	}
	return 0
}

// op returns the last word of the row's name.
func (r row) op() string { return r.name[strings.LastIndexByte(r.name, '-')+1:] }

// parseRows parses -rows and -members. A row without its own size is measured at each size in
// members.
func parseRows(names, members string) ([]row, error) {
	if names == "goals" {
		names = goalRows
	}
	var rows []row
	for size := range strings.SplitSeq(members, ",") {
		for word := range strings.SplitSeq(names, ",") {
			name, own, _ := strings.Cut(word, "@")
			if !slices.Contains(strings.Split(rowNames, ", "), name) {
				return nil, fmt.Errorf("no row %q: there are %s", name, rowNames)
			}
			n, err := strconv.Atoi(cmp.Or(own, size))
			if err != nil || n < 1 {
				return nil, fmt.Errorf("%q is not a number of members", cmp.Or(own, size))
			}
			if name == "raft" {
				n = 0
			}
			if r := (row{name: name, members: n}); !slices.Contains(rows, r) {
				rows = append(rows, r)
			}
		}
	}
	return rows, nil
}

func (r row) atHalf() row {
	r.half = true
	return r
}

// id names the row in reports and file names.
func (r row) id() string {
	switch {
	case r.name == "raft":
		return r.name
	case r.cold:
		return fmt.Sprintf("%s@%d-cold", r.name, r.members)
	case r.half:
		return fmt.Sprintf("%s@%d-half", r.name, r.members)
	}
	return fmt.Sprintf("%s@%d", r.name, r.members)
}

// title names the row in the documentation.
func (r row) title() string {
	title := map[string]string{"put": "PUT", "get": "GET", "stale": "stale GET", "stream": "stream",
		"tls-put": "PUT, TLS and authentication", "tls-get": "GET, TLS and authentication",
		"range": "range page, 1 version", "range-100": "range page, 100 versions", "watch": "watch from the start",
		"verified-get": "verified read", "verified-put": "verified write",
		"one-put": "PUT, one connection", "one-get": "GET, one connection", "transfer": "transfers", "raft": "raft core"}[r.name]
	title = cmp.Or(title, r.name)
	switch r.members {
	case 0:
		return title
	case 1:
		return title + ", 1 node"
	}
	return fmt.Sprintf("%s, %d nodes", title, r.members)
}

func (r row) load(o Options) load {
	l := load{kind: put, conns: o.Conns, keys: o.Keys, value: o.Value, warm: o.Warm, measured: o.Measured,
		stale: r.name == "stale", pipelined: r.name == "stream"}
	if l.stale || r.op() == "get" || (r.isGo() && r.op() != "put") {
		l.kind = get
	}
	l.versions = r.setup().versions
	if l.versions > 0 {
		l.kind, l.keys, l.sorted = page, rangeKeys, sortedKeys(rangeKeys)
	}
	switch {
	case r.isProof():
		l.kind = proof
	case strings.Contains(r.name, "one-"):
		l.conns = 1
	case r.name == "transfer":
		l.conns = transferWorkers
	case r.isVerified(), r.isGo():
		l.conns = goCallers
	}
	return l
}
