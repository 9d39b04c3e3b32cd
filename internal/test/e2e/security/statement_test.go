package security

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// makeStatement runs scribe evidence for the prefix c/42/, and returns the file and the notes on
// standard error.
func makeStatement(s *e2e.Process, name string, args ...string) (file, notes string) {
	s.T.Helper()
	file = filepath.Join(s.T.TempDir(), name)
	code, _, notes := e2e.Run(s.T, []string{"SCRIBE_ENDPOINT=" + s.URL("")}, "scribe",
		append([]string{"evidence", "--prefix", "c/42/", "-o", file}, args...)...)
	if code != 0 {
		s.T.Fatalf("scribe evidence %q: exit status %d\n%s", args, code, notes)
	}
	return file, notes
}

// wantStatement verifies an evidence file, and compares its records with want, in which a put is
// key=value and a delete is -key. The keys lack the prefix c/42/.
func wantStatement(t *testing.T, file, want string, trust ...string) {
	t.Helper()
	var report struct {
		Records []struct{ Op, Key, Value string }
	}
	out := (&e2e.Process{T: t}).CLI(0, append([]string{"verify", "--json", "--proof", file}, trust...)...)
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, r := range report.Records {
		if key := strings.TrimPrefix(r.Key, "c/42/"); r.Op == "delete" {
			got = append(got, "-"+key)
		} else {
			got = append(got, key+"="+r.Value)
		}
	}
	if strings.Join(got, " ") != want {
		t.Errorf("%s has %.200q, want %.200q", filepath.Base(file), got, want)
	}
}

func statementText(t *testing.T, file string) string {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func wantText(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing from:\n%s", part, text)
		}
	}
}

