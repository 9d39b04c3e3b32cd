package engine

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
)

// usage is the process's resource usage since it started.
type usage struct {
	at         time.Time
	cpu        time.Duration
	written    int64 // bytes passed to write calls
	fromDevice int64
	peakMiB    float64 // peak resident memory, including mapped files
}

func used() (usage, error) {
	at := time.Now()
	cpu, errCPU := measure.CPUTime(os.Getpid())
	text, errIO := os.ReadFile("/proc/self/io")
	peak, errPeak := measure.MemoryMiB(os.Getpid(), measure.PeakResident)
	counts := measure.ParseFields(string(text))
	return usage{at, cpu, int64(counts["wchar"]), int64(counts["read_bytes"]), peak}, errors.Join(errCPU, errIO, errPeak)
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
