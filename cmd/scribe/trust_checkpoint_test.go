package main

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/sign"
)

func newSignedCLI(t *testing.T) (*ledgerServer, *testCLI, func(name string) string) {
	l, c := newTestCLI(t)
	var err error
	if l.key, err = sign.NewKey("ledger.test", strings.NewReader(strings.Repeat("scribe", 9))); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	return l, c, func(name string) string { return filepath.Join(dir, name) }
}

func TestCheckpointIsPipeable(t *testing.T) {
	l, c, _ := newSignedCLI(t)
	if out := c.mustRun("checkpoint"); out != l.checkpoint() {
		t.Errorf("%q", out)
	}
	if out := c.mustRun("checkpoint", "--verifier-key"); out != l.key.Verifier()+"\n" {
		t.Errorf("%q", out)
	}
	var doc struct {
		Size uint64 `json:"tree_size"`
		Note string `json:"checkpoint"`
		Keys []string
	}
	if err := json.Unmarshal([]byte(c.mustRun("checkpoint", "--json")), &doc); err != nil || doc.Size != 5 || doc.Note != l.checkpoint() {
		t.Errorf("%+v, %v", doc, err)
	}
	if err := json.Unmarshal([]byte(c.mustRun("checkpoint", "--verifier-key", "--json")), &doc); err != nil || len(doc.Keys) != 1 {
		t.Errorf("%+v, %v", doc, err)
	}
	l.key = nil
	if code, out, _ := c.run("checkpoint"); code != exitFailure || out != "" {
		t.Errorf("nothing is signed: exit %d, %q", code, out)
	}
}

func TestPortableProofOffline(t *testing.T) {
	l, c, file := newSignedCLI(t)
	if err := os.WriteFile(file("key"), []byte(c.mustRun("checkpoint", "--verifier-key")), 0o600); err != nil {
		t.Fatal(err)
	}
	out := c.mustRun("verify", "a", "--verifier-key", file("key"), "--save", file("a.tlog-proof"), "--save-value", file("value"))
	if strings.Contains(out, "not checked") || !strings.Contains(out, "ok    signature   by ledger.test+") ||
		!strings.Contains(out, "\nverified: entry 4 of a") {
		t.Errorf("%q", out)
	}

	c.env[endpointEnv] = "http://127.0.0.1:1" // no server from here on
	out = c.mustRun("verify", "--proof", file("a.tlog-proof"), "--verifier-key", l.key.Verifier(), "--value", "@"+file("value"))
	for _, want := range []string{"written 1970-01-01T00:00:00.000001Z", "2 bytes hash to", "\nverified: entry 4 of a is in the ledger of 5 entries"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q lacks %q", out, want)
		}
	}
	var doc struct {
		Verified, Signed bool
		Written          struct{ Time string }
	}
	out = c.mustRun("verify", "a", "--proof", file("a.tlog-proof"), "--verifier-key", file("key"), "--json")
	if err := json.Unmarshal([]byte(out), &doc); err != nil || !doc.Verified || !doc.Signed || doc.Written.Time == "" {
		t.Errorf("%s, %v", out, err)
	}

	proof, err := os.ReadFile(file("a.tlog-proof"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file("forged"), []byte(strings.Replace(string(proof), "index 4", "index 3", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	other, err := sign.NewKey("ledger.test", strings.NewReader(strings.Repeat("others", 9)))
	if err != nil {
		t.Fatal(err)
	}
	key, saved := l.key.Verifier(), file("a.tlog-proof")
	for _, tc := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"--proof", file("forged"), "--verifier-key", key}, exitCorrupt, "invalid proof"},
		{[]string{"--proof", saved, "--verifier-key", other.Verifier()}, exitFailure, "NOT verified"},
		{[]string{"--proof", saved, "--verifier-key", key, "--value", "v5"}, exitCorrupt, "value"},
		{[]string{"b", "--proof", saved, "--verifier-key", key}, exitCorrupt, "for key a, not b"},
		{[]string{"--proof", file("value"), "--verifier-key", key}, exitCorrupt, "does not begin with"},
		{[]string{"--proof", file("none"), "--verifier-key", key}, exitFailure, "no such file"},
		{[]string{"--proof", saved}, exitUsage, "requires --verifier-key"},
		{[]string{"--proof", saved, "--verifier-key", file("none")}, exitUsage, "scribe checkpoint --verifier-key"},
		{[]string{"--proof", saved, "--verifier-key", file("value")}, exitFailure, "not a verifier key"},
		{[]string{"--proof", saved, "--verifier-key", key, "--state", file("s")}, exitUsage, "state"},
		{[]string{"--proof", saved, "--verifier-key", key, "a", "b"}, exitUsage, "arg"},
	} {
		if code, out, stderr := c.run(append([]string{"verify"}, tc.args...)...); code != tc.code || !strings.Contains(stderr, tc.want) ||
			strings.Contains(out, "verified:") {
			t.Errorf("%v: exit %d, want %d; %q lacks %q; printed %q", tc.args, code, tc.code, stderr, tc.want, out)
		}
	}
	if _, _, stderr := c.run("verify", "--proof", saved, "--verifier-key", l.key.Secret()); strings.Contains(stderr, l.key.Secret()[20:]) || !strings.Contains(stderr, "private") {
		t.Errorf("%q", stderr)
	}
}

