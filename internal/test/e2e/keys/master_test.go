package keys

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestNodeWithoutKeyService starts a new and then a used node while the key service is down.
func TestNodeWithoutKeyService(t *testing.T) {
	t.Parallel()
	service := newScriptService(t, newMasterKey())
	archive := t.TempDir()
	env := append(service.env(), "SCRIBE_TIER_DIR="+archive)
	service.stop()
	s := e2e.Start(t, e2e.Options{Env: env})
	s.Put("plain", "1")
	putWithSubject(s, "ann", "Ann").WantProblem(503, "key_store_unavailable")
	awaitHealth(s, `"code":"master_key_unavailable"`, "the vault is sealed", "the-key-service-is-unavailable")
	for _, name := range []string{filepath.Join(s.Dir, "signing-key"), filepath.Join(service.dir, "store", "keyring")} {
		if found, _ := filepath.Glob(name + "*"); len(found) > 0 {
			t.Errorf("a node without a master key has created %s", found)
		}
	}
	service.start()
	awaitHealth(s, healthy)
	putWithSubject(s, "ann", "Ann").WantStatus(201)
	verifier := s.VerifierKeys()[0]

	// A failed reload keeps the keys.
	service.stop()
	s.Signal(syscall.SIGHUP)
	awaitHealth(s, `"code":"master_key_unavailable"`, "the previous ones stay in use")
	putWithSubject(s, "ben", "Ben").WantStatus(201)
	s.Seal()
	s.Publish()
	s.Stop()

	s = e2e.Start(t, e2e.Options{Dir: s.Dir, Env: env})
	s.Get("/v1/kv/plain").WantBody("1")
	s.Get("/v1/kv/ann").WantProblem(503, "key_store_unavailable")
	// Without a lease, a rehearsal could take the key store from the running node.
	e2e.Eventually(t, func() string {
		owner, err := os.ReadFile(filepath.Join(service.dir, "store", "owner"))
		if err != nil || !strings.Contains(string(owner), `"lease_ms"`) {
			return fmt.Sprintf("the key store's owner record: %s, %v", owner, err)
		}
		return ""
	})
	for _, command := range []string{"erase ann --yes", "subject record-loss", "subject rotate-master", "signing rotate", "signing rotate --lost"} {
		if out := s.CLI(1, strings.Fields(command)...); !strings.Contains(out, "has not arrived from the key service") {
			t.Errorf("scribe %s: %s", command, out)
		}
	}
	e2e.AwaitDiagnosis(t, "The key service is unavailable", "--endpoint", s.URL(""))
	readerEnv := append(service.env(), wrapOff)
	reader := e2e.Start(t, e2e.Options{Args: []string{"--read-only", "--bucket", archive}, Env: readerEnv})
	reader.Get("/v1/kv/plain").WantBody("1")
	awaitHealth(reader, `"code":"master_key_unavailable"`)
	e2e.WantOutput(t, readerEnv, 0, "get plain --bucket "+archive, "1")
	e2e.WantOutput(t, readerEnv, 1, "get ann --bucket "+archive, "the vault is sealed")

	service.start()
	for _, p := range []*e2e.Process{s, reader} {
		awaitHealth(p, healthy)
		p.Get("/v1/kv/ann").WantBody("Ann")
	}
	e2e.WantOutput(t, readerEnv, 0, "get ann --bucket "+archive, "Ann")
	writeAndVerify(s, "after", verifier)
}

// TestHungCommand checks that a command which never ends delays neither a check, a start nor a stop.
func TestHungCommand(t *testing.T) {
	t.Parallel()
	mark := filepath.Join(t.TempDir(), "has-run")
	env := []string{"SCRIBE_ERASURE_MASTER_KEY_COMMAND=sh -c 'touch " + mark + "; sleep 1000'"}
	code, _, stderr := e2e.Run(t, env, "scribe-node", "--check-config", "--data-dir", t.TempDir())
	if _, err := os.Stat(mark); code != 0 || err == nil {
		t.Fatalf("--check-config has failed, or has run the command: %s", stderr)
	}
	s := e2e.Start(t, e2e.Options{Env: env})
	writeAndVerify(s, "plain", s.VerifierKeys()[0])
	awaitHealth(s, `"code":"master_key_unavailable"`, "has not responded yet")
	s.Stop()
}

