package doctor

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
)

// TestAskMembers diagnoses a cluster in which node 2 is short of space and node 3 hangs.
func TestAskMembers(t *testing.T) {
	relay := func(ctx context.Context, id uint64, path string) ([]byte, error) {
		switch {
		case id == 3:
			<-ctx.Done()
			return nil, ctx.Err()
		case path == "/metrics":
			return fmt.Appendf(nil, `{"disk":{"free_bytes":%d,"reserve_bytes":%d}}`, (5-id*2)<<30, 1<<30), nil
		}
		return fmt.Appendf(nil, `{"status":"ok","node_id":%d,"cluster_id":"c","role":"any","leader":1,"members":[
			{"node_id":1,"http_addr":"a:1","voter":true,"healthy":true},
			{"node_id":2,"http_addr":"b:1","voter":true,"healthy":true},
			{"node_id":3,"http_addr":"c:1","voter":true}]}`, id), nil
	}
	synctest.Test(t, func(t *testing.T) {
		report := Diagnose(AskMembers(t.Context(), relay, 2, "https"))
		if report.Status != Warning || report.Answered != 2 || len(report.Findings) != 2 {
			t.Fatalf("report:\n%s", report)
		}
		for _, want := range []string{"node 3: https://c:1: no response within 3s", "node 2: 1024 MiB are free"} {
			if !strings.Contains(report.String(), want) {
				t.Errorf("the report lacks %q:\n%s", want, report)
			}
		}
	})
}
