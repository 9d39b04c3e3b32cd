package readlog

import (
	"cmp"
	"encoding/json"
	"net/netip"
	"slices"
	"time"
)

// maxLineRuns limits the runs of one line, so that a reader needs only a buffer of maxLineBytes.
const maxLineRuns = 4096

// An Event describes a response, or one chunk of a response, that carries values.
type Event struct {
	Time        time.Time  `json:"time"`
	Principal   string     `json:"principal,omitempty"`
	Address     netip.Addr `json:"address,omitzero"`
	RequestID   string     `json:"request_id"`
	Traceparent string     `json:"traceparent,omitempty"`
	// Origin distinguishes the seqs that a restore reuses. It is empty while the ledger has no signing
	// key of its own.
	Origin string `json:"origin,omitempty"`
	Route  string `json:"route"` // the router's pattern, which has no key
	// All indicates a copy of the stored data, which counts as a read of every entry. Seqs is then
	// empty if the size of the ledger is unknown.
	All  bool        `json:"all,omitempty"`
	Seqs [][2]uint64 `json:"seqs,omitempty"` // the first and the last seq of each run
	// LastWritten is the time of the entry with the highest seq. With All, it is an upper bound.
	LastWritten time.Time `json:"last_written,omitzero"`
}

// encodeLines returns e as one or more lines, with its runs sorted and merged. It overwrites e.Seqs.
func encodeLines(e Event) ([]byte, error) {
	var lines []byte
	for rest := mergeRuns(e.Seqs); len(rest) > 0 || lines == nil; rest = rest[len(e.Seqs):] {
		e.Seqs = rest[:min(len(rest), maxLineRuns)]
		line, err := json.Marshal(&e)
		if err != nil {
			return nil, err
		}
		lines = append(append(lines, line...), '\n')
	}
	return lines, nil
}

// mergeRuns sorts runs in place, and joins those that touch or overlap.
func mergeRuns(runs [][2]uint64) [][2]uint64 {
	slices.SortFunc(runs, func(a, b [2]uint64) int { return cmp.Compare(a[0], b[0]) })
	merged := runs[:0]
	for _, run := range runs {
		last := len(merged) - 1
		if last >= 0 && run[0] <= merged[last][1]+1 {
			merged[last][1] = max(merged[last][1], run[1])
		} else {
			merged = append(merged, run)
		}
	}
	return merged
}
