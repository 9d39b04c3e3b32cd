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

// Prefix is the key prefix of companions and decisions. It is followed by the former cluster's ID.
const Prefix = "scribe-reconcile/"

const mediaJSON = "application/json"

// Origin identifies an entry of the lost history. It has all fields of the entry's record.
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
	// Unconfirmed indicates that the member did not know the entry to be committed.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
}

// Key returns the entry's key.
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

// companion is the value of the entry that follows an appended version.
type companion struct {
	Origin
	Conflict bool `json:"conflict,omitempty"` // the key had been written after the histories diverged
	// a delete of a key that was not live: no version was appended
	Void    bool    `json:"void,omitempty"`
	Version *uint64 `json:"version,omitempty"` // seq of the version, if it is not the preceding entry
}

// keyspace builds the keys for one former cluster.
type keyspace string

func keyspaceOf(cluster string) keyspace { return keyspace(Prefix + cluster + "/") }

func (n keyspace) choiceKey() string            { return string(n) + "choice" }
func (n keyspace) intentKey() string            { return string(n) + "large" }
func (n keyspace) companionPrefix() string      { return string(n) + "entry/" }
func (n keyspace) seqKey(seq uint64) string     { return fmt.Sprintf("%s%020d", n.companionPrefix(), seq) }
func (n keyspace) versionKey(seq uint64) string { return fmt.Sprintf("%sversion/%020d", n, seq) }

// companionKey includes the leaf hash, because two members may have different entries at an
// uncommitted seq.
func (n keyspace) companionKey(o *Origin) string {
	return fmt.Sprintf("%s-%.16s", n.seqKey(o.Seq), o.LeafHash)
}

// encode marshals one of this package's types, which cannot fail.
func encode(v any) []byte {
	b, _ := json.Marshal(v)
	return b
}

// loadJSON decodes the value of key into v. It returns nil if the key is not live.
func loadJSON(ctx context.Context, c *client.Client, key string, v any) (*client.Value, error) {
	got, err := c.Get(ctx, key, client.GetOptions{})
	if client.IsCode(err, client.CodeKeyNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(got.Data, v); err != nil {
		return nil, fmt.Errorf("%s was not written by scribe reconcile: %w", key, err)
	}
	return got, nil
}

func (t *Tail) storeJSON(ctx context.Context, key string, v any, cond client.Condition) error {
	_, err := t.client.Put(ctx, key, encode(v), client.PutOptions{ContentType: mediaJSON, If: cond})
	return err
}
