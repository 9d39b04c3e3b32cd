package ownership

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// Kind is the use of a store.
type Kind string

// The kinds of stores.
const (
	Archive Kind = "archive"
	Keys    Kind = "keys"
	Backup  Kind = "backup"
)

// Noun returns the kind's name in messages.
func (k Kind) Noun() string {
	switch k {
	case Archive:
		return "archive"
	case Keys:
		return "key store"
	case Backup:
		return "backup location"
	}
	return "store"
}

const (
	format         = 1
	maxRecordBytes = 16 << 10
	// maxLease limits how long a record can make another cluster wait.
	maxLease = time.Minute
)

// Record is the content of the object objstore.OwnerName. Unknown fields are ignored.
type Record struct {
	Format  int    `json:"format"`
	Kind    Kind   `json:"kind"`
	Ledger  string `json:"ledger_id"`
	Cluster string `json:"cluster"`
	Version uint64 `json:"version"` // incremented by every write

	// Previous is the cluster from which the store was last taken.
	Previous string `json:"previous,omitempty"`
	// KeepsFormer indicates that the store holds objects that a former owner may still need. Since
	// is the time of the takeover by the store's clock. It is zero until the first renewal.
	KeepsFormer bool      `json:"keeps_former,omitempty"`
	Since       time.Time `json:"since,omitzero"`

	// Predecessors are the clusters that owned an archive before Cluster first did, newest first.
	// Like Declaration, they are written from feature level 9.
	Predecessors []string    `json:"predecessors,omitzero"`
	Declaration  Declaration `json:"original_lost,omitzero"`

	// IsReader indicates that the owner of a backup location did not own its archive or key store at
	// its last backup.
	IsReader bool `json:"reader,omitempty"`

	// The remaining fields describe a running owner, so a backup location has none of them.

	Session Session `json:"session,omitempty,string"`
	// LeaseMillis is how long the record must stay unchanged before the owner counts as absent.
	LeaseMillis int64 `json:"lease_ms,omitempty"`
	// Node and Place identify the member that wrote the record. Stopped indicates that it did so
	// as its last action.
	Node    uint64 `json:"node_id,omitempty"`
	Place   string `json:"place,omitempty"`
	Stopped bool   `json:"stopped,omitempty"`
	// Members are the instances of the owner's members. Only they can succeed it in a failover.
	Members []uint64 `json:"members,omitempty"`
	// WithholdsValues indicates that the owner's subject keys come from a backup, and that it has not
	// repeated the later erasures. A manifest cannot say so until the ledger has another segment.
	WithholdsValues bool `json:"withholds_values,omitempty"`
	// MissesErasures indicates that the owner cannot use its key store, so an erasure may be in the ledger only.
	MissesErasures bool `json:"misses_erasures,omitempty"`
	// Size and Root are that member's position in the ledger.
	Size uint64 `json:"tree_size,omitempty"`
	Root string `json:"root,omitempty"`

	etag     string    // of the object that was read; empty if there was none
	modified time.Time // of that object, by the store's clock
}

// A Declaration records scribe disaster declare-lost on a restored cluster. It is zero until then.
type Declaration struct {
	Restored time.Time `json:"restored"` // the cluster's first start
}

// ErrNoRecord indicates that a store has no owner.
var ErrNoRecord = errors.New("the store has no owner")

// Read returns a store's record. It returns ErrNoRecord, a *vfs.CorruptError or the store's error.
// With the first two, the result is an empty record that Write can fill in.
func Read(ctx context.Context, s objstore.Store) (Record, error) {
	b, o, err := objstore.ReadAll(ctx, s, objstore.OwnerName, maxRecordBytes)
	var r Record
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		return r, ErrNoRecord
	case err == nil:
		err = json.Unmarshal(b, &r)
	case !errors.Is(err, objstore.ErrMismatch) && !errors.Is(err, objstore.ErrTooLarge):
		return r, storeError{fmt.Errorf("read the owner of %s: %w", s.Name(), err)}
	}
	if err == nil && r.Format > format {
		return Record{}, fmt.Errorf("%s/%s has format %d, but this binary supports %d; upgrade it", s.Name(), objstore.OwnerName, r.Format, format)
	}
	if err != nil || r.Format != format || r.Kind == "" || r.Ledger == "" || r.Cluster == "" {
		return Record{etag: o.ETag}, &vfs.CorruptError{File: s.Name() + "/" + objstore.OwnerName,
			Reason: "it names no valid owner; run scribe store take on the cluster that should own the store"}
	}
	r.etag, r.modified = o.ETag, o.Modified
	return r, nil
}

// MissesErasures reports whether an archive records that the ledger could not use its key store. An
// erasure may then be in neither store.
func MissesErasures(ctx context.Context, archive objstore.Store, ledgerID string) (bool, error) {
	r, err := Read(ctx, archive)
	if errors.Is(err, ErrNoRecord) {
		return false, nil
	}
	return r.Ledger == ledgerID && r.MissesErasures, err
}

// Write replaces was, which Read or Write returned, with next. It returns the stored record, or
// objstore.ErrChanged if another writer came first.
func Write(ctx context.Context, s objstore.Store, was, next Record) (Record, error) {
	next.Format, next.Version = format, was.Version+1
	b, err := json.MarshalIndent(next, "", "  ")
	if err != nil {
		return Record{}, err
	}
	body := objstore.BytesBody(append(b, '\n'))
	var o objstore.Object
	if was.etag != "" {
		o, err = s.Replace(ctx, objstore.OwnerName, body, was.etag, objstore.PutOptions{})
	} else if o, err = s.Put(ctx, objstore.OwnerName, body, objstore.PutOptions{}); errors.Is(err, objstore.ErrExists) {
		err = objstore.ErrChanged
	}
	if err != nil {
		return Record{}, storeError{fmt.Errorf("write the owner of %s: %w", s.Name(), err)}
	}
	next.etag, next.modified = o.ETag, time.Time{}
	return next, nil
}

// withWrongTag returns a record that Write cannot replace, unless the store ignores conditions.
func (r Record) withWrongTag() Record {
	r.etag = "00000000000000000000000000000000"
	return r
}

func (r *Record) lease() time.Duration {
	return time.Duration(min(max(r.LeaseMillis, 0), maxLease.Milliseconds())) * time.Millisecond
}

// hasSameOwner reports whether the same running cluster has written both records.
func (r *Record) hasSameOwner(other *Record) bool {
	return r.Session == other.Session && r.Cluster == other.Cluster
}
