package migrate

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/admin/bulk/spool"
)

// A grouper collects etcd's events, which arrive in revision order, into transactions.
type grouper struct {
	emit    func(*transaction) error
	current *transaction
	puts    map[string]bool // the keys that current has put
}

func (g *grouper) add(kv *etcdKeyValue, isDelete bool) error {
	if g.current == nil || g.current.revision != kv.ModRevision {
		if err := g.flush(); err != nil {
			return err
		}
		g.current, g.puts = &transaction{revision: kv.ModRevision}, map[string]bool{}
	}
	t, c := g.current, change{key: string(kv.Key), isDelete: isDelete}
	if !isDelete {
		c = kv.toPut()
		g.puts[c.key] = true
	} else if g.puts[c.key] {
		// A key that one transaction creates and deletes was never visible, and the ledger cannot
		// delete it.
		if i := slices.IndexFunc(t.changes, func(p change) bool { return p.key == c.key && p.CreateRevision == t.revision }); i >= 0 {
			t.changes = append(t.changes[:i], slices.DeleteFunc(t.changes[i:], func(p change) bool { return p.key == c.key })...)
			return nil
		}
	}
	return t.add(c, g.emit)
}

func (g *grouper) flush() error {
	t := g.current
	g.current = nil
	if t == nil || (len(t.changes) == 0 && t.Part == 0) {
		return nil
	}
	return g.emit(t)
}

// replayState adds the keys that are live at a revision and were written at or after from, in the
// order of their revisions. It sorts them through a temporary file, with 24 bytes of memory per key.
func (e *etcd) replayState(ctx context.Context, revision, from int64, g *grouper) error {
	var state spool.Buffer
	defer state.Close()
	type location struct{ revision, offset, size int64 }
	var index []location
	if err := e.scan(ctx, revision, func(kv *etcdKeyValue) error {
		if kv.ModRevision < from {
			return nil
		}
		b, err := json.Marshal(kv)
		if err != nil {
			return err
		}
		index = append(index, location{kv.ModRevision, state.Size(), int64(len(b))})
		_, err = state.Write(b)
		return err
	}); err != nil {
		return err
	}
	slices.SortFunc(index, func(a, b location) int {
		return cmp.Or(cmp.Compare(a.revision, b.revision), cmp.Compare(a.offset, b.offset))
	})
	for _, at := range index {
		b, kv := make([]byte, at.size), new(etcdKeyValue)
		if _, err := state.ReadAt(b, at.offset); err != nil {
			return err
		}
		if err := cmp.Or(ctx.Err(), json.Unmarshal(b, kv)); err != nil {
			return err
		}
		if err := g.add(kv, false); err != nil {
			return err
		}
	}
	return nil
}

// replayEvents adds the events of the revisions from first through last.
//
// It watches all keys, even with a prefix. Every revision then has an event, which shows that none
// is missing and that the last has arrived. A watch of a prefix can learn its progress only by
// sending a request on the open stream, but the gateway reads no more requests once it has begun to
// respond.
func (e *etcd) replayEvents(ctx context.Context, first, last int64, g *grouper) error {
	seen := first - 1
	for event, err := range e.watch(ctx, first, last) {
		if err != nil {
			return e.describe(err)
		}
		switch revision := event.KV.ModRevision; {
		case revision < first || (revision != seen && revision != seen+1):
			return fmt.Errorf("etcd sent revision %d after %d; repeat the command, or name another member", revision, seen)
		case revision > last:
			return nil
		}
		seen = event.KV.ModRevision
		if strings.HasPrefix(string(event.KV.Key), e.prefix) {
			if err := g.add(&event.KV, event.Type == "DELETE"); err != nil {
				return err
			}
		}
	}
	return nil
}
