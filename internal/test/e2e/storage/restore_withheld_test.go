package storage

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A lostLedger has erased ann after its backup.
type lostLedger struct {
	*e2e.Process
	env          []string
	backup, list string
}

func newLostLedger(t *testing.T) *lostLedger {
	l := &lostLedger{env: []string{e2e.NewMasterKeyFile(t).Env()}, backup: t.TempDir(), list: filepath.Join(t.TempDir(), "erasures.ndjson")}
	l.Process = e2e.Start(t, e2e.Options{Env: l.env})
	for _, name := range []string{"ann", "bob"} {
		l.Put("p/"+name, `{"city":"Street of `+name+`"}`, "X-Scribe-Subject", name)
	}
	l.Put("plain", "1")
	l.CLI(0, "backup", l.backup)
	l.CLI(0, "erase", "ann", "--yes")
	l.CLI(0, "subject", "list", "-o", l.list)
	return l
}

func (l *lostLedger) restore() e2e.Options {
	dir := l.T.TempDir()
	wantOutput(l.Process, 0, "withheld", "restore", l.backup, dir)
	return e2e.Options{Dir: dir, Env: append(l.env, "SCRIBE_ERASURE_DIR="+l.T.TempDir())}
}

func wantOutput(s *e2e.Process, status int, text string, args ...string) {
	s.T.Helper()
	if out := s.CLI(status, args...); !strings.Contains(out, text) {
		s.T.Fatalf("scribe %s lacks %q: %s", args, text, out)
	}
}

func TestRestoreWithholdsValuesUntilReplay(t *testing.T) {
	t.Parallel()
	l := newLostLedger(t)
	options := l.restore()
	r := e2e.Start(t, options)
	for _, target := range []string{"/v1/kv/p/ann", "/v1/kv/p/ann?consistency=stale", "/v1/range?prefix=p/", "/v1/history/p/ann?values=1",
		"/v1/range?prefix=p/&keys_only=1&where=city:x", "/v1/proof/latest/p/ann?value=1"} {
		if body := string(r.Get(target).WantStatus(503).Body); !strings.Contains(body, "scribe disaster done erasures") {
			t.Errorf("%s: %s", target, body)
		}
	}

	// Everything else continues.
	key := r.VerifierKey()
	r.Get("/v1/kv/plain").WantBody("1")
	r.CLI(0, "put", "p/cy", "new", "--subject", "cy")
	r.CLI(0, "put", "p/bob", "inherited")
	r.CLI(0, "put", "plain", "2", "--verifier-key", key)
	wantOutput(r, 1, "are withheld", "export", "--verifier-key", key)
	wantOutput(r, 1, "are withheld", "evidence", "--prefix", "p/", "-o", filepath.Join(t.TempDir(), "evidence.json"))
	r.CLI(0, "audit", "--verifier-key", key)
	second := t.TempDir()
	r.CLI(0, "backup", second)
	wantOutput(r, 0, "withheld", "disaster")
	wantOutput(r, 1, "1 legal hold or erasure that this ledger lacks", "subject", "list", "-o", l.list)

	r.Stop()
	r = e2e.Start(t, options)
	r.Get("/v1/kv/p/ann").WantStatus(503)
	wantOutput(r, 0, "1 subject replayed", "erase", "--replay", l.list, "--yes")
	r.Get("/v1/kv/p/ann").WantStatus(410)
	r.Get("/v1/kv/p/bob").WantBody("inherited")
	r.CLI(0, "subject", "list", "-o", l.list)

	// The next backup has a finished list of steps, which must not count for its own restore.
	r.Put("later", "1")
	r.CLI(0, "backup", second)
	again := e2e.Start(t, e2e.Options{Env: l.env, Args: []string{"--restore-from", second}})
	again.Get("/v1/kv/p/bob").WantStatus(503)
	again.CLI(0, "disaster", "done", "erasures")
	again.Get("/v1/kv/p/bob").WantBody("inherited")
}

