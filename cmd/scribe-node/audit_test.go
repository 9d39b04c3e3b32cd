package main

import (
	"bufio"
	"encoding/json"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func newAudit(t *testing.T, name string) *auditFile {
	t.Helper()
	f, err := openAudit(name, 1, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// auditLine is a parsed line of the audit file.
type auditLine struct {
	Event     string `json:"event"`
	RequestID string `json:"request_id"`
	Address   string `json:"address"`
	Count     int    `json:"count"`
}

func auditLines(t *testing.T, name string) (lines []auditLine) {
	t.Helper()
	file, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for s := bufio.NewScanner(file); s.Scan(); {
		var l auditLine
		if err := json.Unmarshal(s.Bytes(), &l); err != nil {
			t.Fatalf("%v in %q", err, s.Bytes())
		}
		lines = append(lines, l)
	}
	return lines
}

// TestAuditFile checks that existing content is kept, the file is private, and reopen follows a
// rename.
func TestAuditFile(t *testing.T) {
	name := filepath.Join(t.TempDir(), "logs", "audit.log")
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte("{\"event\":\"before\"}\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	f := newAudit(t, name)
	f.recordEvent(httpapi.AuditEvent{Event: httpapi.AuditKey, Principal: "op", RequestID: "one\ntwo \"three\"", Address: netip.MustParseAddr("10.0.0.1")})
	testkit.Await(t, "the line is written", func() bool { return len(auditLines(t, name)) == 2 })
	if err := os.Rename(name, name+".old"); err != nil {
		t.Fatal(err)
	}
	f.reopen()
	testkit.Await(t, "there is a new file", func() bool { _, err := os.Stat(name); return err == nil })
	f.recordEvent(httpapi.AuditEvent{Event: httpapi.AuditAdmin, Principal: "op"})
	f.close()
	old, fresh := auditLines(t, name+".old"), auditLines(t, name)
	if len(old) != 2 || old[0].Event != "before" || old[1] != (auditLine{"key", "one\ntwo \"three\"", "10.0.0.1", 0}) {
		t.Errorf("the old file: %+v", old)
	}
	if len(fresh) != 1 || fresh[0].Event != "admin" {
		t.Errorf("the new file: %+v", fresh)
	}
	for _, name := range []string{name, name + ".old"} {
		if info, err := os.Stat(name); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v", name, info.Mode(), err)
		}
	}
}

// TestAuditFlood checks that excess rejections are counted, and crowd out neither other addresses
// nor operator actions.
func TestAuditFlood(t *testing.T) {
	name := filepath.Join(t.TempDir(), "audit.log")
	f := newAudit(t, name)
	now := time.Now()
	rejected := func(from string) {
		f.recordEvent(httpapi.AuditEvent{Time: now, Event: httpapi.AuditRefused, Address: netip.MustParseAddr(from)})
	}
	for range 100_000 {
		rejected("10.0.0.1")
	}
	rejected("10.0.0.2")
	for range 500 { // as in an unprotected ledger
		f.recordEvent(httpapi.AuditEvent{Time: now, Event: httpapi.AuditAdmin, Address: netip.MustParseAddr("10.0.0.1")})
	}
	f.recordEvent(httpapi.AuditEvent{Event: httpapi.AuditMember, Principal: "op"})
	f.close()
	counted, others := 0, 0
	lines := auditLines(t, name)
	for _, l := range lines {
		counted += l.Count
		if l.Address == "10.0.0.2" || l.Event == "member" {
			others++
		}
	}
	if len(lines) > 110 || others != 2 || counted+len(lines)-2 != 100_501 {
		t.Errorf("%d lines, %d of others, %d requests counted", len(lines), others, counted)
	}
}

// TestAuditRotation checks that rotated files are limited in number, and that a failed rotation is
// reported without blocking callers.
func TestAuditRotation(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, "logs", "audit.log")
	f := newAudit(t, name)
	defer f.close()
	fill := func() { // writes more than one file holds
		for range 12 {
			for range 300 {
				f.recordEvent(httpapi.AuditEvent{Event: httpapi.AuditAdmin, Principal: "op", RequestID: strings.Repeat("x", 200)})
			}
			testkit.Await(t, "all is written", func() bool { return len(f.events) == 0 })
		}
	}
	for range auditFiles + 3 {
		fill()
	}
	testkit.Await(t, "the oldest files are gone", func() bool {
		files, err := filepath.Glob(filepath.Join(dir, "logs", "*"))
		return err == nil && len(files) == auditFiles+1
	})
	if err := os.Rename(filepath.Dir(name), filepath.Join(dir, "moved")); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Dir(name), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	fill()
	testkit.Await(t, "the fault is reported", func() bool { return strings.Contains(f.healthMessage(), "cannot be written") })
	if lost := testutil.ToFloat64(f.lost); lost == 0 {
		t.Error("no line is counted as lost")
	}
	if err := os.Remove(filepath.Dir(name)); err != nil {
		t.Fatal(err)
	}
	f.recordEvent(httpapi.AuditEvent{Event: httpapi.AuditAdmin, Principal: "op"})
	testkit.Await(t, "the fault is over", func() bool { return f.healthMessage() == "" })
}

func TestDeletedAuditFileIsOpenedAgain(t *testing.T) {
	name := filepath.Join(t.TempDir(), "audit.log")
	f := newAudit(t, name)
	f.recordEvent(httpapi.AuditEvent{Event: httpapi.AuditAdmin, Principal: "op", RequestID: "before"})
	testkit.Await(t, "the first line is written", func() bool { return len(auditLines(t, name)) == 1 })
	testkit.NoError(t, os.Remove(name))
	f.recordEvent(httpapi.AuditEvent{Event: httpapi.AuditAdmin, Principal: "op", RequestID: "after"})
	f.close()
	if lines := auditLines(t, name); len(lines) != 1 || lines[0].RequestID != "after" {
		t.Errorf("the new file has %+v", lines)
	}
}

func TestAuditRejectsUnwritableFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{filepath.Join(file, "audit.log"), t.TempDir(), "/dev/null"} {
		_, err := openAudit(name, 1, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
		if err == nil || !strings.Contains(err.Error(), "access.audit_file: cannot be written") {
			t.Errorf("%s: %v", name, err)
		}
	}
	if f, err := openAudit("", 1, nil, nil); f != nil || err != nil || f.healthMessage() != "" {
		t.Error("an empty file name must not be an error")
	}
}
