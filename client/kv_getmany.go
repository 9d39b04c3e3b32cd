package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/server/listwire"
)

// Limits of one request to /v1/get.
const (
	getPath        = "/v1/get"
	maxGetKeys     = 1000
	maxGetKeyBytes = 1 << 20
)

// Values holds the versions of several keys in one state of the ledger.
type Values struct {
	// Values has one element per requested key, which is nil if the key has no live version. Check
	// Value.Erased and Value.KeyMissing before you use Data.
	Values []*Value
	// Deleted has, for each key, whether its newest version is a delete. It is nil without Options.Verifiers,
	// and if the state is empty.
	Deleted []bool
	// AsOf is the number of entries in the state that was read. Unless it is 0, AsOfSeq(AsOf-1)
	// selects the same state.
	AsOf uint64
	// Proven is what is proven about all the keys, including the absent ones.
	Proven Proven

	position string // identifies the state in the ledger's history; empty if the server sent none
}

// Position identifies the state in the ledger's history, for [Client.BatchProvenAfter]. It is the server's
// claim, and is empty if the server sent none.
func (v *Values) Position() string { return v.position }

// GetMany reads keys from one state of the ledger: the newest, or the one that o.Version selects
// with AsOfSeq or AsOfTime. It sends one request per 1,000 keys or 8 MiB of values.
//
// With Options.Verifiers, the state ends at or before a signed checkpoint, and each key is proven
// as by Get. An archive can take up to two requests per key.
func (c *Client) GetMany(ctx context.Context, keys []string, o GetOptions) (*Values, error) {
	if o.Version.isExact() {
		return nil, errors.New("client: GetMany cannot use AtSeq, which selects a version of one key; use AsOfSeq")
	}
	return readReached(ctx, c, o.Version, o.Consistency, func() (*Values, error) {
		return c.getManyVia(ctx, c.direct(), keys, o)
	})
}

func (c *Client) getManyVia(ctx context.Context, via sender, keys []string, o GetOptions) (*Values, error) {
	if c.verifiesReads() {
		return c.versions.getMany(ctx, via, keys, o)
	}
	return via.getManyUnverified(ctx, keys, o)
}

// getManyUnverified lets the first response select the state, and reads the other keys from it.
func (via sender) getManyUnverified(ctx context.Context, keys []string, o GetOptions) (*Values, error) {
	out, err := via.fetchValues(ctx, keys, o)
	if err != nil {
		return nil, err
	}
	out.Values, err = via.fetchRemaining(ctx, keys, out.Values, out)
	if err != nil {
		return nil, err
	}
	return out, nil
}

// fetchRemaining reads the keys that values does not cover yet, and appends their values. It reads
// from the same state as the earlier result at.
func (via sender) fetchRemaining(ctx context.Context, keys []string, values []*Value, at *Values) ([]*Value, error) {
	for len(values) < len(keys) {
		more, err := via.fetchValuesAt(ctx, keys[len(values):], at)
		if err != nil {
			return nil, err
		}
		values = append(values, more...)
	}
	return values, nil
}

// fetchValuesAt reads a non-empty prefix of keys, from the same state as the earlier result at.
func (via sender) fetchValuesAt(ctx context.Context, keys []string, at *Values) ([]*Value, error) {
	if at.AsOf == 0 {
		return make([]*Value, len(keys)), nil
	}
	// A node that has the position has the whole state, so it need not contact the leader.
	o := GetOptions{Version: AsOfSeq(at.AsOf - 1), Consistency: Consistency{Stale: at.position != ""}}
	page, err := via.requiring(at.position).fetchValues(ctx, keys, o)
	switch {
	case err != nil:
		return nil, err
	case page.AsOf != at.AsOf:
		return nil, &ProtocolError{Path: getPath, Problem: fmt.Sprintf("response is as of %d entries, want %d", page.AsOf, at.AsOf)}
	}
	return page.Values, nil
}