// The first restore has put the backup's keys into the key store, so the second takes none from a backup.
func TestRepeatedRestoreStillWithholdsValues(t *testing.T) {
	t.Parallel()
	l := newLostLedger(t)
	withoutKeys := t.TempDir()
	l.CLI(0, "backup", withoutKeys, "--no-subject-keys")

	// The command sees only the first restore's archive, and the backup without keys only its key store.
	restores := map[string]func(t *testing.T, archive string, options *e2e.Options){
		"archive by flag": func(_ *testing.T, archive string, options *e2e.Options) {
			options.Args = []string{"--restore-from", archive}
		},
		"archive by command": func(t *testing.T, archive string, options *e2e.Options) {
			e2e.WantOutput(t, nil, 0, "restore "+archive+" "+options.Dir)
		},
		"backup without keys": func(t *testing.T, _ string, options *e2e.Options) {
			options.Env = append(options.Env, "SCRIBE_TIER_DIR="+t.TempDir())
			options.Args = []string{"--restore-from", withoutKeys}
		},
	}

	for name, restore := range restores {
		for isReplayed, want := range map[bool]int{false: 503, true: 200} {
			t.Run(fmt.Sprintf("%s, replayed %t", name, isReplayed), func(t *testing.T) {
				t.Parallel()
				archive := t.TempDir()
				env := slices.Concat(l.env, []string{"SCRIBE_TIER_POLICY_INTERVAL=200ms", "SCRIBE_TIER_DIR=" + archive, "SCRIBE_ERASURE_DIR=" + t.TempDir()})

				first := e2e.Start(t, e2e.Options{Env: env, Args: []string{"--restore-from", l.backup}})
				if isReplayed {
					first.CLI(0, "erase", "--replay", l.list, "--yes")
				}
				first.CLI(0, "tier")
				first.Stop()

				options := e2e.Options{Dir: t.TempDir(), Env: env}
				restore(t, archive, &options)
				second := e2e.Start(t, options)
				second.Get("/v1/kv/p/bob").WantStatus(want)

				second.CLI(0, "disaster", "done", "erasures")
				second.Get("/v1/kv/p/bob").WantStatus(200)
			})
		}
	}
}

func TestIncompleteListReleasesNoValues(t *testing.T) {
	t.Parallel()
	l := newLostLedger(t)
	older := filepath.Join(t.TempDir(), "older.ndjson")
	l.CLI(0, "subject", "list", "-o", older)
	l.Put("p/cy", "1", "X-Scribe-Subject", "cy")
	l.CLI(0, "erase", "cy", "--yes")
	l.CLI(0, "backup", l.backup)
	l.CLI(0, "subject", "list", "-o", l.list)

	l.CLI(0, "subject", "hold", "bob")
	held := filepath.Join(t.TempDir(), "held.ndjson")
	testkit.NoError(t, os.WriteFile(held, []byte(l.CLI(0, "subject", "list", "--held", "--json")), 0o600))

	r := e2e.Start(t, l.restore())
	for list, cause := range map[string]string{older: "older than the backup", os.DevNull: "the list is empty", held: "only legal holds"} {
		wantOutput(r, 1, cause, "erase", "--replay", list, "--yes")
		r.Get("/v1/kv/p/bob").WantStatus(503)
	}

	// An erasure since the restore is in no saved list.
	r.CLI(0, "put", "p/dee", "1", "--subject", "dee")
	r.CLI(0, "erase", "dee", "--yes")
	wantOutput(r, 0, "2 subjects replayed", "erase", "--replay", l.list, "--yes")
	r.Get("/v1/kv/p/bob").WantStatus(200)
}

