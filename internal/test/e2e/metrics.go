package e2e

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
)

// MetricOr0 is like metric but returns 0 on error, for polling.
func (p *Peer) MetricOr0(name string, labels ...string) float64 {
	v, _ := p.Metric(name, labels...)
	return v
}

// Metric sums the series of a metric whose labels contain all the given strings, such as
// `class="bulk"`. It returns an error if no series matches.
func (p *Peer) Metric(name string, labels ...string) (float64, error) {
	resp, err := QuickClient.Get("http://" + p.Addr + "/metrics/prometheus")
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err
	}
	sum, found := 0.0, false
	lines := bufio.NewScanner(bytes.NewReader(b))
next:
	for lines.Scan() {
		series, value, ok := strings.Cut(lines.Text(), " ")
		if !ok || (series != name && !strings.HasPrefix(series, name+"{")) {
			continue
		}
		for _, l := range labels {
			if !strings.Contains(series, l) {
				continue next
			}
		}
		v, err := strconv.ParseFloat(value, 64)
		if err != nil {
			return 0, err
		}
		sum, found = sum+v, true
	}
	if !found {
		return 0, fmt.Errorf("node %d has no metric %s %v", p.ID, name, labels)
	}
	return sum, lines.Err()
}

// MustMetric is like metric but fails the test on error. Call it only from the test's goroutine.
func (p *Peer) MustMetric(name string, labels ...string) float64 {
	p.C.T.Helper()
	v, err := p.Metric(name, labels...)
	if err != nil {
		p.C.T.Fatal(err)
	}
	return v
}

func FetchText(c *http.Client, url string) (string, error) {
	resp, err := c.Get(url)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return string(b), err
}
