package api

import (
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

var (
	containerMiB   = flag.Int64("container-mib", 512, "memory limit of BenchmarkContainer")
	containerTime  = flag.Duration("container-time", 30*time.Second, "duration of BenchmarkContainer")
	containerValue = flag.Int("container-value", 256, "value size in bytes; values below 64 KiB are sent in batches of 64 KiB")
	containerRate  = flag.Int64("container-rate", 0, "maximum MiB of values per second, to avoid filling the disk; 0 is unlimited")
)

// BenchmarkContainer has 16 clients write random keys and values to a node with default settings in
// a memory cgroup. It fails if the node is killed or responds with anything but a receipt or 503.
func BenchmarkContainer(b *testing.B) {
	g := newCgroup(b, *containerMiB<<20)
	s := g.start(e2e.Options{})
	ctx, cancel := context.WithTimeout(b.Context(), *containerTime)
	defer cancel()
	size, began := *containerValue, time.Now()
	count := min(max(64<<10/size, 1), 10_000)
	var entries, rejected atomic.Int64
	var clients sync.WaitGroup
	for id := range byte(16) {
		clients.Go(func() {
			defer cancel()
			c, random := e2e.PlainClient(), rand.NewChaCha8([32]byte{id})
			defer c.CloseIdleConnections()
			for ctx.Err() == nil {
				method, path, body := randomWrite(random, count, size)
				switch a, err := s.Try(c, method, path, body, "Content-Type", "application/x-scribe-batch"); {
				case err != nil:
					b.Errorf("after %v: %v", time.Since(began), err)
					return
				case a.Status == 201:
					entries.Add(int64(count))
				case a.Status == 503:
					rejected.Add(1)
					time.Sleep(time.Second) // honor Retry-After
				default:
					b.Errorf("status %d: %s", a.Status, a.Body)
					return
				}
				if rate := *containerRate << 20; rate > 0 {
					time.Sleep(time.Duration(entries.Load()*int64(size)/rate)*time.Second - time.Since(began))
				}
			}
		})
	}
	var anonymous int64
	for tick := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-tick {
		anonymous = max(anonymous, g.anonymousBytes())
	}
	clients.Wait()
	if g.oomKills() > 0 {
		b.Fatalf("the node was OOM-killed after %d entries", entries.Load())
	}
	s.Stop()
	b.ReportMetric(float64(entries.Load()), "entries")
	b.ReportMetric(float64(rejected.Load()), "refusals")
	b.ReportMetric(float64(anonymous>>20), "MiB-anonymous")
	b.ReportMetric(float64(g.peakBytes()>>20), "MiB-with-page-cache")
}

// randomWrite returns a put of one value or a binary batch of several.
func randomWrite(random *rand.ChaCha8, count, size int) (method, path string, body []byte) {
	values := make([]byte, count*size)
	_, _ = random.Read(values) // never fails
	if count == 1 {
		return "PUT", fmt.Sprintf("/v1/kv/%016x", random.Uint64()), values
	}
	const put, keyBytes = 1, 16
	for value := range slices.Chunk(values, size) {
		body = fmt.Appendf(append(body, put, keyBytes), "%016x", random.Uint64())
		body = append(binary.AppendUvarint(body, uint64(size)), value...)
	}
	return "POST", "/v1/batch", body
}
