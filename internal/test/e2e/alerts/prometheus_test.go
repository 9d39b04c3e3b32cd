//go:build alerts

package alerts

import (
	"encoding/json"
	"fmt"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// monitor is a running Prometheus.
type monitor struct {
	*e2e.Process
	keyFile string // has the access key for scrapes, which an unprotected ledger ignores
}

// An otherJob scrapes an auditor or a forwarder of the cluster "drill".
type otherJob struct{ name, addr string }

// startMonitor runs Prometheus with the given rules. targets maps cluster names to the addresses of
// their nodes, which all belong to one job.
func startMonitor(t *testing.T, rules, interval string, targets map[string][]string, others ...otherJob) monitor {
	dir, addr := t.TempDir(), e2e.FreePorts(t, 1)[0]
	keyFile := e2e.SaveText(t, filepath.Join(dir, "access.key"), "none")
	config := fmt.Sprintf("global: {scrape_interval: %s, evaluation_interval: %[1]s}\nrule_files: [%q]\n"+
		"scrape_configs:\n- job_name: scribe\n  authorization: {credentials_file: %q}\n  static_configs:\n",
		interval, e2e.SaveText(t, filepath.Join(dir, "alerts.yml"), rules), keyFile)
	for name, addrs := range targets {
		config += fmt.Sprintf("  - {targets: ['%s'], labels: {cluster: %s}}\n", strings.Join(addrs, "', '"), name)
	}
	for _, job := range others {
		config += fmt.Sprintf("- {job_name: %s, static_configs: [{targets: ['%s'], labels: {cluster: drill}}]}\n", job.name, job.addr)
	}
	m := monitor{startAuxiliary(t, addr, "prometheus", "--web.listen-address", addr, "--storage.tsdb.path", filepath.Join(dir, "data"),
		"--config.file", e2e.SaveText(t, filepath.Join(dir, "prometheus.yml"), config)), keyFile}
	m.AwaitLine("Server is ready to receive web requests")
	for name, addrs := range targets {
		m.await("all targets are up", func() bool { return len(m.query(`up{job="scribe", cluster="`+name+`"} == 1`)) == len(addrs) })
	}
	m.await("the other jobs are up", func() bool { return len(m.query(`up{job!="scribe"} == 1`)) == len(others) })
	return m
}

// shortenDurations turns the minutes and hours in rules into seconds. Each range still covers
// several scrapes and one retry of a failing operation.
func shortenDurations(rules string) string {
	duration := regexp.MustCompile(`(for: |offset |\[)(\d+[mh])\b`)
	rules = duration.ReplaceAllStringFunc(rules, func(text string) string {
		m := duration.FindStringSubmatch(text)
		d, _ := time.ParseDuration(m[2])
		if m[1] == "for: " {
			return m[1] + "4s"
		}
		return m[1] + min(max(d/30, 10*time.Second), 30*time.Second).String()
	})
	rules = strings.ReplaceAll(rules, "26 * 3600", "10")
	rules = strings.ReplaceAll(rules, "28 * 24 * 3600", "120")
	return strings.ReplaceAll(rules, "24 * 3600", "120") // a forecast extends four times as far as its range
}

func (m monitor) api(path string, data any) {
	m.T.Helper()
	if err := json.Unmarshal(m.Get("/api/v1/"+path).WantStatus(200).Body, &struct{ Data any }{data}); err != nil {
		m.T.Fatal(err)
	}
}

// series is one result of a query.
type series struct {
	Metric map[string]string
	Value  [2]any // time and value
}

func (m monitor) query(expr string) []series {
	m.T.Helper()
	var data struct{ Result []series }
	m.api("query?query="+url.QueryEscape(expr), &data)
	return data.Result
}

// summaries returns the summaries of the currently firing instances of alert for cluster.
func (m monitor) summaries(alert, cluster string) (texts []string) {
	var data struct {
		Alerts []struct {
			Labels, Annotations map[string]string
			State               string
		}
	}
	m.api("alerts", &data)
	for _, a := range data.Alerts {
		if a.State == "firing" && a.Labels["alertname"] == alert && a.Labels["cluster"] == cluster {
			texts = append(texts, a.Annotations["summary"])
		}
	}
	return texts
}

// alertsEverIn returns the alerts that have ever been in state, each with its number of
// evaluations.
func (m monitor) alertsEverIn(state, cluster string) map[string]any {
	alerts := map[string]any{}
	for _, s := range m.query(fmt.Sprintf(`max by (alertname) (count_over_time(ALERTS{alertstate=%q, cluster=%q}[1y]))`, state, cluster)) {
		alerts[s.Metric["alertname"]] = s.Value[1]
	}
	return alerts
}

// wantEvaluated fails the test if a rule failed to evaluate, since such a rule never fires.
func (m monitor) wantEvaluated() {
	if line, _ := m.Log.Find("Evaluating rule failed"); line != "" {
		m.T.Error(line)
	}
}

// await polls done once per scrape interval until it returns true.
func (m monitor) await(what string, done func() bool) {
	m.T.Helper()
	for tick, late := time.Tick(time.Second), time.Now().Add(3*e2e.WaitTimeout); !done(); <-tick {
		if time.Now().After(late) {
			m.T.Fatalf("timed out waiting until %s; alerts: %v", what, m.query("ALERTS"))
		}
	}
}

func addressesOf(c *e2e.Cluster) (addrs []string) {
	for _, p := range c.Nodes {
		addrs = append(addrs, p.Addr)
	}
	return addrs
}