func TestPolicyOfWitnesses(t *testing.T) {
	l, c, file := newSignedCLI(t)
	write := func(name, text string) string {
		if err := os.WriteFile(file(name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return file(name)
	}
	enough := write("enough", "log "+l.key.Verifier()+"\nquorum none\n")
	c.mustRun("verify", "a", "--policy", enough, "--save", file("proof"))
	if out := c.mustRun("verify", "--proof", file("proof"), "--policy", enough); !strings.Contains(out, "ok    policy") {
		t.Errorf("%q", out)
	}
	if code, _, stderr := c.run("verify", "a", "--policy", write("bare", "quorum none\n")); code != exitUsage || !strings.Contains(stderr, "--verifier-key") {
		t.Errorf("exit %d, %q", code, stderr)
	}
	c.mustRun("verify", "a", "--policy", file("bare"), "--verifier-key", l.key.Verifier())
	if code, _, stderr := c.run("verify", "a", "--policy", write("odd", "quorum nobody\n")); code != exitFailure || !strings.Contains(stderr, "line 1") {
		t.Errorf("exit %d, %q", code, stderr)
	}
	// The key of a witness that has not cosigned, in C2SP tlog-cosignature format.
	public := append([]byte{4}, make([]byte, 32)...)
	id := sha256.Sum256(append([]byte("w.example\n"), public...))
	witness := fmt.Sprintf("w.example+%x+%s", id[:4], base64.StdEncoding.EncodeToString(public))
	one := write("one", "log "+l.key.Verifier()+"\nwitness w "+witness+"\nquorum w\n")
	for want, args := range map[int][]string{exitFailure: {"a"}, exitCorrupt: {"--proof", file("proof")}} {
		if code, _, stderr := c.run(append([]string{"verify", "--policy", one}, args...)...); code != want || !strings.Contains(stderr, "w has not signed") {
			t.Errorf("%v: exit %d, %q", args, code, stderr)
		}
	}
}

func TestServerIsCheckedAgainstKey(t *testing.T) {
	l, c, file := newSignedCLI(t)
	key := l.key.Verifier()
	l.key = nil
	if code, _, stderr := c.run("verify", "a", "--verifier-key", key); code != exitCorrupt || !strings.Contains(stderr, "is unsigned") {
		t.Errorf("nothing is signed: exit %d, %q", code, stderr)
	}
	if code, _, stderr := c.run("verify", "a", "--save", file("p")); code != exitFailure || !strings.Contains(stderr, "cannot save the proof") {
		t.Errorf("nothing is signed: exit %d, %q", code, stderr)
	}
	if _, err := os.Stat(file("p")); err == nil {
		t.Error("an unsigned proof was saved")
	}
}
