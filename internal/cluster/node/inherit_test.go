package node

import (
	"errors"
	"fmt"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/internal/cluster/writeplan"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// encryptChain runs the stages of the write path that precede the encoding.
func encryptChain(t *testing.T, n *Node, cmds ...*ledger.Command) []writeplan.Write {
	var plan writeplan.Plan
	plan.Read(n.submitter.planner, len(cmds))
	for _, cmd := range cmds {
		facts, err := plan.LookUp(t.Context(), cmd, true)
		testkit.NoError(t, err)
		plan.Decide(cmd, facts)
	}
	testkit.NoError(t, plan.Encrypt(t.Context()))
	return plan.Writes
}

// TestGuardRejectsOvertakenWrites applies other commands between the preparation of a write and its
// proposal.
func TestGuardRejectsOvertakenWrites(t *testing.T) {
	n := openWithKeys(t, vfs.NewMem(), keyStoreOn(t, newObjects(), "a"))
	write := func(cmd *ledger.Command) uint64 {
		r, err := n.Write(t.Context(), cmd)
		testkit.NoError(t, err)
		return r.FirstSeq
	}
	overtake := func(cmd *ledger.Command, want error, between func()) {
		t.Helper()
		p, err := n.submitter.encode(t.Context(), encryptChain(t, n, cmd)[0].Cmd, n.Ledger().Indexes())
		testkit.NoError(t, err)
		between()
		if r, err := n.submitter.submit(t.Context(), p); err != nil || !errors.Is(r.Err, want) {
			t.Errorf("got %v, %v; want %v", r.Err, err, want)
		}
	}
	seal := func() {
		_, err := n.Seal(t.Context())
		testkit.NoError(t, err)
	}
	write(&ledger.Command{Ops: put("first", "v").Ops, IsBatch: true})

	guarded, _ := command.EncodeWrite(encryptChain(t, n, put("k", "v"))[0].Cmd)
	if plain, _ := command.EncodeWrite(put("k", "v")); len(guarded) != len(plain) {
		t.Errorf("before the first subject, a put has %d bytes instead of %d", len(guarded), len(plain))
	}

	overtake(put("k", "v"), nil, seal)
	overtake(put("k", "v"), ledger.ErrStaleLookups, func() { writeFor(t, n, "alice", "k") }) // the ledger's first subject
	overtake(put("k", "v"), nil, func() { writeFor(t, n, "alice", "k"); seal() })
	overtake(put("k", "v"), ledger.ErrStaleLookups, func() { writeFor(t, n, "bob", "k") })
	overtake(put("k", "v"), ledger.ErrStaleLookups, func() { testkit.NoError(t, eraseSubject(t.Context(), n, "bob")) })
	overtake(put("plain", "v"), nil, func() { write(put("plain", "w")) })
	overtake(put("plain", "v"), ledger.ErrStaleLookups, func() {
		writeFor(t, n, "alice", "plain")
		seal()
		write(&ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpDelete, Key: []byte("plain")}}})
	})

	copyOf := func(cmd *ledger.Command) *ledger.Command {
		copied := put("copy", "v")
		copied.Checks = []ledger.Check{{Key: cmd.Ops[0].Key, Condition: ledger.Condition{Kind: ledger.IfMatch, Seqs: []uint64{write(cmd)}}}}
		return copied
	}
	erase := func() { testkit.NoError(t, eraseSubject(t.Context(), n, "alice")) }
	overtake(copyOf(put("first", "v")), nil, erase)
	overtake(copyOf(putFor("alice", "read", "v")), ledger.ErrStaleLookups, erase)
}

func TestGuardIsDecoded(t *testing.T) {
	cmd := put("k", "v")
	cmd.Guard, cmd.Follows = command.Guard{HasSubjects: true, HasErasures: true, Size: 7}, true
	data, err := command.EncodeWrite(cmd)
	testkit.NoError(t, err)
	c, err := command.Decode(data)
	if err != nil || c.Write.Guard != cmd.Guard || !c.Write.Follows || !command.IsWrite(data) {
		t.Errorf("decoded %+v, %v", c, err)
	}
	for _, flags := range []byte{0, 4} {
		data[command.HeaderBytes+8] = flags
		if _, err := command.Decode(data); err == nil {
			t.Errorf("the flags %d are accepted", flags)
		}
	}
}

// TestNoPlaintextFollowsASubject races puts without a subject on two members against the put that
// gives each key its subject on a third.
func TestNoPlaintextFollowsASubject(t *testing.T) {
	objects := newObjects()
	h := startWithKeys(t, keyStoreOn(t, objects, "a"), keyStoreOn(t, objects, "a"), keyStoreOn(t, objects, "a"))
	const keys = 20
	var writers errgroup.Group
	for i := range keys {
		key := fmt.Sprint(i)
		for id, cmds := range [][]*ledger.Command{{putFor("alice", key, "v")}, {put(key, "v"), put(key, "v")}, {put(key, "v")}} {
			writers.Go(func() (err error) {
				for _, r := range h.node(uint64(id+1)).WriteAll(t.Context(), cmds) {
					err = errors.Join(err, r.Err)
				}
				return err
			})
		}
		testkit.NoError(t, writers.Wait())
	}
	testkit.NoError(t, h.node(1).Barrier(t.Context()))
	for i := range keys {
		e, err := h.node(1).Ledger().Get(fmt.Append(nil, i), ledger.Selector{})
		if testkit.NoError(t, err); !erasure.IsEnvelope(e.ContentType) {
			t.Errorf("entry %d has lost the subject of key %d", e.Seq, i)
		}
	}
}