// TestEvidenceCommands makes, checks and alters evidence files with the CLI.
func TestEvidenceCommands(t *testing.T) {
	t.Parallel()
	s, dir := e2e.Start(t, e2e.Options{}), t.TempDir()
	wantText(t, s.CLI(1, "evidence", "--prefix", "", "--partial-prefix", "-o", "a.json"), "the ledger has no entries")
	s.Put("c/41/a", "neighborsvalue")
	s.Put("c/42/a", "one")
	second := s.Put("c/42/a", "two")
	s.Put("c/42/b", "</script>")
	s.Put("c/43/a", "neighborsvalue")
	last := s.Del("c/42/b")
	key, fingerprint := s.VerifierKeys()[0], s.CLI(0, "checkpoint", "--fingerprint")

	page, notes := makeStatement(s, "neighbors.html", "--history", "--neighbors")
	wantText(t, notes, "2 neighboring keys", "c/41/a", "c/43/a")
	wantStatement(t, page, "a=one a=two b=</script> -b", "--verifier-key", key)
	page, notes = makeStatement(s, "all.html", "--history")
	wantText(t, notes, "reveals no neighboring keys")
	wantStatement(t, page, "a=one a=two b=</script> -b", "--verifier-key", key)
	wantText(t, s.CLI(0, "verify", "--proof", page, "--fingerprint", fingerprint), "c/42/", fingerprint, "no witness signatures", "verified: ")
	wantText(t, s.CLI(2, "verify", "--proof", page), "anyone could have made it", fingerprint)
	wantText(t, s.CLI(1, "verify", "--proof", page, "--fingerprint", strings.Repeat("0", 64)), "NOT verified", "another fingerprint")
	// scribe checkpoint prints two fingerprints during a rotation.
	s.CLI(0, "verify", "--proof", page, "--fingerprint", "\ufeff"+strings.Repeat("00:", 32)+"\r\n"+strings.ReplaceAll(fingerprint, " ", "-"))
	s.CLI(2, "verify", "--proof", page, "--fingerprint", fingerprint+"00")
	s.CLI(2, "verify", "--proof", page, "--fingerprint", " ")
	_, policy, _ := strings.Cut(e2e.NewCosigner(t).Env, "=")
	wantText(t, s.CLI(5, "verify", "--proof", page, "--verifier-key", key, "--policy", policy), "does not meet the policy")
	_, stranger := e2e.Keygen(t, "example.com/other")
	s.CLI(5, "verify", "--proof", page, "--verifier-key", stranger)
	s.CLI(5, "evidence", "--prefix", "c/", "-o", "a.json", "--verifier-key", stranger)

	file, notes := makeStatement(s, "now.json", "--to-time", "2200-01-01", "--no-values", "--neighbors")
	wantText(t, notes, "the period was shortened", "3 versions that are superseded")
	wantStatement(t, file, "a=", "--verifier-key", key)
	file, _ = makeStatement(s, "then.json", "--as-of-time", second.Time)
	wantStatement(t, file, "a=two", "--verifier-key", key)
	file, _ = makeStatement(s, "period.json", "--history", "--from-time", second.Time, "--to-time", last.Time)
	wantStatement(t, file, "a=two b=</script>", "--verifier-key", key)

	for name, change := range map[string][3]string{
		"altered value":   {page, `"two"`, `"ten"`},
		"altered page":    {page, "<body", "<body hidden"},
		"removed record":  {file, strings.Split(statementText(t, file), "\n")[3], ""},
		"extended period": {file, second.Time, "2020-01-01T00:00:00.000000Z"},
	} {
		text := statementText(t, change[0])
		forged := e2e.SaveText(t, filepath.Join(dir, name), strings.Replace(text, change[1], change[2], 1))
		s.CLI(5, "verify", "--proof", forged, "--verifier-key", key)
		s.CLI(5, "verify", "--proof", forged)
		if strings.Contains(text, "neighborsvalue") {
			t.Errorf("%s has the value of a neighbor", change[0])
		}
	}

	// verify --save writes evidence too, and a remembered ledger needs no --verifier-key.
	home, saved := []string{"SCRIBE_ENDPOINT=" + s.URL(""), "XDG_CONFIG_HOME=" + dir}, filepath.Join(dir, "saved")
	for _, step := range []struct {
		code int
		args string
	}{
		{0, "--prefix c/42/ --save " + saved}, {0, "--proof " + saved},
		{0, "c/42/a --latest --save " + saved}, {0, "c/42/a --value two --proof " + saved},
		{5, "c/42/a --value one --proof " + saved}, {5, "c/42/b --proof " + saved},
	} {
		if code, out, errs := e2e.Run(t, home, "scribe", append([]string{"verify"}, strings.Fields(step.args)...)...); code != step.code {
			t.Errorf("verify %s: exit status %d\n%s%s", step.args, code, out, errs)
		}
	}
	s.Put("c/42/x", `{"n":9007199254740993.10}`)
	s.Put("c/42/y", `{"n":0.2}`)
	file, _ = makeStatement(s, "sum.json", "--total", "n")
	wantText(t, s.CLI(0, "verify", "--proof", file, "--verifier-key", key), `"n" = 9007199254740993.30, from 2 of 3 records`)
	wantText(t, s.CLI(0, "verify", "--proof", file, "--verifier-key", key, "--json"), `"sum":"9007199254740993.30"`)
	for args, want := range map[string]string{
		"-o a.json": "--prefix", "--prefix a": "-o FILE", "--prefix a -o a.pdf": ".html or .json",
		"--start b --end a -o a.json": "range is empty", "--prefix a/ -o a.json --to-time=": "--to-time is empty",
		"--prefix a/ -o a.json --from-time 2026-02-01Z --to-time 2026-01-01": "--from-time must be",
		"--prefix a/ -o a.json --to-time 0001-01-01T00:00:00Z":               "--to-time must be after",
	} {
		wantText(t, s.CLI(2, append([]string{"evidence"}, strings.Fields(args)...)...), want)
	}
}

// TestEvidenceAcrossStorage follows one ledger through cold segments, a key rotation, an archive
// reader and a restore.
func TestEvidenceAcrossStorage(t *testing.T) {
	t.Parallel()
	store, large := t.TempDir(), strings.Repeat("v", 300<<10)
	s := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_TIER_DIR=" + store}})
	s.Put("c/42/a", large)
	s.Seal()
	second := s.Put("c/42/b", "two")
	s.Seal()
	s.Put("c/42/c", "three")
	s.Seal()
	s.Evict()
	first, all := s.VerifierKeys()[0], "a="+large+" b=two c=three"
	old, _ := makeStatement(s, "cold.json", "--verifier-key", first)
	wantStatement(t, old, all, "--verifier-key", first)

	s.CLI(0, "signing", "rotate", "--overlap", "1h")
	s.CLI(0, "signing", "rotate", "--overlap", "0s")
	file, _ := makeStatement(s, "rotated.json", "--verifier-key", first, "--as-of-time", second.Time)
	key := s.VerifierKeys()[0]
	wantStatement(t, file, "a="+large+" b=two", "--verifier-key", key)
	wantStatement(t, file, "a="+large+" b=two", "--verifier-key", first)
	wantStatement(t, file, "a="+large+" b=two", "--fingerprint", client.Fingerprint(first))
	s.CLI(1, "verify", "--proof", old, "--verifier-key", key)
	proof := filepath.Join(t.TempDir(), "proof")
	s.CLI(0, "verify", "c/42/b", "--verifier-key", first, "--save", proof)
	s.CLI(0, "verify", "--proof", proof, "--verifier-key", first)
	s.Put("c/42/d", "four") // in the last segment, which the archive cannot prove
	s.Seal()
	s.Publish()
	s.Stop()

	reader := e2e.Start(t, e2e.Options{Args: []string{"--read-only", "--bucket", store}})
	wantText(t, reader.CLI(1, "evidence", "--prefix", "c/42/", "-o", "a.json"), "proof_unavailable", "--neighbors")
	file, _ = makeStatement(reader, "reader.json", "--verifier-key", first, "--neighbors")
	wantStatement(t, file, all, "--verifier-key", key)
	wantText(t, reader.CLI(1, "evidence", "--prefix", "c/", "--neighbors", "-o", "a.json", "--to-time", time.Now().Format(time.RFC3339Nano)),
		"the archive ends too early", "the latest provable time is")
	file, notes := makeStatement(s, "bucket.json", "--bucket", store, "--neighbors")
	wantText(t, notes, "the archive may have newer records", "the file reveals")
	wantStatement(t, file, all, "--verifier-key", key)

	restored := e2e.Start(t, e2e.Options{Args: []string{"--restore-from", store}})
	file, _ = makeStatement(restored, "restored.json")
	wantStatement(t, file, all+" d=four", "--verifier-key", restored.VerifierKeys()[0])
	wantStatement(t, old, all, "--verifier-key", first)
}

