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

// Some clusters get keys while faults strike. A keyholder protects them, adds and revokes keys through any node, and tries what is not
// allowed: writes of nobody, and writes below the reserved prefix. In the end every member must have the keys that follow from the
// ledger's entries, each change must have been judged by the keys right before it, and nothing forbidden may stand there.

// KeysPlan says when a cluster is protected.
type KeysPlan struct {
	Begins time.Duration // the first try; 0: the ledger stays open
	Every  time.Duration // mean time between two deeds of the keyholder
}

// drawKeys draws when the cluster is protected, from a source of its own.
func drawKeys(r *rand.Rand, p *Plan) {
	if p.Founding.Strikes == 0 && r.IntN(2) == 0 {
		p.Protect = KeysPlan{Begins: time.Duration(1+r.IntN(60_000)) * time.Millisecond, Every: pickMillis(r, 100, 300, 1000)}
	}
}

type keyholder struct {
	w         *World
	rand      *rand.Rand
	asked     []keyDeed
	bases     []uint64 // of the change that each deed was judged by; its principal names the deed
	protected bool     // a client was told so

	// What the ledger has in the end.
	table   *access.Table
	history []keysSince
}

// keyDeed is something that the keyholder has begun.
type keyDeed struct {
	at        *replica
	life      uint32
	asked     *node.Pending
	forbidden bool // it was begun when the ledger was known to be protected, and must not succeed
	change    bool
}

// keysSince are the keys from an entry on.
type keysSince struct {
	seq     uint64
	encoded []byte
}

func (h *keyholder) begin(w *World) {
	h.w, h.rand = w, rand.New(rand.NewPCG(w.cfg.Seed, 0x5ec2e7))
	if w.plan.Protect.Begins > 0 {
		w.later(w.plan.Protect.Begins, h.look)
	}
}

// look hears what became of earlier deeds, and begins another.
func (h *keyholder) look() {
	w := h.w
	kept := h.asked[:0]
	for _, d := range h.asked {
		if d.at.life != d.life {
			continue // the process that was asked has ended
		}
		_, err, done := d.asked.Outcome()
		switch {
		case !done:
			kept = append(kept, d)
		case err == nil && d.forbidden:
			w.violated("node %d has taken a write that the keys do not allow", d.at.id)
		case err == nil && d.change:
			h.protected = true
			w.stats.KeyChanges++
		}
	}
	h.asked = kept
	if !w.faults {
		return
	}
	w.later(time.Duration(h.rand.ExpFloat64()*float64(w.plan.Protect.Every)), h.look)
	if r := w.nodes[h.rand.IntN(len(w.nodes))]; r.node != nil && !r.node.Probe().Rebuilding {
		h.do(r)
		r.soon(evTurn)
	}
}

// do begins a deed at a node.
func (h *keyholder) do(r *replica) {
	d := keyDeed{at: r, life: r.life, forbidden: h.protected}
	deadline := r.clock().Add(requestTime)
	write := func(principal, key string) *node.Pending {
		return r.node.Begin(&ledger.Command{Principal: principal, Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte(key)}}}, deadline)
	}
	switch k := h.rand.IntN(8); {
	case k == 0:
		d.asked = write("", "nobody")
	case k == 1 && h.protected:
		d.asked = write("eve", access.DefaultPrefix+"keys/eve")
	default:
		number := len(h.bases)
		h.bases = append(h.bases, 0)
		principal := "keys" + strconv.Itoa(number)
		if !r.node.Ledger().Access().Protected() {
			principal = ""
		}
		d.forbidden, d.change = false, true
		d.asked = r.node.BeginKeys(principal, deadline, func(t *access.Table) (access.Change, error) {
			c, err := h.judge(t, number)
			h.bases[number] = c.Basis
			return c, err
		})
	}
	h.asked = append(h.asked, d)
}

// judge makes up a change. Names come again, so that changes that are judged by old keys do harm.
func (h *keyholder) judge(t *access.Table, number int) (access.Change, error) {
	name := "key" + strconv.Itoa(h.rand.IntN(6))
	if t.Protected() && h.rand.IntN(2) == 0 {
		return t.Revoke(name)
	}
	var secret access.Hash
	copy(secret[:], fmt.Sprint(number))
	return t.Add(access.Key{Name: name, Role: access.Admin, Secrets: []access.Secret{{SHA256: secret}}}, "", time.Unix(0, 0))
}

// see takes in an entry of the ledger, in order, and checks that it was allowed.
func (h *keyholder) see(e *ledger.Entry) {
	w := h.w
	if !access.Concerns(access.DefaultPrefix, e.Key) {
		if h.table.Protected() && (e.Principal == "" || h.table.Reserved(e.Key)) {
			w.violated("entry %d, %s of %q, stands behind the first key", e.Seq, e.Key, e.Principal)
		}
		return
	}
	number, err := strconv.Atoi(strings.TrimPrefix(e.Principal, "keys"))
	switch {
	case !h.table.Protected() && e.Principal == "":
	case err != nil || number >= len(h.bases):
		w.violated("entry %d changes the key %s, and %q did it", e.Seq, e.Key, e.Principal)
	case h.bases[number] != h.table.Basis():
		w.violated("entry %d changes the key %s, judged by the keys as of %d, and there are some as of %d", e.Seq, e.Key,
			h.bases[number], h.table.Basis())
	}
	var value []byte
	if e.Op == tlog.OpPut {
		value = append([]byte{}, e.Value...)
	}
	h.table = h.table.With(access.DefaultPrefix, e.Seq, e.Key, value)
	h.history = append(h.history, keysSince{e.Seq, h.table.Encode()})
}

// check holds the keys of a ledger of some size against those that follow from the entries.
func (h *keyholder) check(l *ledger.Ledger, size uint64) error {
	var want []byte
	for _, k := range h.history {
		if k.seq < size {
			want = k.encoded
		}
	}
	if got := l.Access().Encode(); !bytes.Equal(got, want) {
		return errors.New("its keys are not those that the entries make: " + strconv.Quote(string(got)) + ", want " + strconv.Quote(string(want)))
	}
	return nil
}
