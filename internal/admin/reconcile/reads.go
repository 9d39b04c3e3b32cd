package reconcile

import (
	"bytes"
	"context"
	"math"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/ledger/command"
)

// A span is a key or a key range that transactions of the tail have read.
type span struct {
	start, end string // end is exclusive, and empty if the range is unbounded
	isRange    bool
}

// A readSet tracks whether the transactions of a tail would still read the same data.
type readSet struct {
	known        uint64                           // the reads of writes before this seq are unknown
	transactions map[int64][]recovery.Transaction // by time
	// For each span, the first position at which a transaction has read something else than the
	// ledger has.
	staleFrom map[span]uint64
	ranges    []span
	scanned   uint64 // the ledger size up to which staleFrom is current

	// By id, the status of each subject that has had an erasure or an expiry since the histories diverged.
	erased         map[string]erasure.Status
	hasNewErasures bool // staleFrom does not yet reflect all of erased
}

// newReadSet returns the reads of t. With ignoresUnknown, unknown reads count as none.
func (t *Tail) newReadSet(ignoresUnknown bool) *readSet {
	s := &readSet{known: t.Size, scanned: t.Common, transactions: map[int64][]recovery.Transaction{}, staleFrom: map[span]uint64{},
		erased: map[string]erasure.Status{}}
	if t.Reads != nil {
		s.known = t.Reads.From
		for _, tx := range t.Reads.Transactions {
			s.transactions[tx.Time] = append(s.transactions[tx.Time], tx)
			for _, read := range tx.Spans {
				sp := spanOf(read)
				if _, isListed := s.staleFrom[sp]; !isListed && sp.isRange {
					s.ranges = append(s.ranges, sp)
				}
				s.staleFrom[sp] = math.MaxUint64
			}
		}
	} else if t.Membership().Level < command.LevelExtended { // the cluster accepted no checks
		s.known = 0
	}
	if ignoresUnknown {
		s.known = 0
	}
	return s
}

func spanOf(s recovery.Span) span { return span{string(s.Start), string(s.End), s.IsRange} }

// spansOf returns what w has read. If w may be a part or a group of requests, the result includes
// the reads of every request with its timestamp.
func (s *readSet) spansOf(w *write) (spans []span) {
	for _, tx := range s.transactions[w.rows[0].Time.UnixMicro()] {
		if w.request == nil || len(w.carried) > 0 || bytes.Equal(tx.Key, []byte(w.rows[0].Key())) {
			for _, read := range tx.Spans {
				spans = append(spans, spanOf(read))
			}
		}
	}
	return spans
}

// isStale reports whether w has read data that the ledger does not have.
func (s *readSet) isStale(w *write) bool {
	return slices.ContainsFunc(s.spansOf(w), func(sp span) bool { return s.staleFrom[sp] <= w.position })
}

// isErased reports whether the subject of key has been erased since the histories diverged, or the
// key has expired.
func (s *readSet) isErased(key erasure.KeyID) bool {
	status, hasChanged := s.erased[key.Subject.String()]
	return hasChanged && (status.IsErased(key) || !status.IsExpiry())
}

// findFresh returns the spans that contain key and are not yet stale at a position.
func (s *readSet) findFresh(key string, position uint64) (spans []span) {
	if s.staleFrom[span{start: key}] > position {
		spans = append(spans, span{start: key})
	}
	for _, sp := range s.ranges {
		if key >= sp.start && (sp.end == "" || key < sp.end) && s.staleFrom[sp] > position {
			spans = append(spans, sp)
		}
	}
	return spans
}

// markStale records that the histories disagree about key from a position on.
func (s *readSet) markStale(key string, position uint64) {
	for _, sp := range s.findFresh(key, position) {
		s.staleFrom[sp] = position
	}
}

// checksOf returns checks that fail if the reads of w have changed since the last scan.
func (s *readSet) checksOf(w *write) (checks []client.BatchOp) {
	for _, sp := range s.spansOf(w) {
		if sp.isRange {
			checks = append(checks, client.CheckRange(sp.start, sp.end, s.scanned))
		} else {
			checks = append(checks, client.CheckKey(sp.start, client.IfUnchangedSince(s.scanned)))
		}
	}
	return checks
}

// scanReads marks the spans to which clients have written since the last scan, or in which a value
// has been erased. It lists entries instead of ranges, because a range omits deleted keys.
func (p *pass) scanReads(ctx context.Context) error {
	s := p.planner.reads
	if len(s.staleFrom) == 0 {
		return nil
	}
	for e, err := range p.client.Entries(ctx, client.EntriesOptions{From: s.scanned, KeysOnly: true}) {
		if err != nil {
			return err
		}
		if err := p.noteErasure(ctx, e); err != nil {
			return err
		}
		isWrite := e.Op == client.OpPut || (e.Op == client.OpDelete && e.Principal != system.FilterPrincipal)
		if isWrite && !strings.HasPrefix(e.Key, Prefix) && len(s.findFresh(e.Key, 0)) > 0 {
			if c, err := p.companionOf(ctx, e, p.precedingKeyspaces()); err != nil {
				return err
			} else if c == nil || c.Conflict {
				s.markStale(e.Key, 0)
			}
		}
		s.scanned = e.Seq + 1
	}
	if !s.hasNewErasures {
		return nil
	}
	return p.markErased(ctx)
}

// noteErasure records the subject of e, if e is a status entry of a subject that has been erased.
func (p *pass) noteErasure(ctx context.Context, e *client.Entry) error {
	id, isStatus := erasure.ParseStatusKey([]byte(e.Key))
	if !isStatus || id.IsRetentionMarker() || e.Principal != system.ErasurePrincipal {
		return nil
	}
	stored, err := firstEntry(p.client.Entries(ctx, client.EntriesOptions{From: e.Seq, Limit: 1}))
	if stored == nil {
		return err
	}
	status, err := erasure.ParseStatus(stored.Value)
	reads := p.planner.reads
	if status.Erased > reads.erased[id.String()].Erased {
		reads.erased[id.String()] = status
		reads.hasNewErasures = true
	}
	return err
}

// markErased marks the spans that have a value of an erased subject, or an expired value.
func (p *pass) markErased(ctx context.Context) error {
	s := p.planner.reads
	for sp, staleFrom := range s.staleFrom {
		keys := client.RangeOptions{Start: sp.start, End: sp.end, KeysOnly: true}
		if !sp.isRange {
			keys.End = sp.start + "\x00"
		}
		if staleFrom == 0 {
			continue
		}
		for e, err := range p.client.Range(ctx, keys) {
			if err != nil {
				return err
			}
			status, hasChanged := s.erased[e.SubjectID]
			if hasChanged && (e.Erased || !status.IsExpiry()) {
				s.markStale(e.Key, 0)
				break
			}
		}
	}
	s.hasNewErasures = false
	return nil
}