// fetchValues sends one request. The result covers a prefix of keys, which is empty only if keys
// is.
func (via sender) fetchValues(ctx context.Context, keys []string, o GetOptions) (*Values, error) {
	keys = via.d.firstRequestOf(keys)
	page, err := via.fetchKeyPage(ctx, keys, o, false)
	if err != nil {
		return nil, err
	}
	out := &Values{Values: make([]*Value, len(page.Entries)), AsOf: page.size(), position: page.Position}
	for i, e := range page.Entries {
		if e != nil {
			out.Values[i] = e.toValue()
		}
	}
	return out, nil
}

// fetchKeyPage reads the entries of a prefix of keys, which must fit in one request.
// A shared request omits large values, and is not retried, because its calls can be repeated alone.
func (via sender) fetchKeyPage(ctx context.Context, keys []string, o GetOptions, isShared bool) (*listPage, error) {
	var q query
	o.Version.addTo(&q)
	o.Consistency.addTo(&q)
	if isShared {
		q.addUint("max_value_size", maxSharedValueBytes)
	}
	r := &call{method: http.MethodPost, target: getPath + q.String(), header: binaryKeyList, once: isShared, isCompared: true}
	for _, key := range keys {
		r.body = listwire.AppendKey(r.body, key)
	}
	a, err := via.do(ctx, r)
	if err != nil {
		return nil, err
	}
	page, err := a.parsePage(uint64(len(keys)))
	if err != nil {
		return nil, &ProtocolError{Path: getPath, Problem: err.Error()}
	}
	if err := page.checkKeys(keys, isShared); err != nil {
		return nil, &ProtocolError{Path: getPath, Problem: err.Error()}
	}
	return page, nil
}

// firstRequestOf returns the keys that fit in one request.
func (d *dispatcher) firstRequestOf(keys []string) []string {
	size := 0
	for i, key := range keys {
		size += len(key)
		isFull := d.opts.thresholds.IsReached("client.maxGetKeys", i, maxGetKeys) ||
			(i > 0 && d.opts.thresholds.IsExceeded("client.maxGetKeyBytes", size, maxGetKeyBytes))
		if isFull {
			return keys[:i]
		}
	}
	return keys
}

// checkKeys returns an error unless p is a response to a read of keys.
func (p *listPage) checkKeys(keys []string, mayOmitValues bool) error {
	// The caller asks again for the remaining keys, which would never end without progress.
	// parsePage has already rejected a page with more entries than keys.
	accountsForAll := p.Entries != nil && p.Remaining == uint64(len(keys)-len(p.Entries))
	makesProgress := len(p.Entries) > 0 || len(keys) == 0
	if !accountsForAll || !makesProgress {
		return fmt.Errorf("response has %d entries and %d remaining for %d keys", len(p.Entries), p.Remaining, len(keys))
	}

	// Later requests require this position, so it must identify the state that was read.
	if size, err := seqAfter(p.Position); p.Position != "" && (err != nil || size != p.size()) {
		return errors.New("position does not match as_of_seq")
	}

	for i, e := range p.Entries {
		if e == nil {
			continue // The key has no live version.
		}
		isVersion := e.Key == keys[i] && e.Op == OpPut && e.Seq < p.size()
		// The caller would take a missing value for an empty one. A value may be missing only if it
		// cannot be decrypted, or if the request has allowed the server to omit large values.
		isReadable := !e.Erased && !e.KeyMissing
		hasExpectedValue := e.HasValue == isReadable || (!e.HasValue && mayOmitValues)
		if !isVersion || !hasExpectedValue {
			return fmt.Errorf("entry %d is not a value of key %.100q in the state that was read", e.Seq, keys[i])
		}
	}
	return nil
}

func (e *Entry) toValue() *Value {
	return &Value{Data: e.Value, Seq: e.Seq, Time: e.Time, ContentType: cmp.Or(e.ContentType, anyBytes),
		Subject: e.Subject, SubjectID: e.SubjectID, Salt: e.Salt, Erased: e.Erased, Expired: e.Expired, KeyMissing: e.KeyMissing, Lost: e.Lost}
}
