package sim

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// Some runs enable access keys while faults are injected. A key administrator protects the cluster,
// adds and revokes keys through random nodes, and attempts forbidden writes: anonymous ones, and
// ones under the reserved prefix. At the end, every member must have the key table that the
// ledger's entries imply, each change must have been validated against the immediately preceding
// table, and no forbidden write may be present.

// KeysPlan determines when a cluster is protected.
type KeysPlan struct {
	Begins time.Duration // time of the first attempt; 0 leaves the ledger unprotected
	Every  time.Duration // mean time between requests of the key administrator
}

// drawKeys decides, from its own random source, when the cluster is protected.
func drawKeys(r *rand.Rand, p *Plan) {
	if p.Bootstrap.Faults == 0 && r.IntN(2) == 0 {
		p.Protect = KeysPlan{Begins: time.Duration(1+r.IntN(60_000)) * time.Millisecond, Every: pickMillis(r, 100, 300, 1000)}
	}
}

type keyAdmin struct {
	w         *World
	rand      *rand.Rand
	pending   []keyRequest
	revisions []uint64 // table revision that validated each change, indexed by the number in its principal
	protected bool     // a key change was acknowledged

	// State derived from the final ledger.
	table   *access.Table
	history []keysSince
}

// A keyRequest is a pending request of the key administrator.
type keyRequest struct {
	at          *replica
	incarnation uint32
	request     *node.Pending
	forbidden   bool // sent when the ledger was known to be protected, so it must fail
	change      bool
}

// keysSince is the key table in effect from seq on.
type keysSince struct {
	seq     uint64
	encoded []byte
}

func (h *keyAdmin) start(w *World) {
	h.w, h.rand = w, rand.New(rand.NewPCG(w.cfg.Seed, 0x5ec2e7))
	if w.plan.Protect.Begins > 0 {
		w.runAfter(w.plan.Protect.Begins, h.poll)
	}
}

// poll collects the outcomes of earlier requests and starts another.
func (h *keyAdmin) poll() {
	w := h.w
	kept := h.pending[:0]
	for _, d := range h.pending {
		if d.at.incarnation != d.incarnation {
			continue // the process has exited
		}
		_, err, done := d.request.Outcome()
		switch {
		case !done:
			kept = append(kept, d)
		case err == nil && d.forbidden:
			w.failf("node %d accepted a write that the access keys forbid", d.at.id)
		case err == nil && d.change:
			h.protected = true
			w.stats.KeyChanges++
		}
	}
	h.pending = kept
	if !w.faults {
		return
	}
	w.runAfter(time.Duration(h.rand.ExpFloat64()*float64(w.plan.Protect.Every)), h.poll)
	if r := w.nodes[h.rand.IntN(len(w.nodes))]; r.node != nil && !r.node.Driver().Probe().Rebuilding {
		h.sendRequest(r)
		r.scheduleStep(evTurn)
	}
}

// sendRequest starts a request on a node.
func (h *keyAdmin) sendRequest(r *replica) {
	d := keyRequest{at: r, incarnation: r.incarnation, forbidden: h.protected}
	deadline := r.clock().Add(requestTimeout)
	write := func(principal, key string) *node.Pending {
		return r.node.Driver().Begin(&ledger.Command{Principal: principal, Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte(key)}}}, deadline)
	}
	switch k := h.rand.IntN(8); {
	case k == 0:
		d.request = write("", "nobody")
	case k == 1 && h.protected:
		d.request = write("eve", access.DefaultPrefix+"keys/eve")
	default:
		number := len(h.revisions)
		h.revisions = append(h.revisions, 0)
		principal := "keys" + strconv.Itoa(number)
		if !r.node.Ledger().Access().Protected() {
			principal = ""
		}
		d.forbidden, d.change = false, true
		d.request = r.node.Driver().BeginKeys(principal, deadline, func(t *access.Table) (access.Change, error) {
			c, err := h.drawChange(t, number)
			h.revisions[number] = c.Basis
			return c, err
		})
	}
	h.pending = append(h.pending, d)
}

// drawChange generates a key change. Names are reused, so a change validated against a stale table
// has a visible effect.
func (h *keyAdmin) drawChange(t *access.Table, number int) (access.Change, error) {
	name := "key" + strconv.Itoa(h.rand.IntN(6))
	if t.Protected() && h.rand.IntN(2) == 0 {
		return t.Revoke(name)
	}
	var secret access.Hash
	copy(secret[:], fmt.Sprint(number))
	return t.Add(access.Key{Name: name, Role: access.Admin, Secrets: []access.Secret{{SHA256: secret}}}, "", time.Unix(0, 0))
}

// observeEntry processes the next ledger entry and checks that it was authorized.
func (h *keyAdmin) observeEntry(e *ledger.Entry) {
	w := h.w
	if !access.IsKeyEntry(access.DefaultPrefix, e.Key) {
		if h.table.Protected() && (e.Principal == "" || h.table.Reserved(e.Key)) {
			w.failf("forbidden entry %d, %s by %q, follows the first access key", e.Seq, e.Key, e.Principal)
		}
		return
	}
	number, err := strconv.Atoi(strings.TrimPrefix(e.Principal, "keys"))
	switch {
	case !h.table.Protected() && e.Principal == "":
	case err != nil || number >= len(h.revisions):
		w.failf("entry %d changes access key %s, but its principal is %q", e.Seq, e.Key, e.Principal)
	case h.revisions[number] != h.table.Revision():
		w.failf("entry %d changes access key %s based on revision %d, but the current revision is %d", e.Seq, e.Key,
			h.revisions[number], h.table.Revision())
	}
	var value []byte
	if e.Op == tlog.OpPut {
		value = append([]byte{}, e.Value...)
	}
	h.table = h.table.With(access.DefaultPrefix, e.Seq, e.Key, value)
	h.history = append(h.history, keysSince{e.Seq, h.table.Encode()})
}

// checkTable compares the key table of a ledger of the given size with the one that its entries
// imply.
func (h *keyAdmin) checkTable(l *ledger.Ledger, size uint64) error {
	var want []byte
	for _, k := range h.history {
		if k.seq < size {
			want = k.encoded
		}
	}
	if got := l.Access().Encode(); !bytes.Equal(got, want) {
		return errors.New("the key table does not match the entries: " + strconv.Quote(string(got)) + ", want " + strconv.Quote(string(want)))
	}
	return nil
}
