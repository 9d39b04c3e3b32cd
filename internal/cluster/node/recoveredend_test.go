package node

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// newStoppedSigners returns a cluster whose members are down and all have the signing key, with its
// last signing state.
func newStoppedSigners(t *testing.T) (*cluster, *sign.State) {
	c := newSigningCluster(t, 3, nil)
	c.private = true
	c.awaitSigning()
	c.mustCover(c.leader(), c.mustWrite(c.leader(), "key", "v").FirstSeq+1)
	c.tick(20)
	before := c.awaitSigning()
	for _, m := range c.nodes {
		c.kill(m.id)
	}
	return c, before
}

// endorsedEnd returns the end of the origin of before, if its key has signed the last key change.
func endorsedEnd(t *testing.T, before, after *sign.State) (end tlog.Checkpoint, ok bool) {
	t.Helper()
	change, signed, err := sign.ParseChange(after.Restored, before.Verifiers(0)...)
	if err != nil {
		t.Fatal(err)
	}
	if _, ok = sign.Succeed(before.Keys, &change, signed); ok {
		end, _ = change.End()
	}
	return end, ok
}

// The former origin ends where the survivor's log ended, even if writes precede the new key.
func TestRecoveryEndorsesTheEndOfTheLog(t *testing.T) {
	c, before := newStoppedSigners(t)
	c.recoverMember(1)
	m := c.member(1)
	m.opts.Signing.Holders = []uint64{2} // delays the new key
	c.restart(1)
	c.mustWrite(c.leader(), "key", "later")
	c.kill(1)
	m.opts.Signing.Holders = nil
	c.restart(1)
	if end, ok := endorsedEnd(t, before, c.awaitSigning()); !ok || end != before.Shown.Checkpoint {
		t.Errorf("got %+v, %t; want %+v", end, ok, before.Shown.Checkpoint)
	}
}

func TestRecoveryWithoutEndorsement(t *testing.T) {
	for name, prepare := range map[string]func(*cluster, *machine){
		"no key": func(_ *cluster, m *machine) { m.opts.Signing.Keys = nil },
		"copy": func(c *cluster, m *machine) {
			r, err := recovery.Prepare(recovery.Options{FS: m.fsys, Dir: m.opts.Dir, FromCopy: true})
			if err != nil || errors.Join(r.Do(), r.Close()) != nil {
				c.t.Fatal("cannot recover the copy", err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			c, before := newStoppedSigners(t)
			c.recoverMember(1)
			prepare(c, c.member(1))
			c.restart(1)
			if end, ok := endorsedEnd(t, before, c.awaitSigning()); ok {
				t.Errorf("the former key has endorsed %+v", end)
			}
		})
	}
}

// Any one member suffices to endorse the new origin, or to keep the former one. The first list of
// addresses is a mistake that a second recovery corrects.
func TestMoveNeedsOneMember(t *testing.T) {
	for _, keeps := range []bool{false, true} {
		for _, chosen := range []uint64{1, 2, 3} {
			t.Run(fmt.Sprint(keeps, chosen), func(t *testing.T) {
				c, before := newStoppedSigners(t)
				var list []Founder
				for _, m := range c.nodes {
					list = append(list, Founder{NodeID: m.id, RaftAddr: m.opts.RaftAddr})
				}
				wrong := slices.Clone(list)
				wrong[0].RaftAddr = "elsewhere:1"
				for _, m := range c.nodes {
					c.recoverMember(m.id, wrong...)
					c.recoverMember(m.id, list...)
					if keeps && m.id == chosen {
						m.opts.Signing.LastCheckpoint = before.Shown.Note
					} else if !keeps && m.id != chosen {
						m.opts.Signing.Keys = nil
					}
					c.restart(m.id)
				}
				for began := c.now; c.now.Sub(began) < 15*time.Second; {
					c.tick(10)
				}
				after := c.awaitSigning()
				if _, ok := endorsedEnd(t, before, after); ok == keeps || keeps != (after.Origin == before.Origin) {
					t.Errorf("endorsed: %t, state %+v", ok, after)
				}
			})
		}
	}
}
