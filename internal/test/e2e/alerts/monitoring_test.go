package alerts

import (
	"encoding/json"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

const (
	rulesFile     = "deploy/prometheus/alerts.yml"
	ruleTestsFile = "deploy/prometheus/alerts_test.yml"
	dashboardFile = "deploy/grafana/scribe.json"
	alertsPage    = "docs/alerts.md"
)

func repositoryFile(t *testing.T, name string) string { return e2e.ReadFiles(t, name)[name] }

// An alertRule is a rule from the shipped rules file.
type alertRule struct{ name, expr, wait, severity, runbook string }

func alertRules(t *testing.T) (rules []alertRule) {
	fields := regexp.MustCompile(`(?s)^(\w+)\s+expr: (.*?)\s+(?:for: (\w+)\s+)?labels: \{severity: (\w+)\}.*runbook_url: (\S+)`)
	for _, text := range strings.Split(repositoryFile(t, rulesFile), "- alert: ")[1:] {
		m := fields.FindStringSubmatch(text)
		if m == nil {
			t.Fatalf("a rule must have expr, for, severity and runbook_url, in this order:\n%s", text)
		}
		rules = append(rules, alertRule{m[1], m[2], m[3], m[4], m[5]})
	}
	if len(rules) == 0 {
		t.Fatalf("%s has no rules", rulesFile)
	}
	return rules
}

func dashboardQueries(t *testing.T) (queries []string) {
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	if err := json.Unmarshal([]byte(repositoryFile(t, dashboardFile)), &dashboard); err != nil || len(dashboard.Panels) == 0 {
		t.Fatalf("%s has no panels: %v", dashboardFile, err)
	}
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			queries = append(queries, target.Expr)
		}
	}
	return queries
}

// TestMonitoringCoversEveryAlert checks that each alert has a table row and a section in the docs,
// a rule test and a drill.
func TestMonitoringCoversEveryAlert(t *testing.T) {
	page, tests, rules, drills := repositoryFile(t, alertsPage), repositoryFile(t, ruleTestsFile), alertRules(t), ""
	for _, source := range e2e.ReadFiles(t, "internal/test/e2e/alerts/*_test.go") {
		drills += source
	}
	for _, r := range rules {
		anchor := "#" + strings.ToLower(r.name)
		row := regexp.MustCompile(anchor + `\) \| ` + r.severity + ` \|.*\| ` + r.wait + `–? \|\n`)
		for what, has := range map[string]bool{
			"row with its severity and duration": row.MatchString(page),
			"section":                            strings.Contains(page, "\n### "+r.name+"\n"),
			"link to its section":                strings.HasSuffix(r.runbook, alertsPage+anchor),
			"rule test":                          strings.Contains(tests, `alertname="`+r.name+`"`),
			"drill":                              strings.Contains(drills, `.respond("`+r.name+`"`),
		} {
			if !has {
				t.Errorf("%s has no %s", r.name, what)
			}
		}
	}
	if sections := strings.Count(page, "\n### Scribe"); sections != len(rules) {
		t.Errorf("%d sections for %d rules", sections, len(rules))
	}
}

// TestMonitoringQueriesExistingMetrics checks that every metric and label value in the rules and
// the dashboard is exported by a leader with all features, or by its auditor or forwarder.
func TestMonitoringQueriesExistingMetrics(t *testing.T) {
	certs := e2e.NewCA(t)
	c := e2e.NewCluster(t, e2e.ClusterOptions{Env: append(e2e.SharedDirStore(t), e2e.NewCosigner(t).Env, "SCRIBE_NODE_REGION=eu")})
	for _, p := range c.Nodes {
		p.Start(append(certify(p, certs, "365"), "SCRIBE_DISCOVERY_SEEDS="+c.Nodes[0].Raft)...)
	}
	c.AwaitReady(c.Nodes...)
	c.Leader().Put("k", "v")
	c.Leader().CLI(0, "backup", filepath.Join(t.TempDir(), "backup"))
	secure := e2e.StartTLS(t, e2e.TLSOptions(certs, "node1"))
	queries := dashboardQueries(t)
	for _, r := range alertRules(t) {
		queries = append(queries, r.expr)
	}
	auditor := startAuditor(t, c.Leader(), filepath.Join(t.TempDir(), "ledger.pub"))
	forwarder := startForwarder(t, c.Leader(), func(http.ResponseWriter, *http.Request) {})
	urls := []string{c.Leader().URL("/metrics/prometheus"), "https://" + secure.Addr + "/metrics/prometheus",
		auditor.URL("/metrics"), forwarder.URL("/metrics")}
	e2e.Eventually(t, func() string {
		exposed := ""
		for _, url := range urls {
			text, err := e2e.FetchText(e2e.ClientTrusting(t, certs, false), url)
			if err != nil {
				return err.Error()
			}
			exposed += text
		}
		return strings.Join(missingSeries(strings.Join(queries, "\n"), exposed), ", ")
	})
}

// missingSeries returns the metrics and label values that queries use but exposed lacks.
func missingSeries(queries, exposed string) (missing []string) {
	selector := regexp.MustCompile(`\b((?:scribe|process|go)_\w+)(\{[^}]*\})?`)
	// skips target labels, which use variables or wildcards
	matcher := regexp.MustCompile(`(\w+)[=!~]+"([\w|]+)"`)
	for _, s := range selector.FindAllStringSubmatch(queries, -1) {
		series := ""
		for line := range strings.Lines(exposed) {
			if rest, ok := strings.CutPrefix(line, s[1]); ok && (rest[0] == ' ' || rest[0] == '{') {
				series += line
			}
		}
		if series == "" {
			missing = append(missing, s[1])
		}
		for _, m := range matcher.FindAllStringSubmatch(s[2], -1) {
			for value := range strings.SplitSeq(m[2], "|") {
				if label := m[1] + `="` + value + `"`; !strings.Contains(series, label) {
					missing = append(missing, s[1]+"{"+label+"}")
				}
			}
		}
	}
	return missing
}
