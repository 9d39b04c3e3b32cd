package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/server/config"
)

func TestDebugLogRedactsSecretFile(t *testing.T) {
	c := config.Default()
	c.Cluster.SecretFile = filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(c.Cluster.SecretFile, []byte("the-new-one\r\n\nthe-old-one\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	l, err := newLogging(c, newLogQueue(c.Log, io.Discard))
	if err != nil {
		t.Fatal(err)
	}
	l.Info("the-old-one and the-new-one")
	if log, _, err := l.recent.Part(t.Context(), "log", 0); err != nil || !strings.Contains(string(log), "[redacted] and [redacted]") {
		t.Errorf("%s, %v", log, err)
	}
}
