package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestCerts checks that the commands report the files they create, and that a rejected command
// prints one line and changes nothing.
func TestCerts(t *testing.T) {
	_, c := newTestCLI(t)
	dir := filepath.Join(t.TempDir(), "ca")
	in := func(args ...string) []string { return append(append([]string{"certs"}, args...), "--dir", dir) }
	if out := c.mustRun(in("ca")...); !strings.HasPrefix(out, filepath.Join(dir, "ca.pem")+" and ") {
		t.Errorf("%q", out)
	}
	if out := c.mustRun(in("node", "n1", "10.0.0.1", "--json")...); !strings.Contains(out, `"key_file":"`+filepath.Join(dir, "n1-key.pem")) {
		t.Errorf("%q", out)
	}
	c.mustRun(in("client", "orders", "--days", "7")...)
	before, err := os.ReadFile(filepath.Join(dir, "n1.pem"))
	if err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		args    string
		code    int
		wantErr string
	}{
		{"node n1 10.0.0.2", exitFailure, "--overwrite"},
		{"ca", exitFailure, "--overwrite"},
		{"node n2", exitUsage, "arg"},
		{"node n2 10.0.0.1:8001", exitFailure, "without a port"},
		{"client a/b", exitFailure, "used as a file name"},
		{"client x --days 0", exitUsage, "--days must be"},
		{"client x --days 99999999", exitUsage, "--days must be"},
	} {
		code, _, errs := c.run(in(strings.Fields(tc.args)...)...)
		if code != tc.code || strings.Count(errs, "\n") != 1 || !strings.Contains(errs, tc.wantErr) {
			t.Errorf("%s: exit status %d, %q", tc.args, code, errs)
		}
	}
	if after, err := os.ReadFile(filepath.Join(dir, "n1.pem")); err != nil || string(after) != string(before) {
		t.Errorf("a rejected command changed a certificate (%v)", err)
	}
}
