package client

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"unicode/utf8"
)

// Limits of one request to /v1/get. JSON escaping can make a key six times as long.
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
	// AsOf is the number of entries in the state that was read. Unless it is 0, AsOfSeq(AsOf-1)
	// selects the same state.
	AsOf uint64

	position string // identifies the state in the ledger's history; empty if the server sent none
}

// GetMany reads keys from one state of the ledger: the newest, or the one that o.Version selects
// with AsOfSeq or AsOfTime. It sends one request per 1,000 keys or 8 MiB of values. A server that
// lacks the route returns an *Error with CodeNoRoute.
//
// With Options.Verifiers, the state ends at or before a signed checkpoint, and each key is proven
// as by Get, in as many requests. Below feature level 6, it takes up to two requests per key.
func (c *Client) GetMany(ctx context.Context, keys []string, o GetOptions) (*Values, error) {
	if o.Version.isExact() {
		return nil, errors.New("client: GetMany cannot use AtSeq, which selects a version of one key; use AsOfSeq")
	}
	if c.verifiesReads() {
		return c.versions.getManyProven(ctx, keys, o)
	}
	return c.getManyUnverified(ctx, keys, o)
}

// getManyUnverified lets the first response select the state, and reads the other keys from it.
func (d *dispatcher) getManyUnverified(ctx context.Context, keys []string, o GetOptions) (*Values, error) {
	out, err := d.fetchValues(ctx, keys, o)
	if err == nil {
		out.Values, err = d.fetchRemaining(ctx, keys, out.Values, out)
	}
	if err != nil {
		return nil, err
	}
	return out, nil
}

// fetchRemaining reads the keys that values does not cover yet, and appends their values. It reads
// from the same state as the earlier result at.
func (d *dispatcher) fetchRemaining(ctx context.Context, keys []string, values []*Value, at *Values) ([]*Value, error) {
	for len(values) < len(keys) {
		more, err := d.fetchValuesAt(ctx, keys[len(values):], at)
		if err != nil {
			return nil, err
		}
		values = append(values, more...)
	}
	return values, nil
}

// fetchValuesAt reads a non-empty prefix of keys, from the same state as the earlier result at.
func (d *dispatcher) fetchValuesAt(ctx context.Context, keys []string, at *Values) ([]*Value, error) {
	if at.AsOf == 0 {
		return make([]*Value, len(keys)), nil
	}
	// A node that has the position has the whole state, so it need not contact the leader.
	o := GetOptions{Version: AsOfSeq(at.AsOf - 1), Consistency: Consistency{Stale: at.position != ""}}
	page, err := d.fetchValues(withRequiredPosition(ctx, at.position), keys, o)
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
func (d *dispatcher) fetchValues(ctx context.Context, keys []string, o GetOptions) (*Values, error) {
	keys = firstRequestOf(keys)
	var q query
	o.Version.addTo(&q)
	o.Consistency.addTo(&q)
	a, err := d.do(ctx, &call{method: http.MethodPost, target: getPath + q.String(), body: encodeKeyList(keys),
		header: map[string]string{"Content-Type": "application/json"}})
	if err != nil {
		return nil, err
	}
	out, err := parseValues(a.body, keys)
	if err != nil {
		return nil, &ProtocolError{Path: getPath, Problem: err.Error()}
	}
	return out, nil
}

// firstRequestOf returns the keys that fit in one request.
func firstRequestOf(keys []string) []string {
	size := 0
	for i, key := range keys {
		if size += len(key); i == maxGetKeys || i > 0 && size > maxGetKeyBytes {
			return keys[:i]
		}
	}
	return keys
}

func encodeKeyList(keys []string) []byte {
	var w struct {
		Keys    []string `json:"keys,omitzero"`
		KeysB64 []string `json:"keys_b64,omitzero"`
	}
	if slices.ContainsFunc(keys, func(key string) bool { return !utf8.ValidString(key) }) {
		for _, key := range keys {
			w.KeysB64 = append(w.KeysB64, base64.StdEncoding.EncodeToString([]byte(key)))
		}
	} else {
		w.Keys = append([]string{}, keys...)
	}
	body, _ := json.Marshal(&w) // Strings always encode.
	return body
}

func parseValues(body []byte, keys []string) (*Values, error) {
	var w struct {
		AsOfSeq   *uint64  `json:"as_of_seq"`
		Position  string   `json:"position"`
		Entries   []*Entry `json:"entries"`
		Remaining int      `json:"remaining"`
	}
	if err := json.Unmarshal(body, &w); err != nil {
		return nil, err
	}
	if w.Entries == nil || w.Remaining < 0 || len(w.Entries)+w.Remaining != len(keys) || len(w.Entries) == 0 && len(keys) > 0 {
		return nil, fmt.Errorf("response has %d entries and %d remaining for %d keys", len(w.Entries), w.Remaining, len(keys))
	}
	out := &Values{Values: make([]*Value, len(w.Entries)), position: w.Position}
	if w.AsOfSeq != nil {
		out.AsOf = *w.AsOfSeq + 1
	}
	if size, err := seqAfter(w.Position); w.Position != "" && (err != nil || size != out.AsOf) {
		return nil, errors.New("position does not match as_of_seq")
	}
	for i, e := range w.Entries {
		if e == nil {
			continue
		}
		if e.Key != keys[i] || e.Op != OpPut || e.HasValue == (e.Erased || e.KeyMissing) || e.Seq >= out.AsOf {
			return nil, fmt.Errorf("entry %d is not a value of key %.100q in the state that was read", e.Seq, keys[i])
		}
		out.Values[i] = &Value{Data: e.Value, Seq: e.Seq, Time: e.Time, ContentType: cmp.Or(e.ContentType, anyBytes),
			Subject: e.Subject, SubjectID: e.SubjectID, Salt: e.Salt, Erased: e.Erased, KeyMissing: e.KeyMissing, Lost: e.Lost}
	}
	return out, nil
}
