package security

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A jobLedger is a protected node with an archive, and with a tenant that has two subjects.
type jobLedger struct {
	*e2e.Process
	t    *testing.T
	keys *e2e.Keyring
	// masterKey is the variable that gives a node the master key.
	masterKey string
	// stores has the directories archive and keys.
	stores string
}

func startJobLedger(t *testing.T) *jobLedger {
	t.Parallel()
	l := &jobLedger{t: t, masterKey: e2e.NewMasterKeyFile(t).Env(), stores: t.TempDir()}
	l.Process = e2e.Start(t, e2e.Options{Env: []string{l.masterKey,
		"SCRIBE_TIER_DIR=" + filepath.Join(l.stores, "archive"), "SCRIBE_ERASURE_DIR=" + filepath.Join(l.stores, "keys")}})
	l.keys = e2e.Protect(t, l.Process)
	l.keys.Add("shop", "--tenant", "shop", "--manage-subjects")
	l.keys.MustRun("index", "add", "by-city", "--prefix", "shop/", "--field", "city", "--clear", "city")
	l.runAs("shop", 0, `put shop/ann {"name":"Ann-Lee","city":"Oslo"} --subject ann`)
	l.runAs("shop", 0, `put shop/bob {"name":"Bob-Ray","city":"Rome"} --subject bob`)
	l.runAs("shop", 0, "add shop/balance 100")
	return l
}

// file returns the path of a file that the test may create.
func (l *jobLedger) file(name string) string { return filepath.Join(l.keys.Dir, name) }

// runAs runs a command with the named access key, and checks its exit status and output.
func (l *jobLedger) runAs(name string, status int, command string, texts ...string) {
	l.t.Helper()
	l.runAt(l.Process, name, status, command, texts...)
}

// runAt is like runAs, for another server with the same access keys.
func (l *jobLedger) runAt(server *e2e.Process, name string, status int, command string, texts ...string) {
	l.t.Helper()
	e2e.WantOutput(l.t, []string{"SCRIBE_ENDPOINT=" + server.URL(""), "SCRIBE_KEY_FROM=" + l.keys.File(name)}, status, command, texts...)
}

// wantNoChanges checks that the named access key cannot change the ledger, its keys or its stores.
func (l *jobLedger) wantNoChanges(name string) {
	l.t.Helper()
	for _, command := range []string{
		"put shop/ann forged",
		"erase ann --tenant shop --yes",
		"subject hold ann --tenant shop",
		"key add more --role reader",
		"key rotate alice",
		"key revoke shop",
		"leave 1",
		"tier",
	} {
		l.runAs(name, 1, command, "yours has the role "+name)
	}
}

func TestBackupRoleRunsTheNightlyJob(t *testing.T) {
	l := startJobLedger(t)
	l.keys.Add("backup", "--role", "backup")
	location, erasures := l.file("location"), l.file("erasures.ndjson")
	job := "backup " + location + " --prune-after 1ns --recheck --subject-keys-to " + l.file("subject-keys")
	l.runAs("backup", 0, job, "0 removed as erased")
	if health := string(l.Get("/health").Body); !strings.Contains(health, `"completed_at"`) {
		t.Errorf("the ledger has not recorded the time of the backup: %s", health)
	}
	l.runAs("shop", 0, "erase bob --yes")
	l.runAs("backup", 0, job, "1 removed as erased")
	l.runAs("backup", 0, "subject list --output "+erasures)
	l.runAs("backup", 0, "fsck --bucket "+location)
	l.runAs("backup", 0, "subject backup "+l.file("key-store"))

	l.wantNoChanges("backup")
	l.runAs("backup", 1, "get shop/ann", "yours has the role backup")
	l.runAs("backup", 1, "erase --yes --replay "+erasures, "yours has the role backup")
	for _, dir := range []string{location, l.file("subject-keys")} {
		wantNoPlaintextIn(t, dir)
	}

	l.Stop()
	dir := l.file("restored")
	e2e.WantOutput(t, []string{l.masterKey}, 0, "restore "+location+" "+dir)
	restored := e2e.Start(t, e2e.Options{Dir: dir, Env: []string{l.masterKey}})
	l.runAt(restored, "alice", 1, "get shop/bob", "erased")
	l.runAt(restored, "shop", 1, "get shop/ann", "scribe disaster done access")
	l.runAt(restored, "alice", 0, "erase --yes --replay "+erasures)
	l.runAt(restored, "shop", 0, "get shop/ann", "Ann-Lee")
	l.runAt(restored, "backup", 1, job, "--take-over")
	l.runAt(restored, "backup", 0, job+" --take-over")
}

// wantNoPlaintextIn checks that no file under dir has the name of a customer.
func wantNoPlaintextIn(t *testing.T, dir string) {
	t.Helper()
	testkit.NoError(t, filepath.WalkDir(dir, func(name string, entry os.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := os.ReadFile(name)
		if strings.Contains(string(data), "Ann-Lee") {
			t.Errorf("%s has a plaintext", name)
		}
		return err
	}))
}

func TestConfirmerAuditsWithoutPersonalData(t *testing.T) {
	l := startJobLedger(t)
	l.keys.Add("confirmer", "--role", "confirmer")
	verifier := " --verifier-key " + strings.TrimSpace(l.keys.MustRun("checkpoint", "--verifier-key"))
	l.keys.MustRun("audit", "keygen", "acme", "--to", l.file("private"))
	keepAnswer := verifier + " --answer-log " + l.file("answers")
	audit := "audit --state " + l.file("state") + " --cosign " + l.file("private") + " --answers " + l.file("answers") + verifier

	l.runAs("shop", 0, "get shop/bob"+keepAnswer, "Bob-Ray")
	l.runAs("shop", 0, "index query by-city --eq Oslo --json"+keepAnswer, "Ann-Lee")
	l.runAs("confirmer", 0, audit, "all holds", "2 kept answers compared", "confirmed")
	l.runAs("shop", 0, "erase bob --yes")
	l.keys.MustRun("seal")
	l.keys.MustRun("tier", "evict")
	l.runAs("confirmer", 0, audit, "all holds", "confirmed")
	l.runAs("confirmer", 0, audit+" --all", "all holds", "confirmed")

	l.wantNoChanges("confirmer")
	l.runAs("confirmer", 1, "backup "+l.file("location"), "yours has the role confirmer")
	l.runAs("confirmer", 1, "subject backup "+l.file("key-store"), "yours has the role confirmer")
	l.runAs("confirmer", 1, "evidence --prefix shop/ann --partial-prefix -o "+l.file("statement.html")+verifier, "not allowed to decrypt")

	// An archive reader that has the master key enforces the same rule.
	l.keys.MustRun("tier")
	reader := e2e.Start(t, e2e.Options{Args: []string{"--read-only", "--bucket", filepath.Join(l.stores, "archive")},
		Env: []string{l.masterKey, "SCRIBE_ERASURE_DIR=" + filepath.Join(l.stores, "keys")}})
	for _, server := range []*e2e.Process{l.Process, reader} {
		l.runAt(server, "shop", 0, "get shop/ann", "Ann-Lee")
		l.runAt(server, "confirmer", 0, "audit"+verifier, "all holds")
		l.runAt(server, "confirmer", 0, "get shop/balance", "100")
		for _, command := range []string{
			"get shop/ann",
			"get shop/ann" + verifier,
			"range shop/ --json",
			"index query by-city --eq Oslo --json",
			"export shop/",
		} {
			l.runAt(server, "confirmer", 1, command, "not allowed to decrypt")
		}
	}
}
