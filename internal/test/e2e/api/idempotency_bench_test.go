package api

import (
	"bytes"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

var otherWrites = flag.Int("other-writes", 10_000_000, "keyed writes of BenchmarkLateRetry")

// putAll sends n PUTs over 256 connections, each with an idempotency key if keyed is set.
func putAll(s *e2e.Process, n int, keyed bool) {
	const conns = 256
	value := strings.Repeat("v", 256)
	var writers sync.WaitGroup
	for first := range conns {
		conn := s.Dial()
		conn.SetDeadline(time.Now().Add(10 * time.Minute))
		writers.Go(func() {
			defer conn.Close()
			var request []byte
			response := make([]byte, 4096)
			for i := first; i < n; i += conns {
				request = fmt.Appendf(request[:0], "PUT /v1/kv/%016d HTTP/1.1\r\nHost: localhost\r\nContent-Length: 256\r\n", i*7919%n)
				if keyed {
					request = append(strconv.AppendInt(append(request, "Idempotency-Key: 0123456789abcdef012345678"...), int64(i), 10), "\r\n"...)
				}
				request = append(append(request, "\r\n"...), value...)
				conn.Write(request)
				if n, err := conn.Read(response); err != nil || !bytes.HasPrefix(response, []byte("HTTP/1.1 201")) {
					s.T.Errorf("%s, %v", response[:n], err)
					return
				}
			}
		})
	}
	writers.Wait()
}

// BenchmarkKeyedWrites compares writes with and without idempotency keys, each on a new node. It
// reports the medians of three rounds, as ratios of throughput and of writes per server CPU second.
func BenchmarkKeyedWrites(b *testing.B) {
	for _, load := range []struct {
		name  string
		write func(s *e2e.Process, keyed bool)
	}{
		{"put", func(s *e2e.Process, keyed bool) { putAll(s, *streamed, keyed) }},
		{"stream", func(s *e2e.Process, keyed bool) {
			form := streamForms[1]
			if keyed {
				form = streamForms[2]
			}
			s.StreamAll(form.media, *streamed, form.add)
		}},
	} {
		b.Run(load.name, func(b *testing.B) {
			measure := func(keyed bool) (seconds, cpu float64) {
				s := e2e.Start(b, e2e.Options{})
				defer s.Kill()
				began := time.Now()
				load.write(s, keyed)
				return time.Since(began).Seconds(), s.Metric("process_cpu_seconds_total")
			}
			figures := make(map[string][]float64)
			for range 3 {
				plainSeconds, plainCPU := measure(false)
				seconds, cpu := measure(true)
				for unit, v := range map[string]float64{"ratio": plainSeconds / seconds, "cpu-ratio": plainCPU / cpu,
					"keyed/s": float64(*streamed) / seconds, "cpu-µs/keyed": cpu * 1e6 / float64(*streamed)} {
					figures[unit] = append(figures[unit], v)
				}
			}
			for unit, all := range figures {
				b.ReportMetric(slices.Sorted(slices.Values(all))[1], unit)
			}
		})
	}
}

// BenchmarkLateRetry retries a payment after many other keyed writes.
func BenchmarkLateRetry(b *testing.B) {
	s := e2e.Start(b, e2e.Options{Env: []string{"SCRIBE_TIER_BACKEND=none"}})
	p := s.Pay(*otherWrites)
	b.ReportMetric(float64(*otherWrites)/b.Elapsed().Seconds(), "writes/s")
	s.Do("PUT", "/v1/kv/last", nil, "Idempotency-Key", "last").WantStatus(201) // loads every filter
	p.Retry("the other writes", s)
	b.ReportMetric(s.Metric("scribe_ledger_idempotency_keys"), "keys")
	b.ReportMetric(s.Metric("scribe_ledger_idempotency_memory_bytes")/(1<<20), "MiB")
}