// TestWithholdingDependsOnTheRestoreOnly removes the file that a restore of this version leaves.
func TestWithholdingDependsOnTheRestoreOnly(t *testing.T) {
	t.Parallel()
	l := newLostLedger(t)

	// Without the file from the start, the directory is like one that an earlier version has restored.
	options := l.restore()
	testkit.NoError(t, os.Remove(filepath.Join(options.Dir, keybackup.WithheldName)))
	e2e.Start(t, options).Get("/v1/kv/p/bob").WantStatus(200)

	// Without it later, the node is like a member that has joined, and has only the log.
	options = l.restore()
	r := e2e.Start(t, options)
	r.CLI(0, "disaster", "done", "no-backup") // The log now has the list.
	r.Stop()
	testkit.NoError(t, os.Remove(filepath.Join(options.Dir, keybackup.WithheldName)))
	r = e2e.Start(t, options)
	r.Get("/v1/kv/p/bob").WantStatus(503)
	r.Stop()

	e2e.WantOutput(t, nil, 0, "recover --yes --from-copy "+options.Dir)
	r = e2e.Start(t, options)
	r.CLI(0, "disaster", "done", "no-backup")
	r.Get("/v1/kv/p/bob").WantStatus(503)
	r.CLI(0, "disaster", "done", "erasures")
	r.Get("/v1/kv/p/bob").WantStatus(200)
}

func TestReplayRejectsTheListOfAnotherLedger(t *testing.T) {
	t.Parallel()
	l, other := newLostLedger(t), newLostLedger(t)
	r := e2e.Start(t, l.restore())
	withoutLedger := func(list string) string {
		text, err := os.ReadFile(list)
		testkit.NoError(t, err)
		return e2e.SaveText(t, list+".old", strings.ReplaceAll(string(text), `"ledger_id"`, `"unknown"`))
	}
	empty := filepath.Join(t.TempDir(), "empty.ndjson")
	e2e.Start(t, e2e.Options{}).CLI(0, "subject", "list", "-o", empty)

	wantOutput(r, 1, "the list is that of another ledger", "erase", "--yes", "--replay", other.list)
	wantOutput(r, 1, "the list is that of another ledger", "erase", "--yes", "--replay", empty)
	wantOutput(r, 1, "knows none of its subjects", "erase", "--yes", "--replay", withoutLedger(other.list))
	wantOutput(r, 1, "the list is empty", "erase", "--yes", "--replay", e2e.SaveText(t, empty+".truncated", ""))
	r.Get("/v1/kv/p/ann").WantStatus(503)

	wantOutput(r, 0, "1 subject replayed", "erase", "--yes", "--replay", withoutLedger(l.list))
	r.Get("/v1/kv/p/ann").WantStatus(410)
	wantOutput(r, 0, "0 subjects replayed", "erase", "--yes", "--replay", e2e.SaveText(t, empty, ""))
}

func TestErasureFailsForPlaintextAfterSavingItsReceipt(t *testing.T) {
	t.Parallel()
	l, receipt := newLostLedger(t), filepath.Join(t.TempDir(), "receipt.json")
	l.CLI(0, "put", "p/bob", "public", "--no-subject")
	wantOutput(l.Process, 1, "--accept-plaintext", "erase", "bob", "--yes", "-o", receipt)
	wantOutput(l.Process, 0, "verified: ", "verify", "--proof", receipt, "--verifier-key", l.VerifierKey())
	wantOutput(l.Process, 0, "1 version in plaintext", "erase", "bob", "--yes", "--accept-plaintext")
}

func TestListWithALostHoldIsNotReplaced(t *testing.T) {
	t.Parallel()
	l := newLostLedger(t)
	l.CLI(0, "backup", l.backup)
	l.CLI(0, "subject", "hold", "bob")
	l.CLI(0, "subject", "list", "-o", l.list)

	r := e2e.Start(t, l.restore())
	wantOutput(r, 1, "1 legal hold or erasure that this ledger lacks", "subject", "list", "-o", l.list)

	// The original has released the hold, and so may drop it from the list.
	l.CLI(0, "subject", "release", "bob")
	l.CLI(0, "subject", "list", "-o", l.list)
}
