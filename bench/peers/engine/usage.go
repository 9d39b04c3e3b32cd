package engine

import (
	"bufio"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// usage is the process's resource usage since it started.
type usage struct {
	at           time.Time
	cpu          time.Duration
	written      int64 // bytes passed to write calls
	fromDevice   int64
	peakResident int64 // peak resident memory, including mapped files
}

func used() (usage, error) {
	u := usage{at: time.Now()}
	var r syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &r); err != nil {
		return u, err
	}
	u.cpu = time.Duration(r.Utime.Nano() + r.Stime.Nano())
	io, err := fields("/proc/self/io")
	if err != nil {
		return u, err
	}
	u.written, u.fromDevice = io["wchar"], io["read_bytes"]
	status, err := fields("/proc/self/status")
	u.peakResident = status["VmHWM"] << 10
	return u, err
}

// fields parses a file of lines like "name: 123 kB".
func fields(name string) (map[string]int64, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	out := make(map[string]int64)
	for lines := bufio.NewScanner(f); lines.Scan(); {
		name, rest, _ := strings.Cut(lines.Text(), ":")
		if words := strings.Fields(rest); len(words) > 0 {
			if v, err := strconv.ParseInt(words[0], 10, 64); err == nil {
				out[name] = v
			}
		}
	}
	return out, nil
}

// anonymous returns the process's memory, excluding mapped files.
func anonymous() int64 {
	status, err := fields("/proc/self/status")
	if err != nil {
		return 0
	}
	return status["RssAnon"] << 10
}

// watchMemory samples anonymous memory until the returned function is called, which returns the
// peak.
func watchMemory() func() int64 {
	stop, peak := make(chan struct{}), make(chan int64)
	go func() {
		tick := time.NewTicker(50 * time.Millisecond)
		defer tick.Stop()
		most := anonymous()
		for {
			select {
			case <-tick.C:
				most = max(most, anonymous())
			case <-stop:
				peak <- max(most, anonymous())
				return
			}
		}
	}()
	return func() int64 { close(stop); return <-peak }
}

// diskBytes returns the size of the files under dir, with log files counted separately.
func diskBytes(dir string) (tables, logs int64, err error) {
	err = filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		size := info.Sys().(*syscall.Stat_t).Blocks * 512
		if strings.HasSuffix(name, ".log") {
			logs += size
		} else {
			tables += size
		}
		return nil
	})
	return tables, logs, err
}

// dropCached evicts the files under dir from the page cache.
func dropCached(dir string) error {
	return filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		defer f.Close()
		if err := f.Sync(); err != nil {
			return fmt.Errorf("sync %s: %w", name, err)
		}
		return unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
	})
}
