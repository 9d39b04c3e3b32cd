package diag

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"strings"
	"testing"
	"time"
)

func logOf(t *testing.T, r *Recorder) string {
	t.Helper()
	b, _, err := r.Part(t.Context(), "log", 0)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestTheNewestLinesAreKept(t *testing.T) {
	r := NewRecorder()
	for i := range 3000 {
		fmt.Fprintf(r, "line %01000d\n", i)
	}
	fmt.Fprintln(r, strings.Repeat("x", 2*MaxLogBytes))
	if log := logOf(t, r); len(log) > MaxLogBytes || len(log) < MaxLogBytes-1010 || !strings.HasPrefix(log, "line ") || !strings.Contains(log, "02999\nxx") {
		t.Errorf("%d bytes are kept, from %.20q on", len(log), log)
	}
}

func TestLinesHaveNoSecrets(t *testing.T) {
	r := NewRecorder()
	r.Configure("", []string{"hushreplaced"})
	r.Configure("", []string{"", "start", "starthush", `a"hush/+\`})
	for _, log := range []*slog.Logger{slog.New(slog.NewTextHandler(r, nil)), slog.New(slog.NewJSONHandler(r, nil))} {
		for _, secret := range []string{"hushreplaced", "starthush", `a"hush/+\`, url.QueryEscape(`a"hush/+\`), "scribe_" + strings.Repeat("hush", 13),
			"PRIVATE+KEY+example.com/l+01+hush", "-----BEGIN EC PRIVATE KEY-----\nhush\n-----END", "https://me:hush@example.com"} {
			log.Info("failed", "error", secret, "rest", "kept")
		}
	}
	fmt.Fprintln(r, strings.Repeat("x", maxLineBytes-6)+"hushreplaced")
	if log := logOf(t, r); strings.Contains(log, "hush") || strings.Count(log, "kept") != 16 {
		t.Error(log)
	}
}

func TestOneProfileAtATime(t *testing.T) {
	r := NewRecorder()
	_, err := r.takeProfile(func(*bytes.Buffer) error {
		_, _, err := r.Part(t.Context(), "heap", 0)
		return err
	})
	if !errors.Is(err, ErrBusy) {
		t.Errorf("during another profile: %v", err)
	}
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	if b, _, err := r.Part(gone, "cpu", time.Hour); err != nil || len(b) == 0 {
		t.Errorf("with a canceled context: %d bytes, %v", len(b), err)
	}
}
