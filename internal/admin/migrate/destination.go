package migrate

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"iter"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/history"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/tlog"
)

// A record is the value that follows the changes of a transaction in the ledger. A record without
// changes states that the source changed nothing else up to its revision.
type record struct {
	Source   string `json:"source"`
	Revision int64  `json:"revision"`
	origin
	// CompactedAt is the revision at which the source was compacted. It is set if the source had
	// only those changes of the transaction that were still live at that revision.
	CompactedAt int64            `json:"compacted_at,omitempty"`
	Changes     []recordedChange `json:"changes"`
	SHA256      string           `json:"sha256"` // see transaction.hash

	seq uint64 // set when the record is read
}

type recordedChange struct {
	Op client.Op `json:"op"`
	humanize.JSONKey
	details
}

// A destination is the part of a ledger that belongs to a migration.
type destination struct {
	c       *client.Client
	prefix  string             // prepended to the source's keys
	keys    string             // prefix of all imported keys
	records string             // prefix of the records' keys
	own     history.OwnRecords // set by migration.inspect
}

func newDestination(c *client.Client, prefix, sourcePrefix string) destination {
	keys := prefix + sourcePrefix
	return destination{c: c, prefix: prefix, keys: keys, records: "migrations/" + keys + "@"}
}

func (d destination) recordKey(revision int64) string {
	return fmt.Sprintf("%s%012d", d.records, revision)
}

// isReserved reports whether a key belongs to the ledger itself or to the records.
func (d destination) isReserved(key string) bool {
	return strings.HasPrefix(key, d.records) || d.own.CanHaveKey(key) || strings.HasPrefix(key, system.Root)
}

// checkKeys returns an error if the ledger cannot store a key of t.
func (d destination) checkKeys(t *transaction) error {
	for _, c := range t.changes {
		switch key := d.prefix + c.key; {
		case len(key) > tlog.MaxKeyBytes:
			return fmt.Errorf("revision %d has a key of %d bytes that starts with %q, but the limit is %d",
				t.revision, len(key), key[:60], tlog.MaxKeyBytes)
		case d.isReserved(key):
			return fmt.Errorf("revision %d would write the key %q, which is reserved; use another --prefix", t.revision, key)
		}
	}
	return nil
}

// readSize returns the number of entries in the ledger. Unlike a status request, it is linearizable.
func (d destination) readSize(ctx context.Context) (uint64, error) {
	values, err := d.c.GetMany(ctx, []string{d.records}, client.GetOptions{})
	if err != nil {
		return 0, err
	}
	return values.AsOf, nil
}

// entries yields the puts and deletes under prefix among the ledger's first size entries.
func (d destination) entries(ctx context.Context, prefix string, size uint64) iter.Seq2[*client.Entry, error] {
	return sequence(func(emit func(*client.Entry) error) error {
		for e, err := range d.c.Entries(ctx, client.EntriesOptions{Prefix: prefix}) {
			if err != nil || e.Seq >= size {
				return err
			}
			isWrite := e.Op == client.OpPut || (e.Op == client.OpDelete && e.Principal != system.FilterPrincipal)
			if isWrite && (prefix == d.records || !d.isReserved(e.Key)) {
				if err := emit(e); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// history yields the records among the ledger's first size entries. It fails unless the entries
// of the destination are exactly those that the records describe.
func (d destination) history(ctx context.Context, size uint64) iter.Seq2[*record, error] {
	return sequence(func(emit func(*record) error) error {
		next, stop := iter.Pull2(d.entries(ctx, d.keys, size))
		defer stop()
		for e, err := range d.entries(ctx, d.records, size) {
			if err != nil {
				return err
			}
			r := &record{seq: e.Seq}
			if json.Unmarshal(e.Value, r) != nil || r.Source == "" || e.Key != d.recordKey(r.Revision) {
				return d.foreignWriteError(e)
			}
			if err := d.checkEntries(r, next); err != nil {
				return err
			}
			if err := emit(r); err != nil {
				return err
			}
		}
		e, err, _ := next()
		if e != nil {
			return d.foreignWriteError(e)
		}
		return err
	})
}

// checkEntries consumes the entries that r describes, and compares them with its hash.
func (d destination) checkEntries(r *record, next func() (*client.Entry, error, bool)) error {
	h := sha256.New()
	for _, c := range r.Changes {
		e, err, _ := next()
		if err != nil {
			return err
		}
		if e == nil || e.Seq > r.seq {
			break
		}
		if e.Op != c.Op || (c.Key != nil && e.Key != *c.Key) {
			return d.foreignWriteError(e)
		}
		sum := hashChange(e.Key[len(d.prefix):], e.Value, e.Op == client.OpDelete)
		h.Write(sum[:])
	}
	if hex.EncodeToString(h.Sum(nil)) != r.SHA256 {
		return fmt.Errorf("the entries before seq %d do not match the record of revision %d, so something else has "+
			"written under %q; use another --prefix", r.seq, r.Revision, d.keys)
	}
	return nil
}

func (d destination) foreignWriteError(e *client.Entry) error {
	return fmt.Errorf("the key %q was written at seq %d, but not by this migration, which must be the only writer of "+
		"its keys; use a --prefix under which nothing has been written", e.Key, e.Seq)
}

// liveKeys yields the imported keys that are live as of seq, in order and without d.prefix.
func (d destination) liveKeys(ctx context.Context, seq uint64) iter.Seq2[*change, error] {
	return sequence(func(emit func(*change) error) error {
		for e, err := range d.c.Range(ctx, client.RangeOptions{Prefix: d.keys, AsOfSeq: &seq}) {
			if err != nil {
				return err
			}
			if !d.isReserved(e.Key) {
				if err := emit(&change{key: e.Key[len(d.prefix):], value: e.Value}); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// state returns the digest of the imported keys that are live as of seq.
func (d destination) state(ctx context.Context, seq uint64) (s stateDigest, _ error) {
	for c, err := range d.liveKeys(ctx, seq) {
		if err != nil {
			return s, err
		}
		s.add(hashChange(c.key, c.value, false))
	}
	return s, nil
}