// TestEvidenceDuringWrites checks that evidence has every acknowledged write, while other writes
// cause seals and compactions.
func TestEvidenceDuringWrites(t *testing.T) {
	t.Parallel()
	s := e2e.Start(t, e2e.Options{Env: e2e.SmallFiles()})
	s.Put("a", "")
	c, err := client.New([]string{s.URL("")}, client.Options{Verifiers: s.VerifierKeys()})
	if err != nil {
		t.Fatal(err)
	}
	var others sync.WaitGroup
	defer others.Wait()
	for i := range 40 {
		others.Go(func() {
			if _, err := c.Put(t.Context(), fmt.Sprint("other/", i), make([]byte, 60<<10), client.PutOptions{}); err != nil {
				t.Error(err)
			}
		})
		s.Put(fmt.Sprint("c/42/", i%3), fmt.Sprint(i))
		f, err := c.MakeEvidence(t.Context(), client.EvidenceOptions{Prefix: "c/42/", History: true})
		if err != nil || len(f.Records) != i+1 {
			t.Fatalf("after %d writes: %+v, %v", i+1, f, err)
		}
	}
}

// TestEvidenceInAProtectedCluster requests evidence from a follower, with a witness and with
// different access keys.
func TestEvidenceInAProtectedCluster(t *testing.T) {
	t.Parallel()
	witness := e2e.NewCosigner(t)
	_, policy, _ := strings.Cut(witness.Env, "=")
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: []string{witness.Env}})
	leader := c.Leader()
	follower := c.Except(leader)[0].Process
	k := e2e.Protect(t, leader.Process, follower)
	k.Add("auditor", "--role", "auditor")
	k.Add("near", "--role", "reader", "--prefix", "c/42/", "--neighbor-proofs")
	k.Add("far", "--role", "reader", "--prefix", "c/42/")
	key := leader.VerifierKeys()[0]

	leader.Put("c/42/a", "one")
	file, _ := makeStatement(follower, "near.html", "--access-key-file", k.File("near"), "--verifier-key", key, "--policy", policy)
	wantStatement(t, file, "a=one", "--verifier-key", key, "--policy", policy)
	wantText(t, follower.CLI(0, "verify", "--proof", file, "--verifier-key", key), "north; not verified without --policy")

	denied := func(name, prefix string, args ...string) string {
		return follower.CLI(1, append([]string{"evidence", "--prefix", prefix, "-o", "a.json", "--access-key-file", k.File(name)}, args...)...)
	}
	for name, form := range map[string]string{"far": "--neighbors=false", "near": "--neighbors"} {
		file, _ = makeStatement(follower, "own.json", "--access-key-file", k.File(name), "--verifier-key", key, form)
		wantStatement(t, file, "a=one", "--verifier-key", key)
	}
	wantText(t, denied("far", "c/42/", "--neighbors"), "neighbor_proofs")
	wantText(t, denied("near", "c/"), "beyond the prefixes")
	wantText(t, denied("near", "scribe/"), "beyond the prefixes")
	wantText(t, denied("auditor", "c/42/"), "add --no-values")
	file, _ = makeStatement(follower, "auditor.json", "--access-key-file", k.File("auditor"), "--no-values", "--as-of-time", leader.Put("x", "").Time)
	wantStatement(t, file, "a=", "--verifier-key", key)
}
