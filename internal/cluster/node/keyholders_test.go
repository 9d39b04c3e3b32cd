package node_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/sign"
)

// restartSharing restarts a member with the signing options of a node without TLS. supplied is the
// content of its signing.key_file.
func restartSharing(c *nodetest.Cluster, id uint64, edit func(*signer.Options), supplied ...*sign.Key) {
	c.T.Helper()
	c.Kill(id)
	m := c.Member(id)
	o := &m.Options.Signing
	var own []string
	for _, k := range o.Keys {
		if !slices.Contains(supplied, k) {
			own = append(own, k.Verifier())
		}
	}
	sources, err := signer.OpenSources(m.FS, m.Options.Dir, own)
	if err != nil {
		c.T.Fatal(err)
	}
	o.Sources, o.Plaintext = sources, true
	o.Store = func(k *sign.Key) error {
		o.Keys = append(slices.Clone(o.Keys), k)
		return nil
	}
	if edit != nil {
		edit(o)
	}
	c.Restart(id)
}

// newSharingCluster returns three members without TLS. It fails the test if a private key crosses
// the network unencrypted.
func newSharingCluster(t *testing.T, edit func(*signer.Options)) *nodetest.Cluster {
	t.Helper()
	c := newSigningCluster(t, 3, nil)
	c.Lost = func(p nodetest.Packet) bool {
		if bytes.Contains(p.Request, []byte("PRIVATE+KEY")) {
			t.Errorf("node %d sent a private key in the clear", p.From)
		}
		return false
	}
	for _, m := range c.Machines {
		restartSharing(c, m.ID, edit)
	}
	return c
}

// wantHolders checks, after enough time for a key to spread, which running members hold it.
func wantHolders(c *nodetest.Cluster, want ...uint64) {
	c.T.Helper()
	c.Tick(80)
	var got []uint64
	for _, m := range c.Machines {
		if m.Node != nil && m.Node.Signer().HasNewestKey() {
			got = append(got, m.ID)
		}
	}
	if !slices.Equal(got, want) {
		c.T.Fatalf("nodes %v hold the signing key, want %v", got, want)
	}
}

func TestVotersGetGeneratedKey(t *testing.T) {
	c := newSharingCluster(t, nil)
	awaitSigning(c)
	wantHolders(c, 1, 2, 3)
	c.Join(c.Leader(), 4, true)
	restartSharing(c, 4, nil)
	wantHolders(c, 1, 2, 3)
	if h := c.Node(4).SigningStatus().Holders; h != (nodeapi.KeyHolders{Voters: 3, Quorum: 2}) {
		t.Errorf("%+v", h)
	}

	// The members that received the key pass it on, also after a restart.
	generator := c.Leader().ID()
	c.Kill(generator)
	others := slices.DeleteFunc([]uint64{1, 2, 3}, func(id uint64) bool { return id == generator })
	for _, id := range others {
		restartSharing(c, id, nil)
	}
	wantHolders(c, others...)
	mustCover(c, c.Leader(), c.MustWrite(c.Leader(), "key", "v").FirstSeq+1)
	if err := c.AwaitChange(c.Leader().Driver().BeginChange(membership.Promote, 4, time.Time{})); err != nil {
		t.Fatal(err)
	}
	wantHolders(c, append(others, 4)...)
}

// TestHoldersRestrictKey checks that only a listed member generates the key, whoever leads, and
// that it reaches no other member with or without TLS.
func TestHoldersRestrictKey(t *testing.T) {
	for _, hasTLS := range []bool{false, true} {
		for _, holders := range [][]uint64{{1}, {2}, {1, 3}} {
			c := newSharingCluster(t, func(o *signer.Options) { o.Holders, o.Plaintext = holders, !hasTLS })
			c.Private = hasTLS
			wantHolders(c, holders...)
			wantHolders(c, holders...)
			if h := c.Leader().SigningStatus().Holders; h.Voters != len(holders) || (h.Problem != "") != (len(holders) == 1) {
				t.Errorf("holders %v: %+v", holders, h)
			}
			mustCover(c, c.Leader(), c.MustWrite(c.Leader(), "key", "v").FirstSeq+1)
		}
	}
}

