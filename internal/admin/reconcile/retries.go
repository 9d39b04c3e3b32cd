package reconcile

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/percent"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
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
}

// newRetryFinder passes the tail's retried writes to p. If t is only linked to the tail that is
// being reconciled, p and main are that other tail's planner and finder. Otherwise main is nil.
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
	list, writes, err := f.fetchKeys(ctx, fmt.Sprint("from=", f.listed))
	if err != nil {
		return false, err
	}
	if list.From > f.listed {
		f.forgotten, hasNews = max(f.forgotten, list.From), true
	}
	for _, k := range writes {
		if sent := sentKey(k.Key); f.wanted[sent] && !f.claimed[k.Key] {
			f.used[sent], hasNews = append(f.used[sent], k), true
		}
	}
	f.listed = max(f.listed, list.Size)
	return hasNews, nil
}

// A keyList is the response to GET /v1/admin/reconcile.
type keyList struct {
	From       uint64  `json:"from"`
	Size       uint64  `json:"tree_size"`
	Writes     []byte  `json:"writes"`
	RejectedAt []int64 `json:"rejected_at"`
}

func (f *retryFinder) fetchKeys(ctx context.Context, query string) (list keyList, writes []*manifest.KeyedWrite, err error) {
	b, err := f.tail.client.Document(ctx, "/v1/admin/reconcile?"+query)
	if err != nil {
		return list, writes, err
	}
	if err := json.Unmarshal(b, &list); err != nil {
		return list, writes, err
	}
	writes, err = manifest.ParseKeyedWrites(list.Writes)
	return list, writes, err
}

// lookUpRetained looks up a window's idempotency keys, to find the uses that are too old to be
// listed but that the ledger still retains. The ledger would reject a claim of such a key.
func (f *retryFinder) lookUpRetained(ctx context.Context, window []*write) error {
	if f.forgotten <= f.tail.Common {
		return nil
	}
	uses := make([][]*manifest.KeyedWrite, len(window))
	err := forEachConcurrently(len(window), func(i int) (err error) {
		w := window[i]
		if !w.isPending() || w.request == nil || f.claimed[w.request.Key] || f.findUse(w.request) != nil {
			return nil
		}
		_, uses[i], err = f.fetchKeys(ctx, fmt.Sprint("from=", uint64(math.MaxInt64), "&key=", percent.Encode(w.request.Key),
			"&key=", percent.Encode(sentKey(w.request.Key))))
		return err
	})
	for i, w := range window {
		for _, k := range uses[i] {
			if half := merkle.HashSize / 2; bytes.Equal(k.Request[:half], w.request.Request[:half]) {
				k.Request = w.request.Request
			}
			f.used[sentKey(k.Key)] = append(f.used[sentKey(k.Key)], k)
		}
	}
	return err
}

// findDeclined passes the writes of a window to the planner whose idempotency keys the ledger has
// rejected since. Their clients were told that they will never be applied.
func (f *retryFinder) findDeclined(ctx context.Context, window []*write) error {
	const keysPerRequest = 16
	keyed := slices.DeleteFunc(slices.Clone(window), func(w *write) bool { return f.isLinked || !w.isPending() || w.request == nil })
	for group := range slices.Chunk(keyed, keysPerRequest) {
		query := fmt.Sprint("from=", uint64(math.MaxInt64))
		for _, w := range group {
			query += "&key=" + percent.Encode(w.request.Key)
		}
		list, _, err := f.fetchKeys(ctx, query)
		if err != nil {
			return err
		}
		for i, at := range list.RejectedAt[:min(len(list.RejectedAt), len(group))] {
			if at > group[i].request.Time {
				f.planner.declined[group[i].seq()] = true
			}
		}
	}
	return nil
}

// findUse returns the ledger's write with the idempotency key of request, or nil. As in the ledger,
// a key without a principal matches the same request by any principal.
func (f *retryFinder) findUse(request *manifest.KeyedWrite) *manifest.KeyedWrite {
	sent := sentKey(request.Key)
	for _, k := range f.used[sent] {
		if k.Key == request.Key || (k.Request == request.Request && (k.Key == sent || request.Key == sent)) {
			return k
		}
	}
	return nil
}

// scanTail passes every repeated write to the planner.
func (f *retryFinder) scanTail(ctx context.Context) error {
	return f.tail.forEachWindow(func(window []*write) error {
		if err := errors.Join(f.lookUpRetained(ctx, window), f.findDeclined(ctx, window)); err != nil {
			return err
		}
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
			} else if w.request != nil {
				f.planner.noteKeyed(w)
			}
		}
		return err
	})
}

// isRetried reports whether the client of w has repeated it. Any use of its idempotency key since
// the histories diverged counts, because a repeated transaction reads other versions and so sends
// a different request.
func (f *retryFinder) isRetried(ctx context.Context, w *write) (bool, error) {
	before := uint64(math.MaxUint64) // a copy before this seq counts as a retry
	if w.request != nil {
		switch use := f.findUse(w.request); {
		case use == nil:
			before = f.forgotten
		case use.Request == w.request.Request || use.FirstSeq >= f.tail.Common:
			return true, nil
		}
	} else if f.tail.hasNoKey(w) {
		return false, nil
	}
	// Another payment of the same amount leads to the same balances.
	if before <= f.tail.Common || !slices.ContainsFunc(w.rows, func(r *Row) bool { return !integer.IsBalance(r.ContentType) }) {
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
		if (r.Principal != "" && v.Principal != r.Principal) || !r.hasContentOf(v) {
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
	if integer.IsBalance(o.ContentType) && integer.IsBalance(v.ContentType) {
		same.ContentType = v.ContentType // Each commitment has its own salt.
	}
	return err == nil && same.Check() == nil && same.LeafHash() == v.LeafHash
}
