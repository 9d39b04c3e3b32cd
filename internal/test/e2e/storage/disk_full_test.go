package storage

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestFullDisk fills a small tmpfs that the node shares with other files.
func TestFullDisk(t *testing.T) {
	disk := e2e.MountSmallDisk(t, "96m")
	fillAndFree(t, e2e.Options{Dir: disk.Inside("data"), Env: e2e.SmallFiles(), Wrap: disk.Enter}, func(*e2e.Process) {
		// Another process uses up the free space.
		disk.Fill(t)
	}, func(*e2e.Process) {
		disk.Free(t)
	})
}

// TestDiskReserve fills a disk with client writes. The node must reject writes while the reserve is
// still free, report that, and be able to seal and restart. Writes resume once other files are
// removed.
func TestDiskReserve(t *testing.T) {
	disk := e2e.MountSmallDisk(t, "64m")
	o := e2e.Options{Dir: disk.Inside("data"), Wrap: disk.Enter, Env: append(e2e.SmallFiles(), "SCRIBE_STORAGE_DISK_RESERVE_BYTES=24MiB")}
	s := e2e.Start(t, o)
	others := disk.Consume(t, 16<<20)
	n := 0
	put := func() *e2e.Response {
		n++
		return s.Do("PUT", fmt.Sprintf("/v1/kv/k%05d", n), e2e.Noise(100<<10, fmt.Sprint(n)))
	}
	fill := func() *e2e.Response {
		a := put()
		for ; a.Status == 201 && n < 1000; a = put() {
		}
		a.WantProblem(507, "disk_full")
		return a
	}
	a := fill()
	if !strings.Contains(string(a.Body), "bytes are free") {
		t.Errorf("507 does not report the free space: %s", a.Body)
	}
	// Unlike clients, a compaction may use the reserve temporarily.
	if free := disk.FreeBytes(t); free < 16<<20 {
		t.Errorf("%d bytes of the 24 MiB reserve are left; compactions must leave 16 MiB", free)
	}
	e2e.Eventually(t, func() string {
		if free := disk.FreeBytes(t); free < 20<<20 {
			return fmt.Sprintf("%d bytes are left of a reserve of 24 MiB", free)
		}
		return ""
	})
	h := s.Get("/health").WantStatus(200)
	if !strings.Contains(string(h.Body), "degraded") || !strings.Contains(string(h.Body), "disk is full") {
		t.Errorf("/health on a full disk: %s", h.Body)
	}
	m := string(s.Get("/metrics/prometheus").WantStatus(200).Body)
	for _, want := range []string{"scribe_node_disk_full 1\n", "scribe_node_disk_refused_writes_total ",
		"scribe_node_disk_free_bytes ", "scribe_node_disk_reserve_bytes "} {
		if !strings.Contains(m, want) {
			t.Errorf("metrics without %q", want)
		}
	}
	if st := s.Status(); len(st.Members) != 1 || st.Members[0].Healthy || st.Members[0].Detail == "" {
		t.Errorf("members on a full disk: %+v", st.Members)
	}
	s.Seal()
	s.Kill()
	s = e2e.Start(t, o)
	s.Get("/v1/kv/k00001").WantStatus(200)
	fill() // compactions and log trimming may have freed some space
	if err := os.Remove(others); err != nil {
		t.Fatal(err)
	}
	e2e.Eventually(t, func() string {
		if a := put(); a.Status != 201 {
			return string(a.Body)
		}
		return ""
	})
	e2e.Eventually(t, func() string {
		if h := s.Get("/health"); !strings.Contains(string(h.Body), `"ok"`) {
			return string(h.Body)
		}
		return ""
	})
}

// TestFileSizeLimit sets RLIMIT_FSIZE to the size of a log file, so that writing the larger
// segments fails with EFBIG instead of ENOSPC. It needs no privileges.
func TestFileSizeLimit(t *testing.T) {
	limit := func(s *e2e.Process, bytes uint64) {
		s.T.Helper()
		if err := unix.Prlimit(s.Pid(), unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: bytes, Max: math.MaxUint64}, nil); err != nil {
			s.T.Fatal(err)
		}
	}
	env := []string{"SCRIBE_STORAGE_SEAL_BYTES=2MiB", "SCRIBE_STORAGE_WAL_FILE_BYTES=1MiB"}
	fillAndFree(t, e2e.Options{Dir: filepath.Join(t.TempDir(), "data"), Env: env}, func(s *e2e.Process) {
		limit(s, 1<<20)
	}, func(s *e2e.Process) {
		limit(s, math.MaxUint64)
	})
}

// fillAndFree fills a node's disk and frees it again. Writes must fail only with 507, reads must
// continue, no acknowledged write may be lost even after a kill, and writes must resume without a
// restart.
func fillAndFree(t *testing.T, o e2e.Options, fill, free func(*e2e.Process)) {
	t.Helper()
	s := e2e.Start(t, o)
	acked := make(map[string]string)
	n := 0
	// put writes one more value and records it if it was acknowledged.
	put := func() *e2e.Response {
		n++
		key := fmt.Sprintf("k%05d", n)
		value := fmt.Sprint(n, " ") + string(e2e.Noise(100<<10, key))
		a := s.Do("PUT", "/v1/kv/"+key, []byte(value))
		if a.Status == 201 {
			acked[key] = value
		}
		return a
	}
	for range 40 {
		put().WantStatus(201)
	}
	fill(s)
	wantRejected := func() {
		t.Helper()
		for range 500 {
			a := put()
			if a.Status == 201 {
				continue
			}
			if a.Status == 503 { // overloaded before it is full
				continue
			}
			a.WantProblem(507, "disk_full")
			if a.Header.Get("Retry-After") == "" {
				t.Errorf("507 without Retry-After")
			}
			return
		}
		t.Fatal("a full disk accepted 500 writes of 100 KiB")
	}
	wantRejected()
	// All kinds of writes are rejected, and all kinds of reads succeed.
	s.Batch(`{"ops":[{"op":"put","key":"b","value":"`+strings.Repeat("x", 1<<20)+`"}]}`).WantProblem(507, "disk_full")
	check := func() {
		t.Helper()
		for key, value := range acked {
			s.Get("/v1/kv/" + key).WantStatus(200).WantBody(value)
		}
		s.Replay()
	}
	check()
	s.Get("/health").WantStatus(200)
	s.Get("/v1/range?keys_only=1").WantStatus(200)
	s.Get("/verify/k00001").WantStatus(200)
	s.Get("/v1/history/k00001").WantStatus(200)

	// A kill on a full disk loses nothing. The node serves reads again, because its log has space
	// reserved for a new term.
	s.Kill()
	s = e2e.Start(t, o)
	for key, value := range acked {
		s.Get("/v1/kv/" + key).WantStatus(200).WantBody(value)
	}
	if a := put(); a.Status != 503 && a.Status != 507 && a.Status != 201 {
		t.Errorf("%s: status %d on a full disk: %s", a.What, a.Status, a.Body)
	}
	free(s)
	s.AwaitReady()
	check()
	for range 60 {
		e2e.Eventually(t, func() string {
			a := put()
			if a.Status == 503 || a.Status == 507 { // the flusher is catching up
				return string(a.Body)
			}
			a.WantStatus(201)
			return ""
		})
	}
	s.Seal()
	check()
	s.Stop()
	s = e2e.Start(t, o)
	check()
}
