package gateway

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

type getRequest struct {
	Keys    []string `json:"keys"`
	KeysB64 [][]byte `json:"keys_b64"`
	AsOf    *int64   `json:"as_of"`
}

type getResponse struct {
	Values   []keyValue       `json:"values"`
	AsOf     uint64           `json:"as_of"`
	Position string           `json:"position,omitempty"`
	Proven   *calljson.Proven `json:"proven"`
}

type keyValue struct {
	humanize.JSONKey
	Found bool    `json:"found"`
	Seq   *uint64 `json:"seq,omitempty"`
	Time  string  `json:"time,omitempty"`
	content
}

func (r *getRequest) toKeys() ([]string, error) {
	if len(r.Keys) > 0 && len(r.KeysB64) > 0 {
		return nil, badRequest("keys cannot be combined with keys_b64")
	}
	keys := r.Keys
	for _, key := range r.KeysB64 {
		keys = append(keys, string(key))
	}
	for _, key := range keys {
		if err := checkKey(key); err != nil {
			return nil, err
		}
	}
	return keys, checkCount("keys", len(keys))
}

func (s *server) readKeys(ctx context.Context, c *call) (any, error) {
	var request getRequest
	if err := c.decode(ctx, &request); err != nil {
		return nil, err
	}
	keys, err := request.toKeys()
	if err != nil {
		return nil, err
	}
	lastSeq, err := lastSeqOf(request.AsOf)
	if err != nil {
		return nil, err
	}
	read, err := s.getWithinLimits(ctx, c, keys, lastSeq)
	if err != nil {
		return nil, err
	}
	proven, err := c.stateGuarantee(read.Proven)
	if err != nil {
		return nil, err
	}
	response := getResponse{AsOf: read.AsOf, Position: read.Position(), Proven: proven}
	for i, v := range read.Values {
		response.Values = append(response.Values, c.describeValue(keys[i], v))
	}
	return response, nil
}

// getWithinLimits first tries a get as a small call. Such calls share their requests, which bounds the
// values that arrive before their size is known.
func (s *server) getWithinLimits(ctx context.Context, c *call, keys []string, lastSeq *uint64) (*client.Values, error) {
	if len(keys) <= smallGetKeys && lastSeq == nil {
		read, err := s.client.GetMany(ctx, keys, client.GetOptions{MaxBytes: smallGetBytes})
		if !errors.Is(err, client.ErrTooLarge) {
			return read, err
		}
	}
	if err := c.turn.acquire(ctx); err != nil {
		return nil, err
	}
	o := client.GetOptions{MaxBytes: maxValueBytes}
	if lastSeq != nil {
		o.Version = client.AsOfSeq(*lastSeq)
	}
	return s.client.GetMany(ctx, keys, o)
}

func (c *call) describeValue(key string, v *client.Value) keyValue {
	if v == nil {
		return keyValue{JSONKey: humanize.KeyJSON(key)}
	}
	c.noteSent(v.Seq, v.Seq)
	out := keyValue{JSONKey: humanize.KeyJSON(key), Found: true, Seq: new(v.Seq), Time: v.Time.Format(humanize.TimeLayout)}
	out.content = content{ContentType: v.ContentType, SubjectID: v.SubjectID, Erased: v.Erased, Expired: v.Expired, KeyMissing: v.KeyMissing}
	if !v.Erased && !v.KeyMissing {
		out.setValue(v.Data, v.Subject)
	}
	return out
}
