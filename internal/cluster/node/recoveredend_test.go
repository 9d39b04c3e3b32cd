package node_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// newStoppedSigners returns a cluster whose members are down and all have the signing key, with its
// last signing state.
func newStoppedSigners(t *testing.T) (*nodetest.Cluster, *sign.State) {
	c := newSigningCluster(t, 3, nil)
	c.Private = true
	awaitSigning(c)
	mustCover(c, c.Leader(), c.MustWrite(c.Leader(), "key", "v").FirstSeq+1)
	c.Tick(20)
	before := awaitSigning(c)
	for _, m := range c.Machines {
		c.Kill(m.ID)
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
	c.RecoverMember(1)
	m := c.Member(1)
	m.Options.Signing.Holders = []uint64{2} // delays the new key
	c.Restart(1)
	c.MustWrite(c.Leader(), "key", "later")
	c.Kill(1)
	m.Options.Signing.Holders = nil
	c.Restart(1)
	if end, ok := endorsedEnd(t, before, awaitSigning(c)); !ok || end != before.Shown.Checkpoint {
		t.Errorf("got %+v, %t; want %+v", end, ok, before.Shown.Checkpoint)
	}
}

func TestRecoveryWithoutEndorsement(t *testing.T) {
	for name, prepare := range map[string]func(*nodetest.Cluster, *nodetest.Machine){
		"no key": func(_ *nodetest.Cluster, m *nodetest.Machine) { m.Options.Signing.Keys = nil },
		"copy": func(c *nodetest.Cluster, m *nodetest.Machine) {
			r, err := recovery.Prepare(recovery.Options{FS: m.FS, Dir: m.Options.Dir, FromCopy: true})
			if err != nil || errors.Join(r.Do(), r.Close()) != nil {
				c.T.Fatal("cannot recover the copy", err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			c, before := newStoppedSigners(t)
			c.RecoverMember(1)
			prepare(c, c.Member(1))
			c.Restart(1)
			if end, ok := endorsedEnd(t, before, awaitSigning(c)); ok {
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
				var list []node.Founder
				for _, m := range c.Machines {
					list = append(list, node.Founder{NodeID: m.ID, RaftAddr: m.Options.RaftAddr})
				}
				wrong := slices.Clone(list)
				wrong[0].RaftAddr = "elsewhere:1"
				for _, m := range c.Machines {
					c.RecoverMember(m.ID, wrong...)
					c.RecoverMember(m.ID, list...)
					if keeps && m.ID == chosen {
						m.Options.Signing.LastCheckpoint = before.Shown.Note
					} else if !keeps && m.ID != chosen {
						m.Options.Signing.Keys = nil
					}
					c.Restart(m.ID)
				}
				for began := c.Now; c.Now.Sub(began) < 15*time.Second; {
					c.Tick(10)
				}
				after := awaitSigning(c)
				if _, ok := endorsedEnd(t, before, after); ok == keeps || keeps != (after.Origin == before.Origin) {
					t.Errorf("endorsed: %t, state %+v", ok, after)
				}
			})
		}
	}
}
