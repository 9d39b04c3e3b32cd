package reconcile

import (
	"bytes"
	"errors"
	"io"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
)

// A window ends with the write that reaches either limit.
const (
	windowEntries = 256
	windowBytes   = 4 << 20
)

// A write is one request to the lost region: a put, a delete or a batch. All of its rows are
// appended atomically, or none is.
type write struct {
	rows    []*Row
	request *manifest.KeyedWrite // nil if it is not known to have had an idempotency key
	// If the write was itself appended from an earlier failover's tail, these are its companions.
	carried []client.BatchOp
	bytes   int
	// position orders the writes of all linked tails. firstPosition is lower if an earlier tail has
	// the same write.
	position, firstPosition uint64
}

func (w *write) seq() uint64 { return w.rows[0].Seq }

func (w *write) isPending() bool { return w.rows[0].isPending() }

func (w *write) setState(s State) {
	for _, r := range w.rows {
		r.State = s
	}
}

// continuesWith reports whether the entry in r can belong to the same request. The idempotency
// window gives the extent of a request that had a key. Otherwise the entries of a batch are known
// only by their common time and principal, so concurrent requests may be taken for one batch.
func (w *write) continuesWith(r *Row) bool {
	first := w.rows[0]
	switch {
	case !first.isPending() || !r.Time.Equal(first.Time) || r.Principal != first.Principal:
		return false
	case isCompanionKey(r.Key()):
		return true
	case !r.isPending() || len(w.carried) > 0:
		return false
	case w.request != nil:
		return r.Seq < w.request.FirstSeq+w.request.Count
	}
	return len(w.rows) < command.MaxBatchOps && w.bytes+len(r.Value) <= command.MaxBatchBytes
}

// writeReader groups the entries after the common prefix into writes.
type writeReader struct {
	tail     *Tail
	entries  *recovery.TailReader
	requests map[uint64]*manifest.KeyedWrite // by first seq
	ahead    *Row                            // the first row of the next write
	// followsIndexRows indicates that ahead starts a request, because a request's index rows precede it.
	followsIndexRows bool

	expiring map[erasure.SubjectID]bool // the subjects whose last status was a pending expiry
}

func (t *Tail) newWriteReader() (*writeReader, error) {
	entries, err := t.newReader()
	if err != nil {
		return nil, err
	}
	r := &writeReader{expiring: map[erasure.SubjectID]bool{}, tail: t, entries: entries, requests: map[uint64]*manifest.KeyedWrite{}}
	for _, k := range entries.KeyedWrites { // a claim follows the key of the batch that contains it
		r.requests[k.FirstSeq] = k
	}
	r.ahead, err = r.nextRow()
	return r, err
}

// nextRow returns the next entry that a client requested, or nil at the end. The surviving ledger
// writes its own segment records, filter records and index rows.
func (r *writeReader) nextRow() (*Row, error) {
	for r.followsIndexRows = false; ; {
		e, err := r.entries.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil, nil
		case err != nil:
			return nil, err
		case e.Seq < r.tail.Common || e.Op == tlog.OpSegment || e.Principal == system.FilterPrincipal:
		case !system.IsRecord(&e.Record):
			return &Row{Origin: originOf(r.tail.TailHeader, e), Value: e.Value, State: r.tail.initialState(e)}, nil
		case changedIndex(e) != "":
			return &Row{Origin: originOf(r.tail.TailHeader, e), Value: e.Value, State: IndexChange, Index: changedIndex(e)}, nil
		case changedSubject(e) != nil:
			id := changedSubject(e)
			return &Row{Origin: originOf(r.tail.TailHeader, e), Value: e.Value, State: r.classifyStatus(*id, e.Value), Subject: id}, nil
		default:
			r.followsIndexRows = true
		}
	}
}

// changedIndex returns the name of the index that an index entry adds or drops, if any.
func changedIndex(e *recovery.TailEntry) string {
	name, isDefinition := bytes.CutPrefix(e.Key, index.DefinitionKey(""))
	if !isDefinition {
		return ""
	}
	if _, isReady, _ := index.ParseDefinition(e.Value); isReady {
		return "" // the end of a backfill
	}
	return string(name)
}

// changedSubject returns the subject if a system entry is a subject's status, and otherwise nil.
func changedSubject(e *recovery.TailEntry) *erasure.SubjectID {
	if id, ok := erasure.ParseStatusKey(e.Key); ok {
		return &id
	}
	return nil
}

// classifyStatus separates the many statuses that expiry writes from those that an operator must
// repeat. In doubt, it returns SubjectChange. It must see the statuses in order.
func (r *writeReader) classifyStatus(id erasure.SubjectID, value []byte) State {
	if id.IsRetentionMarker() && !id.IsHoldMarker() {
		return Expiry
	}
	wasExpiring := r.expiring[id]
	delete(r.expiring, id)
	status, err := erasure.ParseStatus(value)
	switch {
	case err != nil || !status.HasOnlyExpired() || status.Hold:
		return SubjectChange
	case status.IsPending():
		r.expiring[id] = true
		return Expiry
	case wasExpiring:
		return Expiry
	}
	return SubjectChange // The release of a hold repeats the subject's last expiry.
}

// next returns the next write, or nil at the end.
func (r *writeReader) next() (w *write, err error) {
	if r.ahead == nil {
		return nil, nil
	}
	w = &write{rows: []*Row{r.ahead}, request: r.requests[r.ahead.Seq], bytes: len(r.ahead.Value)}
	w.position = r.tail.offset + w.seq()
	w.firstPosition = w.position
	if at, ok := r.tail.repeats[w.seq()]; ok {
		w.firstPosition = at
	}
	for {
		if r.ahead, err = r.nextRow(); err != nil {
			return nil, err
		}
		row := r.ahead
		if row == nil || r.followsIndexRows || r.requests[row.Seq] != nil || !w.continuesWith(row) {
			break
		}
		w.bytes += len(row.Value)
		if isCompanionKey(row.Key()) {
			w.carried = append(w.carried, client.BatchOp{Op: row.Op, Key: row.Key(), Value: row.Value, ContentType: row.ContentType})
		} else {
			w.rows = append(w.rows, row)
		}
	}
	if w.request != nil && w.request.Count != uint64(len(w.rows)) {
		w.request = nil // the key of an earlier reconcile's own batch
	}
	return w, nil
}

// forEachWindow visits the writes after the common prefix in windows.
func (t *Tail) forEachWindow(visit func([]*write) error) error {
	r, err := t.newWriteReader()
	if err != nil {
		return err
	}
	var window []*write
	for rows, size := 0, 0; r.ahead != nil; {
		w, err := r.next()
		if err != nil {
			return err
		}
		window, rows, size = append(window, w), rows+len(w.rows), size+w.bytes
		if size >= windowBytes || rows >= windowEntries || r.ahead == nil {
			if err := visit(window); err != nil {
				return err
			}
			window, rows, size = nil, 0, 0
		}
	}
	return nil
}

// isCompanionKey reports whether key is that of a companion, for any former cluster.
func isCompanionKey(key string) bool {
	rest, ok := strings.CutPrefix(key, Prefix)
	_, rest, _ = strings.Cut(rest, "/")
	return ok && strings.HasPrefix(rest, "entry/")
}
