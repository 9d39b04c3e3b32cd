package node

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/sign"
)

// restartSharing restarts a member with the signing options of a node without TLS. supplied is the
// content of its signing.key_file.
func (c *cluster) restartSharing(id uint64, edit func(*signer.Options), supplied ...*sign.Key) {
	c.t.Helper()
	c.kill(id)
	m := c.member(id)
	o := &m.opts.Signing
	var own []string
	for _, k := range o.Keys {
		if !slices.Contains(supplied, k) {
			own = append(own, k.Verifier())
		}
	}
	sources, err := signer.OpenSources(m.fsys, m.opts.Dir, own)
	if err != nil {
		c.t.Fatal(err)
	}
	o.Sources, o.Plaintext = sources, true
	o.Store = func(k *sign.Key) error {
		o.Keys = append(slices.Clone(o.Keys), k)
		return nil
	}
	if edit != nil {
		edit(o)
	}
	c.restart(id)
}

// newSharingCluster returns three members without TLS. It fails the test if a private key crosses
// the network unencrypted.
func newSharingCluster(t *testing.T, edit func(*signer.Options)) *cluster {
	t.Helper()
	c := newSigningCluster(t, 3, nil)
	c.upgradeAll()
	c.lost = func(p packet) bool {
		if bytes.Contains(p.request, []byte("PRIVATE+KEY")) {
			t.Errorf("node %d sent a private key in the clear", p.from)
		}
		return false
	}
	for _, m := range c.nodes {
		c.restartSharing(m.id, edit)
	}
	return c
}

// wantHolders checks, after enough time for a key to spread, which running members hold it.
func (c *cluster) wantHolders(want ...uint64) {
	c.t.Helper()
	c.tick(80)
	var got []uint64
	for _, m := range c.nodes {
		if m.node != nil && m.node.signer.HasNewestKey() {
			got = append(got, m.id)
		}
	}
	if !slices.Equal(got, want) {
		c.t.Fatalf("nodes %v hold the signing key, want %v", got, want)
	}
}

func TestVotersGetGeneratedKey(t *testing.T) {
	c := newSharingCluster(t, nil)
	c.awaitSigning()
	c.wantHolders(1, 2, 3)
	c.join(c.leader(), 4, true)
	c.restartSharing(4, nil)
	c.wantHolders(1, 2, 3)
	if h := c.node(4).SigningStatus().Holders; h != (nodeapi.KeyHolders{Voters: 3, Quorum: 2}) {
		t.Errorf("%+v", h)
	}

	// The members that received the key pass it on, also after a restart.
	generator := c.leader().opts.NodeID
	c.kill(generator)
	others := slices.DeleteFunc([]uint64{1, 2, 3}, func(id uint64) bool { return id == generator })
	for _, id := range others {
		c.restartSharing(id, nil)
	}
	c.wantHolders(others...)
	c.mustCover(c.leader(), c.mustWrite(c.leader(), "key", "v").FirstSeq+1)
	if err := c.awaitChange(c.leader().Driver().BeginChange(membership.Promote, 4, time.Time{})); err != nil {
		t.Fatal(err)
	}
	c.wantHolders(append(others, 4)...)
}

// TestHoldersRestrictKey checks that only a listed member generates the key, whoever leads, and
// that it reaches no other member with or without TLS.
func TestHoldersRestrictKey(t *testing.T) {
	for _, hasTLS := range []bool{false, true} {
		for _, holders := range [][]uint64{{1}, {2}, {1, 3}} {
			c := newSharingCluster(t, func(o *signer.Options) { o.Holders, o.Plaintext = holders, !hasTLS })
			c.private = hasTLS
			c.wantHolders(holders...)
			c.wantHolders(holders...)
			if h := c.leader().SigningStatus().Holders; h.Voters != len(holders) || (h.Problem != "") != (len(holders) == 1) {
				t.Errorf("holders %v: %+v", holders, h)
			}
			c.mustCover(c.leader(), c.mustWrite(c.leader(), "key", "v").FirstSeq+1)
		}
	}
}

// TestKeyNeedsAuthenticatedPeer checks that a node with TLS or a cluster secret does not send its
// key over a connection without them.
func TestKeyNeedsAuthenticatedPeer(t *testing.T) {
	c := newSharingCluster(t, func(o *signer.Options) { o.Plaintext = false })
	c.awaitSigning()
	c.wantHolders(c.leader().opts.NodeID)
	c.private = true
	c.wantHolders(1, 2, 3)
}

