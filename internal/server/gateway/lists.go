package gateway

import (
	"cmp"
	"context"
	"slices"

	"github.com/scribe-ledger/scribe/client"
)

type rangeRequest struct {
	Prefix    string `json:"prefix"`
	PrefixB64 []byte `json:"prefix_b64"`
	Start     string `json:"start"`
	StartB64  []byte `json:"start_b64"`
	End       string `json:"end"`
	EndB64    []byte `json:"end_b64"`
	AsOf      *int64 `json:"as_of"`
	Reverse   bool   `json:"reverse"`
	pageFields
}

func (s *server) readRange(ctx context.Context, c *call) (any, error) {
	var r rangeRequest
	if err := c.decode(ctx, &r); err != nil {
		return nil, err
	}
	prefix, prefixErr := joinKey("prefix", r.Prefix, r.PrefixB64)
	start, startErr := joinKey("start", r.Start, r.StartB64)
	end, endErr := joinKey("end", r.End, r.EndB64)
	lastSeq, asOfErr := lastSeqOf(r.AsOf)
	if err := cmp.Or(prefixErr, startErr, endErr, asOfErr); err != nil {
		return nil, err
	}
	b, err := c.beginPage(ctx, r.pageFields)
	if err != nil {
		return nil, err
	}
	o := client.RangeOptions{Prefix: prefix, Start: start, End: end, AsOfSeq: lastSeq, Reverse: r.Reverse,
		KeysOnly: r.KeysOnly, Limit: b.readLimit(), Paging: b.paging(), Proven: &b.proven}
	if err := b.collect(s.client.Range(ctx, o)); err != nil {
		return nil, err
	}
	if err := b.checkCursorState(r.AsOf); err != nil {
		return nil, err
	}
	return b.finish()
}

type historyRequest struct {
	Key     string `json:"key"`
	KeyB64  []byte `json:"key_b64"`
	Reverse bool   `json:"reverse"`
	pageFields
}

func (s *server) readHistory(ctx context.Context, c *call) (any, error) {
	var r historyRequest
	if err := c.decode(ctx, &r); err != nil {
		return nil, err
	}
	key, err := joinKey("key", r.Key, r.KeyB64)
	if err != nil {
		return nil, err
	}
	if err := checkKey(key); err != nil {
		return nil, err
	}
	b, err := c.beginPage(ctx, r.pageFields)
	if err != nil {
		return nil, err
	}
	o := client.HistoryOptions{Reverse: r.Reverse, Values: !r.KeysOnly, Limit: b.readLimit(), Paging: b.paging()}
	err = s.collectVersions(ctx, b, key, o)
	if absence := asProvenAbsence(err); absence != nil {
		b.proven = absence.Proven
	} else if err != nil {
		return nil, err
	}
	return b.finish()
}

// asProvenAbsence returns err if it proves that a key was never written, and otherwise nil.
func asProvenAbsence(err error) *client.Error {
	absence, isResponse := err.(*client.Error) // A wrapped one is the cause of another failure.
	if !isResponse || absence.Code != client.CodeKeyNotFound || absence.Proven.Guarantee != client.Current {
		return nil
	}
	return absence
}

func (s *server) collectVersions(ctx context.Context, b *pageBuilder, key string, o client.HistoryOptions) (err error) {
	if o.Reverse && o.Values {
		o.PageSize, err = s.countFittingVersions(ctx, key, o)
		if err != nil {
			return err
		}
	}
	return b.collect(s.client.History(ctx, key, o))
}

// countFittingVersions returns a page size for a history that is read oldest first. The client holds all
// values of such a page in order to reverse it.
func (s *server) countFittingVersions(ctx context.Context, key string, o client.HistoryOptions) (uint64, error) {
	o.Values = false
	largest := uint64(1)
	for e, err := range s.client.History(ctx, key, o) {
		if err != nil {
			return 0, err
		}
		largest = max(largest, e.Size)
	}
	return min(o.Limit, maxPageBytes/largest+1), nil
}

type queryRequest struct {
	Index   string    `json:"index"`
	Eq      []*string `json:"eq"`
	From    string    `json:"from"`
	To      string    `json:"to"`
	History bool      `json:"history"`
	AsOf    *int64    `json:"as_of"`
	Reverse bool      `json:"reverse"`

	AllowIncomplete bool `json:"allow_incomplete"`
	pageFields
}

func (s *server) readQuery(ctx context.Context, c *call) (any, error) {
	var r queryRequest
	if err := c.decode(ctx, &r); err != nil {
		return nil, err
	}
	if r.Index == "" || slices.Contains(r.Eq, nil) {
		return nil, badRequest("a query requires an index, and eq must not contain null")
	}
	lastSeq, err := lastSeqOf(r.AsOf)
	if err != nil {
		return nil, err
	}
	b, err := c.beginPage(ctx, r.pageFields)
	if err != nil {
		return nil, err
	}
	o := client.QueryOptions{From: r.From, To: r.To, History: r.History, AsOfSeq: lastSeq, Reverse: r.Reverse,
		KeysOnly: r.KeysOnly, Limit: b.readLimit(), Paging: b.paging(), Proven: &b.proven}
	for _, value := range r.Eq {
		o.Eq = append(o.Eq, *value)
	}
	o.OnCoverage = func(v client.IndexCoverage) {
		b.page.Coverage = &coverage{Complete: v.IsComplete(), Uncovered: v.Uncovered, Exact: v.Exact, OnlyErased: v.OnlyErased}
	}
	if err := b.collect(s.client.Query(ctx, r.Index, o)); err != nil {
		return nil, err
	}
	if err := b.checkCursorState(r.AsOf); err != nil {
		return nil, err
	}

	// Every page fails, because a caller may stop at any of them.
	v := b.page.Coverage
	mayOmitReadable := v != nil && !v.Complete && !v.OnlyErased
	if mayOmitReadable && !r.AllowIncomplete {
		return nil, incomplete(r.Index, v)
	}

	// A proof that leaves out the index's supplement cannot even count what the result omits.
	mayLackSupplement := v != nil && !v.Exact && v.Uncovered == 0
	if mayLackSupplement && b.proven.Guarantee == client.Current {
		b.proven = client.Proven{Guarantee: client.Included, Checkpoint: b.proven.Checkpoint}
	}
	return b.finish()
}