// TestKeyNeedsAuthenticatedPeer checks that a node with TLS or a cluster secret does not send its
// key over a connection without them.
func TestKeyNeedsAuthenticatedPeer(t *testing.T) {
	c := newSharingCluster(t, func(o *signer.Options) { o.Plaintext = false })
	awaitSigning(c)
	wantHolders(c, c.Leader().ID())
	c.Private = true
	wantHolders(c, 1, 2, 3)
}

// TestKeyOfOlderVersion checks which keys spread after an upgrade from a version that did not
// record their source.
func TestKeyOfOlderVersion(t *testing.T) {
	const origin = "example.com/ledger"
	key := node.NewTestKey(t, origin, 1)
	for name, tc := range map[string]struct {
		stored, supplied, want []uint64 // stored includes supplied
	}{
		"generated":                 {[]uint64{1}, nil, []uint64{1, 2, 3}},
		"supplied":                  {[]uint64{1}, []uint64{1}, []uint64{1}},
		"supplied, sent over TLS":   {[]uint64{1, 2}, []uint64{1}, []uint64{1, 2}},
		"sent over TLS, unsupplied": {[]uint64{1, 2}, nil, []uint64{1, 2}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newSigningCluster(t, 3, func(o *node.Options) {
				if o.Ledger.Origin = origin; slices.Contains(tc.stored, o.NodeID) {
					o.Signing.Keys = []*sign.Key{key}
				}
			})
			awaitSigning(c)
			for _, m := range c.Machines {
				wantHolders(c, tc.stored...) // until the last member is upgraded
				if slices.Contains(tc.supplied, m.ID) {
					restartSharing(c, m.ID, nil, key)
				} else {
					restartSharing(c, m.ID, nil)
				}
			}
			wantHolders(c, tc.want...)
		})
	}
}

// TestKeyReceivedOverTLSStays checks that a key that may have been supplied does not spread when
// TLS is turned off, even from its only remaining holder.
func TestKeyReceivedOverTLSStays(t *testing.T) {
	c := newSharingCluster(t, func(o *signer.Options) { o.Plaintext = false })
	c.Private = true
	wantHolders(c, 1, 2, 3)
	c.Private = false
	receiver := c.Follower().ID()
	for _, m := range c.Machines {
		if m.ID != receiver {
			m.Options.Signing.Keys = nil
		}
		restartSharing(c, m.ID, nil)
	}
	wantHolders(c, receiver)
}

// TestLastHolderStays checks that the last holder of the signing key is removed only by force,
// whether it is running, down, or unknown to the leader.
func TestLastHolderStays(t *testing.T) {
	c := newSigningCluster(t, 4, nil)
	awaitSigning(c)
	holder := c.Leader().ID()
	wantRejected := func(p *node.PendingChange) {
		t.Helper()
		var rejected *nodeapi.ChangeError
		if err := c.AwaitChange(p); !errors.As(err, &rejected) || rejected.Problem != nodeapi.Conflict ||
			!strings.Contains(rejected.Reason, fmt.Sprintf("scribe leave %d --force", holder)) {
			t.Fatalf("got %v, want a rejection", err)
		}
	}
	wantRejected(c.Follower().Driver().BeginChange(membership.Leave, holder, time.Time{}))
	lead := makeLeader(c, c.Follower().ID())
	if err := c.AwaitChange(lead.Driver().BeginChange(membership.Demote, holder, time.Time{})); err != nil {
		t.Fatal(err)
	}
	c.Kill(holder)
	wantRejected(lead.Driver().BeginChange(membership.Leave, holder, time.Time{}))
	wantRejected(lead.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: holder, Instance: 77, RaftAddr: nodetest.RaftAddr(holder)}, time.Time{}))
	for _, m := range c.Machines {
		if m.ID != holder {
			c.Kill(m.ID)
			c.Restart(m.ID)
		}
	}
	wantRejected(c.Leader().Driver().BeginChange(membership.Leave, holder, time.Time{}))
	c.Tick(20)
	keyless := c.Follower().ID()
	if err := c.AwaitChange(c.Leader().Driver().BeginChange(membership.Leave, keyless, time.Time{})); err != nil {
		t.Fatal(err)
	}
	c.Kill(keyless)
	if err := c.AwaitChange(c.Follower().Driver().BeginChange(membership.ForceLeave, holder, time.Time{})); err != nil {
		t.Fatal(err)
	}
}
