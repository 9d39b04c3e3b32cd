package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Startup and --check-config reject the same policy files, and report where the error is.
func TestPolicyIsCheckedAtStartup(t *testing.T) {
	// A test key from C2SP tlog-witness implementations.
	const key = "example.com/witness+aa8d17b7+BOkzcH4ONsMPAdlLXYHnQto3NnnYjrD4X5Wcz4C4O5kq"
	dir := t.TempDir()
	for name, c := range map[string]struct {
		text string
		mode os.FileMode
		want string // empty for a valid policy
	}{
		"good":        {"quorum none\n", 0o644, ""},
		"Windows":     {"\ufeffquorum none\r\n", 0o644, ""},
		"writable":    {"quorum none\n", 0o664, "can be changed by others (mode 0664)"},
		"no quorum":   {"# nothing\n", 0o600, "no quorum: witness.policy_file: the policy has no quorum line"},
		"a bad line":  {"\nquorum all\n", 0o600, `a bad line:2: witness.policy_file: no earlier line defines the witness or group "all"`},
		"key of none": {"witness w " + key + "\nquorum w\n", 0o600, "key of none:1: witness.policy_file: witness \"w\": the key's name, id and key data do not match"},
		"missing":     {"", 0, "missing does not exist"},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(dir, name)
			if c.mode != 0 {
				if err := os.WriteFile(file, []byte(c.text), c.mode); err != nil {
					t.Fatal(err)
				}
				if err := os.Chmod(file, c.mode); err != nil { // override the umask
					t.Fatal(err)
				}
			}
			environ := []string{"SCRIBE_WITNESS_POLICY_FILE=" + file, "SCRIBE_DATA_DIR=" + filepath.Join(dir, "data"),
				"SCRIBE_LISTEN_ADDR=127.0.0.1:0", "SCRIBE_RAFT_ADDR=127.0.0.1:0"}
			modes := [][]string{{"--check-config"}, nil}
			if c.want == "" {
				modes = modes[:1]
			}
			for _, args := range modes {
				var out, errs bytes.Buffer
				code := run(args, environ, &out, &errs)
				if (code == 0) != (c.want == "") || !strings.Contains(errs.String(), c.want) || code != 0 && code != exitConfiguration {
					t.Errorf("%v: exit status %d: %s%s", args, code, out.String(), errs.String())
				}
			}
			if _, err := os.Stat(filepath.Join(dir, "data")); err == nil {
				t.Error("rejected startup created a data directory")
			}
		})
	}
}
