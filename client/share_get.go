package client

import (
	"context"
	"crypto/sha256"
	"slices"

	"github.com/scribe-ledger/scribe/tlog"
)

// getShared is getUnverified, but shares a request with concurrent reads of the newest version.
func (c *Client) getShared(ctx context.Context, key string, o GetOptions) (*Value, error) {
	if o.Version != (Selector{}) || o.MaxStaleness != 0 || !c.direct().canShare(ctx) {
		return c.direct().getUnverified(ctx, key, o)
	}
	s := &c.sharing.gets
	if o.Stale {
		s = &c.sharing.staleGets
	}
	v, err := s.do(ctx, key, len(key), func(ctx context.Context, keys []string) ([]*Value, error) {
		if len(keys) > 1 {
			return c.fetchReadableValues(ctx, keys, o)
		}
		v, err := c.direct().getUnverified(ctx, keys[0], o)
		return []*Value{v}, err
	})
	if v == nil && err == nil {
		return c.direct().getUnverified(ctx, key, o)
	}
	return v, err
}

// fetchReadableValues returns what Get returns for each key. An element is nil if the response
// omits its key or value, or if Get may return an error, whose details a list lacks.
func (d *dispatcher) fetchReadableValues(ctx context.Context, keys []string, o GetOptions) ([]*Value, error) {
	page, err := d.direct().fetchKeyPage(ctx, d.firstRequestOf(keys), o, true)
	if err != nil {
		return nil, err
	}
	values := make([]*Value, len(keys))
	for i, e := range page.Entries {
		if e != nil && e.HasValue && (e.SubjectID != "" || e.matchesLeaf()) {
			values[i] = e.toValue()
			values[i].ContentType = inHeader(values[i].ContentType)
		}
	}
	return values, nil
}

// matchesLeaf reports whether an unencrypted put has its leaf hash. For a shared read, this takes
// the place of the check of Repr-Digest.
func (e *Entry) matchesLeaf() bool {
	r := tlog.Record{Op: tlog.OpPut, Seq: e.Seq, Time: e.Time.UnixMicro(), Key: []byte(e.Key), ContentType: e.ContentType,
		Principal: e.Principal, ValueSize: e.Size, ValueHash: sha256.Sum256(e.Value)}
	return r.LeafHash() == e.LeafHash
}

// readNewestState returns the newest state, with the values of a prefix of keys. The prefix may be
// empty or complete. Concurrent calls share a request.
func (c *Client) readNewestState(ctx context.Context, keys []string) (*Values, error) {
	if !c.direct().canShare(ctx) {
		return c.direct().fetchValues(ctx, keys, GetOptions{})
	}
	// Counting a key as this many bytes limits the keys of a request too.
	const keyBytes = maxSharedBytes / maxSharedCalls
	return c.sharing.txReads.do(ctx, slices.Clone(keys), len(keys)*keyBytes, func(ctx context.Context, lists [][]string) ([]*Values, error) {
		state, err := c.direct().fetchValues(ctx, slices.Concat(lists...), GetOptions{})
		if err != nil {
			return nil, err
		}
		states, rest := make([]*Values, len(lists)), state.Values
		for i, keys := range lists {
			n := min(len(keys), len(rest))
			states[i], rest = &Values{Values: rest[:n:n], AsOf: state.AsOf, position: state.position}, rest[n:]
		}
		return states, nil
	})
}
