package doctor

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// TestFindingsFromHealth gives doctor the JSON fields that each node adds to a healthy response.
func TestFindingsFromHealth(t *testing.T) {
	const (
		unreadable = `"conditions":[{"code":"archive_unreadable","problem":"in Glacier"}]`
		logged     = `"settings":{"access.read_log_file":"set"}`
		unlogged   = `"settings":{"access.read_log_file":"unset"}`
	)
	for name, c := range map[string]struct {
		fields   [3]string
		want     string
		mentions []string
	}{
		"optional jobs": {
			[3]string{`"failing_jobs":["cannot a","cannot b"],"conditions":[{"code":"job_failing","problem":"cannot a"}]`},
			"notice A background job keeps failing;", []string{"cannot a", "cannot b"}},
		"the jobs of a failed node": {
			[3]string{1: `"status":"failed","code":"disk_error","detail":"broken","failing_jobs":["cannot a"]`},
			"warning A damaged disk;", nil},
		"an unreadable archive": {
			[3]string{`"status":"degraded","code":"archive_unreadable","detail":"in Glacier",` + unreadable},
			"warning The archive is unreadable;", []string{"in Glacier", "Delete no object"}},
		"an unreadable archive after another fault": {
			[3]string{`"status":"degraded","code":"audit_gap","detail":"a gap",` + unreadable},
			"warning The audit file has gaps;warning The archive is unreadable;", nil},
		"an informational code of a later version": {
			[3]string{`"conditions":[{"code":"new","problem":"odd"}]`}, "notice Any other fault;", []string{"odd"}},
		"a delete marker": {
			[3]string{`"status":"degraded","code":"segment_hidden","detail":"object of segment 0-9: hidden","damaged":[` +
				`{"segment":"0-9","what":"object","code":"segment_hidden","problem":"hidden","remedy":"aws --version-id m1"}]`},
			"warning A delete marker hides a segment;", []string{"aws --version-id m1", "key store"}},
		"a member without a read log": {
			[3]string{logged, logged, unlogged},
			"warning Members have different settings;", []string{"node 3: access.read_log_file is unset"}},
		"equal settings":      {[3]string{unlogged, unlogged, unlogged}, "", nil},
		"an older member too": {[3]string{logged, logged}, "", nil},
	} {
		f := healthy()
		for i, fields := range c.fields {
			if err := json.Unmarshal([]byte("{"+fields+"}"), f.Nodes[i].Health); err != nil {
				t.Fatal(name, err)
			}
		}
		report, got := Diagnose(*f), ""
		for _, finding := range report.Findings {
			got += fmt.Sprintf("%s %s;", finding.Urgency, finding.Heading)
		}
		if got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
		for _, text := range c.mentions {
			if !strings.Contains(fmt.Sprint(report.Findings), text) {
				t.Errorf("%s: the report lacks %q:\n%s", name, text, report)
			}
		}
	}
}
