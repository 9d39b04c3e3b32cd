package embedded

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestWrappedSigningKey(t *testing.T) {
	dir := t.TempDir()
	right := WithMasterKeyCommand("echo", strings.Repeat("A", 43))
	openWrapped := func(opts ...Option) {
		t.Helper()
		c, err := Open(dir, opts...)
		testkit.NoError(t, err)
		testkit.NoError(t, c.Close())
		text, err := os.ReadFile(filepath.Join(dir, "signing-key"))
		if err != nil || strings.Contains(string(text), "PRIVATE") {
			t.Errorf("the signing key is not wrapped: %v", err)
		}
	}
	openWrapped(right, WithWrappedSigningKey())
	for want, option := range map[string]Option{
		"needs the master key":     WithWrappedSigningKey(),
		"master key does not open": WithMasterKeyCommand("echo", strings.Repeat("E", 43)),
		"exit status 1: sealed":    WithMasterKeyCommand("sh", "-c", "echo sealed >&2; false"),
	} {
		if _, err := Open(dir, option); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	openWrapped(right)
}
