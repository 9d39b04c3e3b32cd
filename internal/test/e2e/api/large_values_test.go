package api

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestLargeValuesInParallel reads a 32 MiB value over many connections concurrently. Of the 2 GiB
// in flight, the node may buffer very little.
func TestLargeValuesInParallel(t *testing.T) {
	readers, size := 64, 32<<20
	if testing.Short() || e2e.RaceEnabled {
		readers, size = 16, 8<<20
	}
	s := e2e.Start(t, e2e.Options{})
	value := e2e.Noise(size, "large")
	want := sha256.Sum256(value)
	s.Put("large", string(value))
	s.Seal()
	get := func(c *http.Client) error {
		resp, err := c.Get(s.URL("/v1/kv/large"))
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		sum := sha256.New()
		if n, err := io.Copy(sum, resp.Body); err != nil || n != int64(size) || !bytes.Equal(sum.Sum(nil), want[:]) {
			return fmt.Errorf("%d bytes, %v", n, err)
		}
		return nil
	}
	c := e2e.PlainClient()
	defer c.CloseIdleConnections()
	if err := get(c); err != nil {
		t.Fatal(err)
	}
	before := s.RSS("RssAnon")
	var most int64
	done := make(chan struct{})
	var watch, wait sync.WaitGroup
	watch.Go(func() {
		for {
			most = max(most, int64(s.RSS("RssAnon")))
			select {
			case <-done:
				return
			default:
			}
		}
	})
	for range readers {
		wait.Go(func() {
			if err := get(c); err != nil {
				t.Error(err)
			}
		})
	}
	wait.Wait()
	close(done)
	watch.Wait()
	t.Logf("%d readers of %d MiB: %d MiB of memory before, %d at most", readers, size>>20, before>>20, most>>20)
	// Allow a chunk and a block per reader, net/http's buffers and some garbage.
	if grown := most - int64(before); grown > 128<<20 {
		t.Errorf("memory grew by %d MiB", grown>>20)
	}
	for _, r := range []struct{ field, want string }{
		{"bytes=1000000-1000099", string(value[1_000_000:1_000_100])}, {"bytes=-7", string(value[size-7:])},
	} {
		if a := s.Do("GET", "/v1/kv/large", nil, "Range", r.field); a.Status != 206 || string(a.Body) != r.want {
			t.Errorf("%s: status %d, %d bytes", r.field, a.Status, len(a.Body))
		}
	}
}

// TestCorruptLargeValue flips a byte near the end of a large value. The truncated response must not
// look complete, and a range that avoids the corruption must be served.
func TestCorruptLargeValue(t *testing.T) {
	s := e2e.Start(t, e2e.Options{Dir: filepath.Join(t.TempDir(), "data")})
	value := e2e.Noise(4<<20, "damaged")
	s.Put("large", string(value))
	s.Seal()
	s.Stop()
	files, err := filepath.Glob(filepath.Join(s.Dir, "segments", "*.seg"))
	if err != nil {
		t.Fatal(err)
	}
	hurt := 0
	for _, name := range files {
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if i := bytes.Index(b, value[len(value)-1000:]); i >= 0 {
			b[i] ^= 1
			hurt++
			if err := os.WriteFile(name, b, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	if hurt == 0 {
		t.Fatal("no segment contains the uncompressed value")
	}
	s = e2e.Start(t, e2e.Options{Dir: s.Dir})
	resp, err := http.Get(s.URL("/v1/kv/large"))
	if err != nil {
		t.Fatal(err)
	}
	got, err := io.ReadAll(resp.Body)
	resp.Body.Close()
	if resp.StatusCode != 200 || err == nil || len(got) >= len(value) || !bytes.HasPrefix(value, got) {
		t.Errorf("status %d, %d of %d bytes, error %v", resp.StatusCode, len(got), len(value), err)
	}
	s.Do("GET", "/v1/kv/large", nil, "Range", "bytes=-1").WantProblem(500, "corrupt")
	s.Do("GET", "/v1/kv/large", nil, "Range", "bytes=0-99").WantStatus(206).WantBody(string(value[:100]))
}
