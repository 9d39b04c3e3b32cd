package reconcile

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A retryFinder finds the writes of a tail that their clients have repeated in the surviving
// ledger. It compares idempotency keys and, where either side has forgotten them, contents.
type retryFinder struct {
	tail     *Tail
	planner  *planner
	isLinked bool            // the planner decides about another tail
	ignored  []keyspace      // a version with a companion in one of these is not a client's retry
	found    map[uint64]bool // the retried writes, by first seq

	wanted    map[string]bool                   // the tail's idempotency keys, without their principals
	used      map[string][]*manifest.KeyedWrite // the ledger's uses of those keys
	claimed   map[string]bool                   // the keys that this run has claimed
	listed    uint64                            // the ledger size up to which used is current
	forgotten uint64                            // the ledger may have forgotten keys before this seq
	canClaim  bool                              // the cluster accepts claims
}

// newRetryFinder passes the tail's retried writes to p. If p decides about a linked tail, main is
// that tail's finder. Otherwise it is nil.
func (t *Tail) newRetryFinder(ctx context.Context, p *planner, main *retryFinder) (*retryFinder, error) {
	r, err := t.newReader()
	if err != nil {
		return nil, err
	}
	f := &retryFinder{tail: t, planner: p, listed: t.Common, wanted: map[string]bool{}, claimed: map[string]bool{},
		used: map[string][]*manifest.KeyedWrite{}, found: map[uint64]bool{}, ignored: []keyspace{t.names}}
	if main != nil {
		f.isLinked, f.claimed, f.ignored = true, main.claimed, t.keyspaces
	}
	for _, k := range r.KeyedWrites {
		f.wanted[sentKey(k.Key)] = true
	}
	if _, err := f.listKeys(ctx); err != nil {
		return nil, err
	}
	return f, f.scanTail(ctx)
}

// sentKey returns an idempotency key without its principal.
func sentKey(key string) string { return key[strings.IndexByte(key, 0)+1:] }

// refresh finds the retries that have arrived since the last call.
func (f *retryFinder) refresh(ctx context.Context) error {
	if hasNews, err := f.listKeys(ctx); err != nil || !hasNews {
		return err
	}
	return f.scanTail(ctx)
}

// listKeys fetches the ledger's new idempotency keys, and reports whether they concern the tail.
func (f *retryFinder) listKeys(ctx context.Context) (hasNews bool, err error) {
	b, err := f.tail.client.Document(ctx, fmt.Sprint("/v1/admin/reconcile?from=", f.listed))
	if e, ok := errors.AsType[*client.Error](err); ok && e.Status == http.StatusNotFound { // an older version
		f.forgotten, f.canClaim = math.MaxUint64, false
		return false, nil
	}
	if err != nil {
		return false, err
	}
	var list struct {
		From   uint64 `json:"from"`
		Size   uint64 `json:"tree_size"`
		Writes []byte `json:"writes"`
		Claims bool   `json:"claims"`
	}
	if err := json.Unmarshal(b, &list); err != nil {
		return false, err
	}
	writes, err := manifest.ParseKeyedWrites(list.Writes)
	if list.From > f.listed {
		f.forgotten, hasNews = max(f.forgotten, list.From), list.Claims
	}
	for _, k := range writes {
		if sent := sentKey(k.Key); f.wanted[sent] && !f.claimed[k.Key] {
			f.used[sent], hasNews = append(f.used[sent], k), true
		}
	}
	f.listed, f.canClaim = max(f.listed, list.Size), list.Claims
	return hasNews, err
}

// findUse returns the ledger's write with the idempotency key of request, or nil. As in the ledger,
// a key without a principal matches the same request by any principal.
func (f *retryFinder) findUse(request *manifest.KeyedWrite) *manifest.KeyedWrite {
	sent := sentKey(request.Key)
	for _, k := range f.used[sent] {
		if k.Key == request.Key || k.Request == request.Request && (k.Key == sent || request.Key == sent) {
			return k
		}
	}
	return nil
}

// scanTail passes every repeated write to the planner.
func (f *retryFinder) scanTail(ctx context.Context) error {
	return f.tail.forEachWindow(func(window []*write) error {
		found := make([]bool, len(window))
		err := forEachConcurrently(len(window), func(i int) (err error) {
			if w := window[i]; w.isPending() && !f.found[w.seq()] {
				found[i], err = f.isRetried(ctx, w)
			}
			return err
		})
		for i, w := range window {
			if found[i] {
				f.found[w.seq()] = true
				f.planner.noteRetry(w, f.isLinked)
			} else if w.request != nil && f.canClaim {
				f.planner.noteKeyed(w)
			}
		}
		return err
	})
}

func (f *retryFinder) isRetried(ctx context.Context, w *write) (bool, error) {
	before := uint64(math.MaxUint64) // a copy before this seq counts as a retry
	if w.request != nil {
		switch use := f.findUse(w.request); {
		case use == nil:
			before = f.forgotten
		case use.Request == w.request.Request:
			return true, nil
		}
	} else if f.tail.hasNoKey(w) {
		return false, nil
	}
	if before <= f.tail.Common {
		return false, nil
	}
	for _, r := range w.rows {
		if ok, err := f.hasCopy(ctx, r, before); !ok {
			return false, err
		}
	}
	return true, nil
}

// hasCopy reports whether r's principal has written the same content since the histories diverged.
func (f *retryFinder) hasCopy(ctx context.Context, r *Row, before uint64) (bool, error) {
	opts := client.HistoryOptions{PageSize: 64}
	if before != math.MaxUint64 {
		opts.Before = &before
	}
	for v, err := range f.tail.client.History(ctx, r.Key(), opts) {
		if client.IsCode(err, client.CodeKeyNotFound) {
			break
		}
		if err != nil || v.Seq < f.tail.Common {
			return false, err
		}
		if r.Principal != "" && v.Principal != r.Principal || !r.hasContentOf(v) {
			continue
		}
		if c, err := f.tail.companionOf(ctx, v, f.ignored); c == nil {
			return err == nil, err
		}
	}
	return false, nil
}

// hasContentOf reports whether a version has the entry's operation, key, content type and value.
func (o *Origin) hasContentOf(v *client.Entry) bool {
	hash, err := merkle.ParseHash(o.ValueHash)
	same := tlog.Record{Op: tlog.OpPut, Seq: v.Seq, Time: v.Time.UnixMicro(), Key: []byte(o.Key()), ContentType: o.ContentType,
		Principal: v.Principal, ValueSize: o.Size, ValueHash: hash}
	if o.Op == client.OpDelete {
		same.Op = tlog.OpDelete
	}
	return err == nil && same.Check() == nil && same.LeafHash() == v.LeafHash
}
