package client

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func TestReadKey(t *testing.T) {
	for name, tc := range map[string]struct {
		text    string
		mode    os.FileMode
		wantErr string // empty if reading succeeds
	}{
		"own":      {testKey + "\n", 0o600, ""},
		"mounted":  {testKey, 0o440, ""},
		"everyone": {testKey, 0o644, "chmod 600"},
		"group":    {testKey, 0o620, "chmod 600"},
		"empty":    {"\n", 0o600, "is empty, but must contain only an access key; save"},
		"touched":  {"", 0o644, "is empty"},
		"two":      {testKey + "\n" + testKey, 0o600, "must contain only an access key"},
		"pem":      {"-----BEGIN PRIVATE KEY-----\nabc\n", 0o644, "must contain only an access key"},
		"long":     {testKey + strings.Repeat("a", maxKeyBytes), 0o600, "must contain only an access key"},
	} {
		file := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(file, []byte(tc.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(file, tc.mode); err != nil {
			t.Fatal(err)
		}
		key, err := ReadKey(file)
		switch {
		case tc.wantErr == "chmod 600" && runtime.GOOS == "windows":
		case tc.wantErr == "" && (err != nil || key != testKey):
			t.Errorf("%s: %q, %v", name, key, err)
		case tc.wantErr != "" && (err == nil || !strings.Contains(err.Error(), tc.wantErr) || !strings.Contains(err.Error(), file) ||
			strings.Contains(err.Error(), "abcdef")):
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := ReadKey(filepath.Join(t.TempDir(), "none")); err == nil || !strings.Contains(err.Error(), "does not exist") {
		t.Error(err)
	}
	if _, err := ReadKey(testKey); err == nil || strings.Contains(err.Error(), "abcdef") {
		t.Errorf("a key in place of its file: %v", err)
	}
}
