package main

import (
	"errors"
	"io"
	"os"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/client"
)

// BenchmarkTargets runs real nodes for about a minute, and prints each median beside its design
// target. It fails if a request fails, but never on a figure. With -short, it only shows that it works.
func BenchmarkTargets(b *testing.B) {
	program, err := build(b.Context(), "", "cmd/scribe-node")
	if err != nil {
		b.Fatal(err)
	}
	rows, err := parseRows("one-put,one-get,put,get,one-put@3,one-get@3", "1")
	if err != nil {
		b.Fatal(err)
	}
	o := Options{Rows: rows, Drivers: []string{"scribe"}, ScribeNode: program, Rounds: 5, Measured: time.Second}
	if testing.Short() {
		o.Rounds, o.Keys, o.Measured = 1, 1000, 200*time.Millisecond
	}
	o.Warm = o.Measured / 5
	samples, err := Run(b.Context(), o)
	if err != nil {
		b.Fatal(err)
	}
	for _, s := range samples {
		if s.errors > 0 {
			b.Fatalf("%s: %d requests failed; first error: %s", s.row.id(), s.errors, s.firstError)
		}
	}
	medians := func(name string, members int) summary {
		return summarize(samples, row{name: name, members: members})[0]
	}
	formations, elections := make([]time.Duration, o.Rounds), make([]time.Duration, o.Rounds)
	for i := range o.Rounds {
		formations[i], elections[i] = timeFormationAndElection(b, program)
	}

	t := targetTable{b, measure.NewTable(os.Stdout, "Measurement", "Median", "Target", "Result")}
	t.reportTime("Write, one node", "write@1", medians("one-put", 1).p50, 10*time.Millisecond)
	t.reportTime("Write, three nodes", "write@3", medians("one-put", 3).p50, 50*time.Millisecond)
	t.reportTime("Read, one node", "read@1", medians("one-get", 1).p50, time.Millisecond)
	t.reportTime("Read, three nodes", "read@3", medians("one-get", 3).p50, 10*time.Millisecond)
	t.reportRate("Writes per second, one node", "writes", medians("put", 1).rate, 10_000)
	t.reportRate("Reads per second, one node", "reads", medians("get", 1).rate, 10_000)
	t.reportTime("Cluster formation", "formation", measure.Median(formations), 5*time.Second)
	t.reportTime("Election", "election", measure.Median(elections), 2*time.Second)
	b.ReportMetric(0, "ns/op") // not meaningful here
}

// timeFormationAndElection starts three new nodes, and then kills their leader. It returns the time
// from each event to the next acknowledged write.
func timeFormationAndElection(b *testing.B, program string) (formation, election time.Duration) {
	var group localnode.Group
	defer group.Stop()
	nodes := make([]*localnode.Process, 3)
	for i := range nodes {
		nodes[i] = &localnode.Process{Dir: b.TempDir(), Output: io.Discard}
	}
	started := time.Now()
	if err := group.StartNodes(b.Context(), program, nodes...); err != nil {
		b.Fatal(err)
	}
	awaitWrite(b, nodes[0])
	formation = time.Since(started)

	leader := findLeader(b, nodes[0]) - 1
	killed := time.Now()
	if err := nodes[leader].Kill(); err != nil {
		b.Fatal(err)
	}
	nodes[leader].Wait() // so that the old leader cannot commit the write
	awaitWrite(b, nodes[(leader+1)%len(nodes)])
	return formation, time.Since(killed)
}

func awaitWrite(b *testing.B, node *localnode.Process) {
	entry := func(int) (key, value []byte) { return []byte("key"), []byte("value") }
	if err := node.Await(func() error { return node.PutBatch(0, 1, entry) }); err != nil {
		b.Fatal(err)
	}
}

// findLeader returns the ID of node's leader.
func findLeader(b *testing.B, node *localnode.Process) (id int) {
	c, err := client.New([]string{node.URL()}, client.Options{})
	if err != nil {
		b.Fatal(err)
	}
	defer c.CloseIdleConnections()
	err = node.Await(func() error {
		status, err := c.Status(b.Context())
		if err != nil {
			return err
		}
		if status.Leader == 0 {
			return errors.New("the node knows no leader")
		}
		id = int(status.Leader)
		return nil
	})
	if err != nil {
		b.Fatal(err)
	}
	return id
}

// A targetTable reports each figure as a table row, and as a metric for benchstat.
type targetTable struct {
	b *testing.B
	measure.Table
}

func (t targetTable) reportTime(title, metric string, median, target time.Duration) {
	ms := func(d time.Duration) string { return measure.Number(1e3*d.Seconds()) + " ms" }
	hasResponses := median > 0
	t.Row(title, ms(median), "under "+ms(target), formatResult(hasResponses && median < target))
	t.b.ReportMetric(1e3*median.Seconds(), metric+"-ms")
}

func (t targetTable) reportRate(title, metric string, median, target float64) {
	t.Row(title, median, "over "+measure.Number(target), formatResult(median > target))
	t.b.ReportMetric(median, metric+"/s")
}

func formatResult(isMet bool) string {
	if isMet {
		return "met"
	}
	return "missed"
}
