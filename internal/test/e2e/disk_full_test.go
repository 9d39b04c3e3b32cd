package e2e

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// TestFullDisk fills a small tmpfs that the node shares with other files.
func TestFullDisk(t *testing.T) {
	disk := mountSmallDisk(t, "96m")
	fillAndFree(t, options{dir: disk.inside("data"), env: smallFiles(), wrap: disk.enter}, func(*process) {
		// Another process uses up the free space.
		disk.fill(t)
	}, func(*process) {
		disk.free(t)
	})
}

// TestDiskReserve fills a disk with client writes. The node must reject writes while the reserve is
// still free, report that, and be able to seal and restart. Writes resume once other files are
// removed.
func TestDiskReserve(t *testing.T) {
	disk := mountSmallDisk(t, "64m")
	o := options{dir: disk.inside("data"), wrap: disk.enter, env: append(smallFiles(), "SCRIBE_STORAGE_DISK_RESERVE_BYTES=24MiB")}
	s := start(t, o)
	others := disk.consume(t, 16<<20)
	n := 0
	put := func() *response {
		n++
		return s.do("PUT", fmt.Sprintf("/v1/kv/k%05d", n), noise(100<<10, fmt.Sprint(n)))
	}
	fill := func() *response {
		a := put()
		for ; a.status == 201 && n < 1000; a = put() {
		}
		a.wantProblem(507, "disk_full")
		return a
	}
	a := fill()
	if !strings.Contains(string(a.body), "bytes are free") {
		t.Errorf("507 does not report the free space: %s", a.body)
	}
	// Unlike clients, a compaction may use the reserve temporarily.
	if free := disk.freeBytes(t); free < 16<<20 {
		t.Errorf("%d bytes of the 24 MiB reserve are left; compactions must leave 16 MiB", free)
	}
	eventually(t, func() string {
		if free := disk.freeBytes(t); free < 20<<20 {
			return fmt.Sprintf("%d bytes are left of a reserve of 24 MiB", free)
		}
		return ""
	})
	h := s.get("/health").wantStatus(200)
	if !strings.Contains(string(h.body), "degraded") || !strings.Contains(string(h.body), "disk is full") {
		t.Errorf("/health on a full disk: %s", h.body)
	}
	m := string(s.get("/metrics/prometheus").wantStatus(200).body)
	for _, want := range []string{"scribe_node_disk_full 1\n", "scribe_node_disk_refused_writes_total ",
		"scribe_node_disk_free_bytes ", "scribe_node_disk_reserve_bytes "} {
		if !strings.Contains(m, want) {
			t.Errorf("metrics without %q", want)
		}
	}
	if st := s.status(); len(st.Members) != 1 || st.Members[0].Healthy || st.Members[0].Detail == "" {
		t.Errorf("members on a full disk: %+v", st.Members)
	}
	s.seal()
	s.kill()
	s = start(t, o)
	s.get("/v1/kv/k00001").wantStatus(200)
	fill() // compactions and log trimming may have freed some space
	if err := os.Remove(others); err != nil {
		t.Fatal(err)
	}
	eventually(t, func() string {
		if a := put(); a.status != 201 {
			return string(a.body)
		}
		return ""
	})
	eventually(t, func() string {
		if h := s.get("/health"); !strings.Contains(string(h.body), `"ok"`) {
			return string(h.body)
		}
		return ""
	})
}

// TestFileSizeLimit sets RLIMIT_FSIZE to the size of a log file, so that writing the larger
// segments fails with EFBIG instead of ENOSPC. It needs no privileges.
func TestFileSizeLimit(t *testing.T) {
	limit := func(s *process, bytes uint64) {
		s.t.Helper()
		if err := unix.Prlimit(s.pid(), unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: bytes, Max: math.MaxUint64}, nil); err != nil {
			s.t.Fatal(err)
		}
	}
	env := []string{"SCRIBE_STORAGE_SEAL_BYTES=2MiB", "SCRIBE_STORAGE_WAL_FILE_BYTES=1MiB"}
	fillAndFree(t, options{dir: filepath.Join(t.TempDir(), "data"), env: env}, func(s *process) {
		limit(s, 1<<20)
	}, func(s *process) {
		limit(s, math.MaxUint64)
	})
}

// fillAndFree fills a node's disk and frees it again. Writes must fail only with 507, reads must
// continue, no acknowledged write may be lost even after a kill, and writes must resume without a
// restart.
func fillAndFree(t *testing.T, o options, fill, free func(*process)) {
	t.Helper()
	s := start(t, o)
	acked := make(map[string]string)
	n := 0
	// put writes one more value and records it if it was acknowledged.
	put := func() *response {
		n++
		key := fmt.Sprintf("k%05d", n)
		value := fmt.Sprint(n, " ") + string(noise(100<<10, key))
		a := s.do("PUT", "/v1/kv/"+key, []byte(value))
		if a.status == 201 {
			acked[key] = value
		}
		return a
	}
	for range 40 {
		put().wantStatus(201)
	}
	fill(s)
	wantRejected := func() {
		t.Helper()
		for range 500 {
			a := put()
			if a.status == 201 {
				continue
			}
			if a.status == 503 { // overloaded before it is full
				continue
			}
			a.wantProblem(507, "disk_full")
			if a.header.Get("Retry-After") == "" {
				t.Errorf("507 without Retry-After")
			}
			return
		}
		t.Fatal("a full disk accepted 500 writes of 100 KiB")
	}
	wantRejected()
	// All kinds of writes are rejected, and all kinds of reads succeed.
	s.batch(`{"ops":[{"op":"put","key":"b","value":"`+strings.Repeat("x", 1<<20)+`"}]}`).wantProblem(507, "disk_full")
	check := func() {
		t.Helper()
		for key, value := range acked {
			s.get("/v1/kv/" + key).wantStatus(200).wantBody(value)
		}
		s.replay()
	}
	check()
	s.get("/health").wantStatus(200)
	s.get("/v1/range?keys_only=1").wantStatus(200)
	s.get("/verify/k00001").wantStatus(200)
	s.get("/v1/history/k00001").wantStatus(200)

	// A kill on a full disk loses nothing. The node serves reads again, because its log has space
	// reserved for a new term.
	s.kill()
	s = start(t, o)
	for key, value := range acked {
		s.get("/v1/kv/" + key).wantStatus(200).wantBody(value)
	}
	if a := put(); a.status != 503 && a.status != 507 && a.status != 201 {
		t.Errorf("%s: status %d on a full disk: %s", a.what, a.status, a.body)
	}
	free(s)
	s.awaitReady()
	check()
	for range 60 {
		eventually(t, func() string {
			a := put()
			if a.status == 503 || a.status == 507 { // the flusher is catching up
				return string(a.body)
			}
			a.wantStatus(201)
			return ""
		})
	}
	s.seal()
	check()
	s.stop()
	s = start(t, o)
	check()
}