// TestNoKeyInPlaintext rotates both keys while a member is down, restores a backup, and then searches
// everything that the ledger has written.
func TestNoKeyInPlaintext(t *testing.T) {
	t.Parallel()
	old, current := newMasterKey(), newMasterKey()
	service, archive, backup := newScriptService(t, old), t.TempDir(), filepath.Join(t.TempDir(), "backup")
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: append(service.env(), "SCRIBE_TIER_DIR="+archive, "SCRIBE_LOG_LEVEL=debug")})
	leader := c.Leader()
	verifier := leader.VerifierKeys()[0]
	e2e.AwaitSigningKey(t, c.Nodes...)
	putWithSubject(leader.Process, "ann", "Ann").WantStatus(201)
	leader.CLI(0, "signing", "rotate")
	for _, p := range c.Nodes {
		awaitWrapped(p.Process, old, 2)
	}

	late := c.Except(leader)[0]
	late.Kill()
	service.setKeys(current, old)
	reload(c.RunningNodes()...)
	for _, p := range c.RunningNodes() {
		awaitWrapped(p.Process, current, 2)
	}
	leader.CLI(0, "subject", "rotate-master")

	// The member that was down returns during an outage, and serves proofs nevertheless.
	service.stop()
	late.Start()
	c.AwaitReady(late)
	writeAndVerify(late.Process, "outage", verifier)
	awaitHealth(late.Process, `"code":"master_key_unavailable"`)
	_, pack, _ := e2e.Run(t, service.env(), "scribe", "debug", "-", "--cpu-seconds", "1", "--endpoint", late.URL(""))
	service.start()
	awaitWrapped(late.Process, current, 2)
	for _, p := range c.Nodes {
		awaitWrapped(p.Process, old, 0)
	}

	service.setKeys(current)
	leader = c.Leader()
	leader.Seal()
	leader.Publish()
	leader.CLI(0, "backup", backup)
	signingKeys := unwrapSigningKeys(leader.Process, current)
	for _, p := range c.Nodes {
		p.Kill()
	}

	restoredEnv, restoredDir := []string{service.setting(), wrapOn}, filepath.Join(t.TempDir(), "restored")
	e2e.WantOutput(t, restoredEnv, 0, "restore "+backup+" "+restoredDir)
	restored := e2e.Start(t, e2e.Options{Dir: restoredDir, Env: restoredEnv})
	restored.CLI(0, "disaster", "done", "erasures")
	restored.Get("/v1/kv/ann").WantBody("Ann")
	restored.AwaitSigned()
	awaitWrapped(restored, current, 1)
	restored.Stop()

	s := newSearch(t, []string{old, current}, append(signingKeys, unwrapSigningKeys(restored, current)...))
	if !s.finds([]byte(signingKeys[0])) || !s.finds([]byte(current)) {
		t.Fatal("the search does not find the keys themselves")
	}
	for _, dir := range []string{archive, backup, filepath.Join(service.dir, "store"), restoredDir} {
		s.wantNoneInDir(dir)
	}
	s.wantNoneInText("the restored node's log", restored.Log.String())
	for _, p := range c.Nodes {
		s.wantNoneInDir(p.Dir)
		for _, log := range p.Logs {
			s.wantNoneInText("a log", log.String())
		}
	}
	var packed strings.Builder
	for _, text := range e2e.UnpackDebug(t, pack) {
		packed.WriteString(text)
	}
	if !strings.Contains(packed.String(), "the vault is sealed") {
		t.Error("the support pack lacks the command's error")
	}
	s.wantNoneInText("the support pack", packed.String())
	e2e.WantOutput(t, nil, 0, "fsck "+leader.Dir)
	e2e.WantOutput(t, nil, 0, "inspect "+leader.Dir)
}
