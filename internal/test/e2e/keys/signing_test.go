package keys

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const waitsForKey = "the new origin waits for a wrapped signing key"

// TestWrappingOnAndOff also starts the node with a wrong master key, and finally gives up the right one.
func TestWrappingOnAndOff(t *testing.T) {
	t.Parallel()
	master := newMasterKey()
	service := newScriptService(t, master)
	s := e2e.Start(t, e2e.Options{})
	restart := func(env ...string) {
		s.Stop()
		s = e2e.Start(t, e2e.Options{Dir: s.Dir, Env: append(service.env(), env...)})
	}
	verifier, plain := s.VerifierKeys()[0], keyFileOf(s)

	restart()
	awaitWrapped(s, master, 1)
	restart(wrapOff)
	s.AwaitLine("stored the signing keys in plaintext")
	if keyFileOf(s) != plain {
		t.Error("the key file is not in its original form")
	}
	restart()
	awaitWrapped(s, master, 1)

	wrapped := keyFileOf(s)
	service.setKeys(newMasterKey())
	for _, setting := range []string{wrapOff, wrapOn} {
		restart(setting)
		awaitHealth(s, `"code":"signing_key_locked"`, "none of this node's master keys opens it")
		s.Put("unsigned", setting)
	}
	if keyFileOf(s) != wrapped {
		t.Error("a node with the wrong master key has changed its key file")
	}
	service.setKeys(master)
	s.Signal(syscall.SIGHUP)
	awaitHealth(s, healthy)
	writeAndVerify(s, "unlocked", verifier)

	service.setKeys(newMasterKey())
	restart()
	awaitHealth(s, `"code":"signing_key_locked"`)
	s.CLI(0, "signing", "rotate", "--lost")
	writeAndVerify(s, "replaced", s.VerifierKeys()[0])
	if !strings.HasPrefix(keyFileOf(s), wrapped) {
		t.Error("the rotation has discarded the locked key")
	}
}

// TestMemberThatMissedRotation starts a member after the master key of its file was removed.
func TestMemberThatMissedRotation(t *testing.T) {
	t.Parallel()
	old, current := newMasterKey(), newMasterKey()
	service := newScriptService(t, old)
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: service.env()})
	e2e.AwaitSigningKey(t, c.Nodes...)
	late := c.Except(c.Leader())[0]
	late.Kill()
	service.setKeys(current)
	reload(c.RunningNodes()...)
	late.Start()
	c.AwaitReady(late)
	for _, p := range c.Nodes {
		awaitWrapped(p.Process, current, 1)
		awaitWrapped(p.Process, old, 1)
		awaitHealth(p.Process, healthy)
	}
}

// recoverOne returns the stopped survivor of a cluster with wrapped keys, and the ledger's verifier key.
func recoverOne(t *testing.T, service *scriptService) (survivor *e2e.Peer, verifier string) {
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: service.env()})
	survivor = c.Leader()
	survivor.Put("before", "1")
	verifier = survivor.VerifierKeys()[0]
	e2e.AwaitSigningKey(t, survivor)
	for _, p := range c.Nodes {
		p.Kill()
	}
	c.Recover(survivor, "--yes")
	return survivor, verifier
}

// TestRecoveryWaitsForKeyService checks that the former key endorses the new origin, even if the node
// seals the recovery and restarts during the outage.
func TestRecoveryWaitsForKeyService(t *testing.T) {
	t.Parallel()
	service := newScriptService(t, newMasterKey())
	p, verifier := recoverOne(t, service)
	service.stop()
	for range 2 {
		p.Start()
		p.C.AwaitReady(p)
		awaitHealth(p.Process, `"code":"master_key_unavailable"`, `"signing_key_locked"`, waitsForKey)
		p.Put("during", "2")
		p.Seal()
		p.Stop()
	}
	p.Start()
	p.C.AwaitReady(p)
	service.start()
	awaitHealth(p.Process, healthy)
	p.AwaitSigned()
	p.CLI(0, "verify", "during", "--verifier-key", verifier)
}

func TestRecoveryWithLostMasterKey(t *testing.T) {
	t.Parallel()
	service := newScriptService(t, newMasterKey())
	p, verifier := recoverOne(t, service)
	service.setKeys(newMasterKey())
	p.Start()
	p.C.AwaitReady(p)
	awaitHealth(p.Process, `"code":"signing_key_locked"`, waitsForKey, "none of this node's master keys")
	p.Stop()
	testkit.NoError(t, os.Rename(filepath.Join(p.Dir, "signing-key"), filepath.Join(t.TempDir(), "signing-key")))
	p.Start()
	p.C.AwaitReady(p)
	p.Put("after", "2")
	p.CLI(0, "verify", "before", "--verifier-key", p.VerifierKeys()[0])
	p.CLI(1, "verify", "before", "--verifier-key", verifier)
}

// TestLeaderWaitsForLockedMember lets a new member, which has a master key but not the former signing
// key, lead a recovered ledger.
func TestLeaderWaitsForLockedMember(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the timeouts after which a leader generates a key")
	}
	t.Parallel()
	master := newMasterKey()
	service := newScriptService(t, master)
	survivor, verifier := recoverOne(t, service)
	service.stop()
	survivor.Start()
	c := survivor.C
	c.AwaitReady(survivor)
	joiners := []*e2e.Peer{c.AddJoiner(survivor), c.AddJoiner(survivor)}
	for _, p := range joiners {
		p.Start(newScriptService(t, master).setting())
		c.AwaitReady(p)
	}
	c.AwaitMembers(c.RunningNodes(), c.RunningNodes()...)
	survivor.Transfer(joiners[0])
	awaitHealth(joiners[0].Process, "the new origin waits for node")
	service.start()
	writeAndVerify(joiners[0].Process, "after", verifier)
}

// TestFailoverWaitsForLockedMember gives one survivor the lost region's wrapped key file, and lets the
// other survivor lead.
func TestFailoverWaitsForLockedMember(t *testing.T) {
	if testing.Short() {
		t.Skip("forms two regions")
	}
	t.Parallel()
	master := newMasterKey()
	service, holderService := newScriptService(t, master), newScriptService(t, master)
	w := e2e.FormMultiRegion(t, service.env(), e2e.Site{Name: "eu", Nodes: 1}, e2e.Site{Name: "us", Nodes: 2})
	lost, holder, other := w.Regions["eu"][0], w.Regions["us"][0], w.Regions["us"][1]
	lost.Put("before", "1")
	verifier := lost.VerifierKeys()[0]
	holder.Kill()
	holderService.stop()
	holder.Start(holderService.setting(), "SCRIBE_SIGNING_KEY_FILE="+filepath.Join(lost.Dir, "signing-key"))
	w.AwaitReady(holder)
	w.AwaitAgreement(w.Nodes...)
	lost.Kill()
	e2e.AwaitNoLeader(holder, other)
	other.CLI(0, "region", "failover", "--yes")
	w.AwaitReady(holder, other)
	if w.Leader(holder, other) == holder {
		holder.Transfer(other)
	}
	awaitHealth(holder.Process, waitsForKey)
	awaitHealth(other.Process, "the new origin waits for node")
	holderService.start()
	writeAndVerify(other.Process, "after", verifier)
}
