package reconcile

import (
	"context"
	"encoding/json"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
)

// Prefix begins the keys of companions and choices. The id of the former cluster follows.
const Prefix = "scribe-reconcile/"

const mediaJSON = "application/json"

// Origin names an entry of the lost history. It has all fields of the entry's record.
type Origin struct {
	Origin      string    `json:"origin"`
	Seq         uint64    `json:"seq"`
	Time        time.Time `json:"time"`
	Op          client.Op `json:"op"`
	KeyText     string    `json:"key,omitempty"`
	KeyB64      []byte    `json:"key_b64,omitempty"`
	ContentType string    `json:"content_type,omitempty"`
	Principal   string    `json:"principal,omitempty"`
	Size        uint64    `json:"size"`
	ValueHash   string    `json:"value_sha256"`
	LeafHash    string    `json:"leaf_hash"`
	// Unconfirmed says that the member did not know the entry to be committed.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
}

// Key is the entry's key.
func (o *Origin) Key() string { return o.KeyText + string(o.KeyB64) }

func originOf(h *recovery.TailHeader, e *recovery.TailEntry) Origin {
	o := Origin{Origin: h.Origin, Seq: e.Seq, Time: time.UnixMicro(e.Time).UTC(), Op: client.Op(e.Op.String()), KeyB64: e.Key,
		ContentType: e.ContentType, Principal: e.Principal, Size: e.ValueSize, ValueHash: e.ValueHash.String(),
		LeafHash: e.LeafHash().String(), Unconfirmed: e.Seq >= h.Committed}
	if utf8.Valid(e.Key) {
		o.KeyText, o.KeyB64 = string(e.Key), nil
	}
	return o
}

// companion is the value of the entry that stands behind an appended version.
type companion struct {
	Origin
	Conflict bool    `json:"conflict,omitempty"` // the key had been written since the histories parted
	Void     bool    `json:"void,omitempty"`     // a delete of a key that was not live: no version was appended
	Version  *uint64 `json:"version,omitempty"`  // the seq of a version that is not the entry before this one
}

// names are the keys of one former cluster.
type names string

func namesOf(cluster string) names { return names(Prefix + cluster + "/") }

func (n names) choice() string            { return string(n) + "choice" }
func (n names) large() string             { return string(n) + "large" }
func (n names) companions() string        { return string(n) + "entry/" }
func (n names) from(seq uint64) string    { return fmt.Sprintf("%s%020d", n.companions(), seq) }
func (n names) version(seq uint64) string { return fmt.Sprintf("%sversion/%020d", n, seq) }

// companion has the leaf hash, since two members may have different entries at a seq that was never committed.
func (n names) companion(o *Origin) string { return fmt.Sprintf("%s-%.16s", n.from(o.Seq), o.LeafHash) }

// encode is for the types of this package, which always have a JSON form.
func encode(v any) []byte {
	b, _ := json.Marshal(v)
	return b
}

// load reads a key of this package into v; nil if the key is not live.
func (t *Tail) load(ctx context.Context, key string, v any) (*client.Value, error) {
	got, err := t.client.Get(ctx, key, client.GetOptions{})
	if client.IsCode(err, client.CodeKeyNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(got.Data, v); err != nil {
		return nil, fmt.Errorf("%s is not as scribe reconcile writes it: %w", key, err)
	}
	return got, nil
}

func (t *Tail) store(ctx context.Context, key string, v any, cond client.Condition) error {
	_, err := t.client.Put(ctx, key, encode(v), client.PutOptions{ContentType: mediaJSON, If: cond})
	return err
}
