package main

import (
	"io"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/server/config"
)

func TestStalledLogReaderDoesNotBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := config.Default()
		c.Log.Format = "json"
		r, w := io.Pipe()
		stderr := newLogQueue(c.Log, w)
		l, err := newLogging(c, stderr)
		if err != nil {
			t.Fatal(err)
		}
		for range 300 {
			l.Warn(strings.Repeat("x", 4096))
		}
		l.Info("stopped")
		go func() {
			stderr.Flush()
			w.Close()
		}()
		log, _ := io.ReadAll(r)
		if !strings.HasSuffix(string(log), `"msg":"stopped"}`+"\n") || !strings.Contains(string(log), `stalled","count":`) {
			t.Errorf("the log lacks its last line or the number of dropped lines")
		}
	})
}

func TestStalledAuditFileDoesNotBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newAudit(t, filepath.Join(t.TempDir(), "audit.log"))
		synctest.Wait()
		r, w := io.Pipe()
		defer func() {
			_ = r.Close()
			<-f.done // The writer would create its file again while the directory is being removed.
		}()
		f.out = w
		for range auditQueueSize {
			f.recordEvent(httpapi.AuditEvent{Time: time.Now(), Event: httpapi.AuditRefused})
			time.Sleep(time.Second)
		}
		queued := len(f.events)
		if f.recordEvent(httpapi.AuditEvent{Event: httpapi.AuditKey, Principal: "op"}); len(f.events) != queued+1 {
			t.Error("rejections crowd out the event of an operator")
		}
		if got := f.healthMessage(); !strings.Contains(got, "has not returned") {
			t.Errorf("health: %q", got)
		}
		f.close()
	})
}