// TestKeyOfOlderVersion checks which keys spread after an upgrade from a version that did not
// record their source.
func TestKeyOfOlderVersion(t *testing.T) {
	const origin = "example.com/ledger"
	key := testKey(t, origin, 1)
	for name, tc := range map[string]struct {
		stored, supplied, want []uint64 // stored includes supplied
	}{
		"generated":                 {[]uint64{1}, nil, []uint64{1, 2, 3}},
		"supplied":                  {[]uint64{1}, []uint64{1}, []uint64{1}},
		"supplied, sent over TLS":   {[]uint64{1, 2}, []uint64{1}, []uint64{1, 2}},
		"sent over TLS, unsupplied": {[]uint64{1, 2}, nil, []uint64{1, 2}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newSigningCluster(t, 3, func(o *Options) {
				if o.Ledger.Origin = origin; slices.Contains(tc.stored, o.NodeID) {
					o.Signing.Keys = []*sign.Key{key}
				}
			})
			c.awaitSigning()
			for _, m := range c.nodes {
				c.wantHolders(tc.stored...) // until the last member is upgraded
				if slices.Contains(tc.supplied, m.id) {
					c.restartSharing(m.id, nil, key)
				} else {
					c.restartSharing(m.id, nil)
				}
			}
			c.wantHolders(tc.want...)
		})
	}
}

// TestKeyReceivedOverTLSStays checks that a key that may have been supplied does not spread when
// TLS is turned off, even from its only remaining holder.
func TestKeyReceivedOverTLSStays(t *testing.T) {
	c := newSharingCluster(t, func(o *signer.Options) { o.Plaintext = false })
	c.private = true
	c.wantHolders(1, 2, 3)
	c.private = false
	receiver := c.follower().opts.NodeID
	for _, m := range c.nodes {
		if m.id != receiver {
			m.opts.Signing.Keys = nil
		}
		c.restartSharing(m.id, nil)
	}
	c.wantHolders(receiver)
}

func TestNoKeyRequestsToOlderMembers(t *testing.T) {
	c := newSigningCluster(t, 3, nil)
	c.levels[3] = identity.LevelProofs - 1
	c.lost = func(p packet) bool {
		if p.to == 3 && len(p.request) > 0 && signer.IsKeyKind(p.request[0]) {
			t.Errorf("node %d sent request %d to an older member", p.from, p.request[0])
		}
		return false
	}
	c.restartSharing(1, nil)
	c.restartSharing(2, nil)
	c.awaitSigning()
	c.tick(80)
	if p := c.node(1).SigningStatus().Holders.Problem; p != "" {
		t.Errorf("during an upgrade: %s", p)
	}
}

// TestLastHolderStays checks that the last holder of the signing key is removed only by force,
// whether it is running, down, or unknown to the leader.
func TestLastHolderStays(t *testing.T) {
	c := newSigningCluster(t, 4, nil)
	c.awaitSigning()
	holder := c.leader().opts.NodeID
	wantRejected := func(p *PendingChange) {
		t.Helper()
		var rejected *nodeapi.ChangeError
		if err := c.awaitChange(p); !errors.As(err, &rejected) || rejected.Problem != nodeapi.Conflict ||
			!strings.Contains(rejected.Reason, fmt.Sprintf("scribe leave %d --force", holder)) {
			t.Fatalf("got %v, want a rejection", err)
		}
	}
	wantRejected(c.follower().Driver().BeginChange(membership.Leave, holder, time.Time{}))
	lead := c.makeLeader(c.follower().opts.NodeID)
	if err := c.awaitChange(lead.changeSubmitter.begin(newChange(membership.Demote, holder), time.Time{})); err != nil {
		t.Fatal(err)
	}
	c.kill(holder)
	wantRejected(lead.Driver().BeginChange(membership.Leave, holder, time.Time{}))
	wantRejected(lead.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: holder, Instance: 77, RaftAddr: raftAddr(holder)}, time.Time{}))
	for _, m := range c.nodes {
		if m.id != holder {
			c.kill(m.id)
			c.restart(m.id)
		}
	}
	wantRejected(c.leader().Driver().BeginChange(membership.Leave, holder, time.Time{}))
	c.tick(20)
	keyless := c.follower().opts.NodeID
	if err := c.awaitChange(c.leader().Driver().BeginChange(membership.Leave, keyless, time.Time{})); err != nil {
		t.Fatal(err)
	}
	c.kill(keyless)
	if err := c.awaitChange(c.follower().Driver().BeginChange(membership.ForceLeave, holder, time.Time{})); err != nil {
		t.Fatal(err)
	}
}
