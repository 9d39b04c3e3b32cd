package migrate

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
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
		c.value, c.details = kv.Value, details{Version: new(kv.Version), CreateRevision: kv.CreateRevision, Lease: kv.Lease}
		g.puts[c.key] = true
	} else if g.puts[c.key] {
		// A key that one transaction creates and deletes was never visible, and the ledger cannot
		// delete it.
		if i := slices.IndexFunc(t.changes, func(p change) bool { return p.key == c.key && p.CreateRevision == t.revision }); i >= 0 {
			t.changes = append(t.changes[:i], slices.DeleteFunc(t.changes[i:], func(p change) bool { return p.key == c.key })...)
			return nil
		}
	}
	if err := t.add(c); err != nil {
		return fmt.Errorf("%w; import smaller parts with --source-prefix, or compact etcd at that revision, which "+
			"discards the history before it", err)
	}
	return nil
}

func (g *grouper) flush() error {
	t := g.current
	if g.current = nil; t == nil || len(t.changes) == 0 {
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
		if err == nil {
			index = append(index, location{kv.ModRevision, state.Size(), int64(len(b))})
			_, err = state.Write(b)
		}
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

type etcdWatchMessage struct {
	Error  *struct{ Message string } `json:"error"`
	Result struct {
		Header          etcdHeader `json:"header"`
		Canceled        bool       `json:"canceled"`
		CancelReason    string     `json:"cancel_reason"`
		CompactRevision int64      `json:"compact_revision,string"`
		Fragment        bool       `json:"fragment"` // the next message may continue the last revision
		Events          []struct {
			Type string       `json:"type"`
			KV   etcdKeyValue `json:"kv"`
		} `json:"events"`
	} `json:"result"`
}

// replayEvents adds the events of the revisions from first through last.
//
// It watches all keys, even with a prefix. Every revision then has an event, which shows that none
// is missing and that the last has arrived. A watch of a prefix can learn its progress only by
// sending a request on the open stream, but the gateway reads no more requests once it has begun to
// respond.
func (e *etcd) replayEvents(ctx context.Context, first, last int64, g *grouper) error {
	if first > last {
		return nil
	}
	if err := e.authenticate(ctx); err != nil {
		return e.describe(err)
	}
	s, err := e.open(ctx, "/v3/watch", map[string]any{"create_request": map[string]any{
		"key": []byte{0}, "range_end": []byte{0}, "start_revision": fmt.Sprint(first), "fragment": true}})
	if err != nil {
		return e.describe(err)
	}
	defer s.close()
	for seen, isPartial := first-1, false; seen < last || isPartial; {
		var m etcdWatchMessage
		if err := e.receiveEvents(s, &m); err != nil {
			return e.describe(err)
		}
		for _, event := range m.Result.Events {
			switch revision := event.KV.ModRevision; {
			case revision < first || revision != seen && revision != seen+1:
				return fmt.Errorf("etcd sent revision %d after %d; repeat the command, or name another member", revision, seen)
			case revision > last:
				return nil
			}
			seen, isPartial = event.KV.ModRevision, m.Result.Fragment
			if strings.HasPrefix(string(event.KV.Key), e.prefix) {
				if err := g.add(&event.KV, event.Type == "DELETE"); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// receiveEvents reads the next message of a watch, and returns an error if it ends the watch.
func (e *etcd) receiveEvents(s *stream, m *etcdWatchMessage) error {
	switch err := s.receive(m); {
	case err != nil:
		return err
	case m.Error != nil:
		return errors.New(m.Error.Message)
	case m.Result.CompactRevision != 0:
		return errCompacted
	case m.Result.Canceled:
		return fmt.Errorf("the watch was canceled: %s", m.Result.CancelReason)
	}
	return e.checkHeader(m.Result.Header)
}
