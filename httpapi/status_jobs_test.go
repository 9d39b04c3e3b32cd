package httpapi

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
)

func TestFailingJobsDoNotChangeReadiness(t *testing.T) {
	m := newModel()
	keys := protectModel(t, m)
	m.status.Problems = []condition.Report{{Code: condition.JobFailing, Message: "cannot a"}}
	ofProcess := []condition.Report{{Code: condition.JobFailing, Message: "cannot b"}}
	api := New(Options{Backend: serving(m), SharedSettings: map[string]string{"access.read_log_file": "set"},
		FailingJobs: func() []condition.Report { return ofProcess }})
	wantHealth := func(parts ...string) {
		t.Helper()
		doRequest(api, "GET /readyz", "").wantStatus(t, 200)
		body := doRequest(api, "GET /health", "", bearer(keys["maintainer"])).wantStatus(t, 200).body
		for _, part := range parts {
			if !strings.Contains(body, part) {
				t.Errorf("/health lacks %s: %s", part, body)
			}
		}
	}
	wantHealth(`"status":"ok"`, `"failing_jobs":["cannot a","cannot b"]`, `"settings":{"access.read_log_file":"set"}`)

	public := doRequest(api, "GET /health", "", bearer(keys["writer"])).body
	if strings.Contains(public, "cannot") || strings.Contains(public, "read_log") {
		t.Errorf("a writer sees %s", public)
	}

	m.status.Problems = []condition.Report{{Code: condition.ArchiveUnreadable, Message: "in Glacier"}}
	wantHealth(`"status":"degraded"`, `"code":"archive_unreadable"`)
}
