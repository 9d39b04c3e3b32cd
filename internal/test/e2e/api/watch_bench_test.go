package api

import (
	"bytes"
	"encoding/hex"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/dataset"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

var (
	streamed = flag.Int("streamed", 1_000_000, "writes of each BenchmarkStream")
	watched  = flag.Int("watched", 10_000_000, "entries of BenchmarkWatchHistory")
)

// streamForms are the stream encodings. add appends operation i, with a 16-byte key and a 256-byte
// value.
var streamForms = []struct {
	name, media string
	add         func(b []byte, i uint64) []byte
}{
	{"binary", "application/x-scribe-batch", func(b []byte, i uint64) []byte {
		return dataset.AppendValue(append(dataset.AppendKey(append(b, 1, 16), i), 0x80, 2), i)
	}},
	{"ndjson", "application/x-ndjson", func(b []byte, i uint64) []byte { return append(appendPut(b, i), "}\n"...) }},
	{"idempotent", "application/x-ndjson", func(b []byte, i uint64) []byte {
		return append(strconv.AppendUint(append(appendPut(b, i), `,"idempotency_key":"`...), i, 10), "\"}\n"...)
	}},
}

func appendPut(b []byte, i uint64) []byte {
	var space [256]byte
	value := dataset.AppendValue(space[:0], i)
	b = hex.AppendEncode(append(b, `{"op":"put","key":"`...), value[:8])
	return append(hex.AppendEncode(append(b, `","value":"`...), value[:128]), '"')
}

// BenchmarkStream measures durable writes over one connection to the leader.
func BenchmarkStream(b *testing.B) {
	for _, nodes := range []int{1, 3} {
		for _, form := range streamForms {
			b.Run(fmt.Sprintf("nodes=%d/%s", nodes, form.name), func(b *testing.B) {
				lead := e2e.FormCluster(b, e2e.ClusterOptions{Nodes: nodes}).Leader()
				b.ResetTimer()
				lead.StreamAll(form.media, *streamed, form.add)
				b.ReportMetric(float64(*streamed)/b.Elapsed().Seconds(), "writes/s")
			})
		}
	}
}

// BenchmarkWatchHistory measures the CPU time and the memory of a watch of the whole ledger, which
// has random keys, on a newly started node.
func BenchmarkWatchHistory(b *testing.B) {
	o := e2e.Options{Env: []string{"SCRIBE_TIER_BACKEND=none"}}
	s := e2e.Start(b, o)
	s.StreamAll(streamForms[0].media, *watched, streamForms[0].add)
	s.CLI(0, "seal")
	s.CLI(0, "compact")
	s.Stop()
	o.Dir = s.Dir
	s = e2e.Start(b, o)
	before, cpu := s.RSS("VmRSS"), s.Metric("process_cpu_seconds_total")
	b.ResetTimer()
	entries, conn := s.OpenWatch("from=0")
	defer conn.Close()
	e2e.CountEntries(b, entries, *watched)
	b.ReportMetric(float64(*watched)/b.Elapsed().Seconds(), "entries/s")
	b.ReportMetric(float64(*watched)/(s.Metric("process_cpu_seconds_total")-cpu), "entries/cpu-s")
	b.ReportMetric(float64(s.RSS("VmHWM")-before)/(1<<20), "MiB-more")
}

// pacedPuts sends PUTs under 1,000 prefixes at a steady rate for a few seconds. It returns the
// achieved rate and the sorted latencies.
func pacedPuts(s *e2e.Process, rate int) (reached float64, took []time.Duration) {
	const conns, seconds = 100, 3
	took = make([]time.Duration, rate*seconds)
	value, began := strings.Repeat("v", 256), time.Now()
	var writers sync.WaitGroup
	for first := range conns {
		conn := s.Dial()
		writers.Go(func() {
			defer conn.Close()
			response := make([]byte, 4096)
			for i := first; i < len(took); i += conns {
				<-time.After(time.Until(began.Add(time.Duration(i) * time.Second / time.Duration(rate))))
				sent := time.Now()
				fmt.Fprintf(conn, "PUT /v1/kv/%03d/%012d HTTP/1.1\r\nHost: localhost\r\nContent-Length: 256\r\n\r\n%s", i%1000, i, value)
				if n, err := conn.Read(response); err != nil || !bytes.HasPrefix(response, []byte("HTTP/1.1 201")) {
					s.T.Errorf("%s, %v", response[:n], err)
					return
				}
				took[i] = time.Since(sent)
			}
		})
	}
	writers.Wait()
	reached = float64(len(took)) / time.Since(began).Seconds()
	slices.Sort(took)
	return reached, took
}

const turns = 5

// compareTurns alternates between writing with and without the load started by others, and reports
// the medians.
func compareTurns(b *testing.B, s *e2e.Process, rate int, others func() (end func())) {
	figures := make(map[string][]float64)
	turn := func(name string) {
		reached, took := pacedPuts(s, rate)
		for unit, v := range map[string]float64{"writes/s": reached, "p50-ms": 1e3 * e2e.Quantile(took, 0.5).Seconds(), "p99-ms": 1e3 * e2e.Quantile(took, 0.99).Seconds()} {
			figures[unit+name] = append(figures[unit+name], v)
		}
	}
	for range turns {
		turn("-alone")
		end := others()
		turn("-beside")
		end()
	}
	for unit, all := range figures {
		slices.Sort(all)
		b.ReportMetric(all[len(all)/2], unit)
	}
}

// BenchmarkWatchers measures the effect of 1,000 watchers, each on a thousandth of the keys, on
// 10,000 writes per second.
func BenchmarkWatchers(b *testing.B) {
	s := e2e.Start(b, e2e.Options{})
	compareTurns(b, s, 10_000, func() func() {
		var watchers sync.WaitGroup
		for i := range 1000 {
			entries, conn := s.OpenWatch(fmt.Sprintf("prefix=%03d/", i))
			watchers.Go(func() {
				defer conn.Close()
				e2e.CountEntries(b, entries, 30)
			})
		}
		return watchers.Wait
	})
}
