package api

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestInvalidConfiguration expects exit status 2 and one line that names the source, the key and
// the valid values.
func TestInvalidConfiguration(t *testing.T) {
	dir := t.TempDir()
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	for _, c := range []struct {
		args       []string
		env        []string
		wantOutput []string
	}{
		{args: []string{"--data-dri", "x"}, wantOutput: []string{"--data-dri", "--data-dir"}},
		{args: []string{"--node-id", "zero"}, wantOutput: []string{"--node-id", "zero", "whole number"}},
		{args: []string{"--node-id"}, wantOutput: []string{"--node-id", "needs a value"}},
		{args: []string{"--node-id", "0"}, wantOutput: []string{"--node-id"}},
		{args: []string{"--listen", "nowhere"}, wantOutput: []string{"--listen", "nowhere", "host:port"}},
		{args: []string{"--log-level", "loud"}, wantOutput: []string{"--log-level", "loud", "debug"}},
		{args: []string{"stray"}, wantOutput: []string{"stray"}},
		{args: []string{"--initial-cluster", "1=a:1,1=b:2"}, wantOutput: []string{"--initial-cluster"}},
		{env: []string{"SCRIBE_FOO=1"}, wantOutput: []string{"environment", "SCRIBE_FOO"}},
		{env: []string{"SCRIBE_LISTEN_ADR=x"}, wantOutput: []string{"SCRIBE_LISTEN_ADR", "SCRIBE_LISTEN_ADDR"}},
		{env: []string{"SCRIBE_STORAGE_SEAL_BYTES=big"}, wantOutput: []string{"SCRIBE_STORAGE_SEAL_BYTES", "big", "64MiB"}},
		{env: []string{"SCRIBE_DATA_DIR=a", "SCRIBE_NODE_DATA_DIR=b"}, wantOutput: []string{"SCRIBE_DATA_DIR", "SCRIBE_NODE_DATA_DIR"}},
		{args: []string{"--config", filepath.Join(dir, "absent.toml")}, wantOutput: []string{"absent.toml", "--config"}},
		{env: []string{"SCRIBE_CONFIG=" + filepath.Join(dir, "absent.toml")}, wantOutput: []string{"absent.toml"}},
		{args: []string{"--config", dir}, wantOutput: []string{dir}},
		{args: []string{"--config", file("no.toml", "this is no TOML\n")}, wantOutput: []string{"no.toml:1"}},
		{args: []string{"--config", file("key.toml", "[limits]\nmax_key_bytes = 5\nmax_keybytes = 5\n")},
			wantOutput: []string{"key.toml:3", "limits.max_keybytes", "limits.max_key_bytes"}},
		{args: []string{"--config", file("section.toml", "[storge]\nseal_bytes = 5\n")}, wantOutput: []string{"section.toml:", "storge"}},
		{args: []string{"--config", file("value.toml", "[log]\n\nlevel = \"loud\"\n")}, wantOutput: []string{"value.toml:3", "log.level", "debug"}},
		{args: []string{"--config", file("type.toml", "[node]\nid = \"one\"\n")}, wantOutput: []string{"type.toml:2", "node.id"}},
		{args: []string{"--config", file("high.toml", "[limits]\nmax_value_bytes = \"65MiB\"\n")},
			wantOutput: []string{"high.toml:2", "limits.max_value_bytes", "64MiB"}},
	} {
		for _, check := range []bool{true, false} {
			args := c.args
			if check {
				args = append([]string{"--check-config"}, args...)
			}
			code, stdout, stderr := e2e.Run(t, c.env, "scribe-node", args...)
			if code != 2 || stdout != "" || strings.Count(stderr, "\n") != 1 || !strings.HasPrefix(stderr, "scribe-node: ") {
				t.Errorf("%v %v: exit status %d, output %q, errors %q", c.env, args, code, stdout, stderr)
			}
			for _, text := range c.wantOutput {
				if !strings.Contains(stderr, text) {
					t.Errorf("%v %v: the error does not contain %q: %s", c.env, args, text, stderr)
				}
			}
		}
	}
}

// TestLogFile checks that logs go to the configured file and that an unwritable file prevents
// startup.
func TestLogFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "logs", "scribe.log")
	s := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_LOG_FILE=" + file, "SCRIBE_LOG_FORMAT=json"}})
	s.Stop()
	b, err := os.ReadFile(file)
	if err != nil || !strings.Contains(string(b), `"msg":"stopped"`) {
		t.Errorf("the log file holds %q, %v", b, err)
	}
	dir := t.TempDir()
	code, _, stderr := e2e.Run(t, []string{"SCRIBE_LOG_FILE=" + dir}, "scribe-node")
	if code != 2 || strings.Count(stderr, "\n") != 1 || !strings.Contains(stderr, "log.file") || !strings.Contains(stderr, dir) {
		t.Errorf("a log file that is a directory: exit status %d, %q", code, stderr)
	}
}

// TestPrecedence checks that flags override the environment, which overrides the file.
func TestPrecedence(t *testing.T) {
	file := filepath.Join(t.TempDir(), "scribe.toml")
	if err := os.WriteFile(file, []byte("[node]\nid = 5\n[limits]\nmax_key_bytes = 5\nmax_value_bytes = 50\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_CONFIG=" + file, "SCRIBE_NODE_ID=6", "SCRIBE_LIMITS_MAX_KEY_BYTES=6"},
		Args: []string{"--node-id=7"}})
	if id := s.Status().NodeID; id != 7 {
		t.Errorf("node id %d", id)
	}
	s.Put("123456", "x")
	s.Do("PUT", "/v1/kv/1234567", nil).WantProblem(400, "key_too_long")
	s.Do("PUT", "/v1/kv/k", make([]byte, 51)).WantProblem(413, "value_too_large")
}

// TestPrintOnlyModes checks the flags that print something and exit.
func TestPrintOnlyModes(t *testing.T) {
	for _, args := range [][]string{{"--version"}, {"--help"}, {"--check-config"}, {"--help", "--node-id", "3"}} {
		code, stdout, stderr := e2e.Run(t, nil, "scribe-node", args...)
		if code != 0 || stdout == "" || stderr != "" {
			t.Errorf("%v: exit status %d, output %q, errors %q", args, code, stdout, stderr)
		}
	}
}
