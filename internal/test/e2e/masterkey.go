package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// A MasterKeyFile is the path of an erasure.master_key_file.
type MasterKeyFile string

const MasterKeyVariable = "SCRIBE_ERASURE_MASTER_KEY_FILE="

func NewMasterKeyFile(t testing.TB) MasterKeyFile {
	f := MasterKeyFile(filepath.Join(t.TempDir(), "master.key"))
	f.write(t, strings.Repeat("A", 43))
	return f
}

func (f MasterKeyFile) Env() string { return MasterKeyVariable + string(f) }

func (f MasterKeyFile) write(t testing.TB, keys ...string) {
	if err := os.WriteFile(string(f), []byte(strings.Join(keys, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
}

// AddKey puts a new key above the first one, and has a node load the file.
func (f MasterKeyFile) AddKey(s *Process) {
	f.write(s.T, strings.Repeat("E", 43), strings.Repeat("A", 43))
	s.Signal(syscall.SIGHUP)
	s.AwaitLine("loaded the master keys")
}
