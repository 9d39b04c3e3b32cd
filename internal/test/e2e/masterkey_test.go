package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// A masterKeyFile is the path of an erasure.master_key_file.
type masterKeyFile string

const masterKeyVariable = "SCRIBE_ERASURE_MASTER_KEY_FILE="

func newMasterKeyFile(t testing.TB) masterKeyFile {
	f := masterKeyFile(filepath.Join(t.TempDir(), "master.key"))
	f.write(t, strings.Repeat("A", 43))
	return f
}

func masterKeyFileOf(s *process) masterKeyFile {
	for _, variable := range s.cmd.Env {
		if name, ok := strings.CutPrefix(variable, masterKeyVariable); ok {
			return masterKeyFile(name)
		}
	}
	s.t.Fatal("the node has no master key")
	return ""
}

func (f masterKeyFile) env() string { return masterKeyVariable + string(f) }

func (f masterKeyFile) write(t testing.TB, keys ...string) {
	if err := os.WriteFile(string(f), []byte(strings.Join(keys, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
}

// addKey puts a new key above the first one, and has a node load the file.
func (f masterKeyFile) addKey(s *process) {
	f.write(s.t, strings.Repeat("E", 43), strings.Repeat("A", 43))
	s.signal(syscall.SIGHUP)
	s.awaitLine("loaded the master keys")
}
