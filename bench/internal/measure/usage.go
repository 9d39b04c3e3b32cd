package measure

import (
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// ClockTick is the unit of times in /proc. USER_HZ is 100 on every architecture that Go runs on.
const ClockTick = 10 * time.Millisecond

// MachineTime returns the time that the CPUs have not been idle since boot, and the part of it that
// the hypervisor has stolen.
func MachineTime() (busy, stolen time.Duration, err error) {
	stat, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, 0, err
	}
	var user, nice, system, idle, iowait, irq, softirq, steal time.Duration
	_, err = fmt.Sscanf(string(stat), "cpu %d %d %d %d %d %d %d %d", &user, &nice, &system, &idle, &iowait, &irq, &softirq, &steal)
	return (user + nice + system + irq + softirq + steal) * ClockTick, steal * ClockTick, err
}

// Stolen returns the total CPU time that the hypervisor has stolen since boot, in steps of 10 ms.
// It returns 0 if the system does not report it.
func Stolen() time.Duration {
	_, stolen, _ := MachineTime()
	return stolen
}

// Calm reports whether the time stolen during a window is at most 1% of the CPU. A window shorter
// than a second is too short to measure and is considered calm.
func Calm(stolen, window time.Duration) bool {
	return window < time.Second || stolen <= window*time.Duration(runtime.NumCPU())/100
}

// CPUTime returns the CPU time used by all threads of a process. It requires Linux.
func CPUTime(pid int) (time.Duration, error) {
	var t unix.Timespec
	// the clock that clock_getcpuclockid(3) returns
	if err := unix.ClockGettime(int32(^pid<<3|2), &t); err != nil {
		return 0, fmt.Errorf("CPU time of process %d: %w", pid, err)
	}
	return time.Duration(t.Nano()), nil
}

// ParseFields returns the numbers in lines such as "name: 123 kB" of /proc, or "name 123" of
// Prometheus metrics.
func ParseFields(text string) map[string]float64 {
	fields := make(map[string]float64)
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) > 1 {
			if v, err := strconv.ParseFloat(words[1], 64); err == nil {
				fields[strings.TrimSuffix(words[0], ":")] = v
			}
		}
	}
	return fields
}

// Fields of a process's status, for MemoryMiB.
const (
	Resident     = "VmRSS"
	PeakResident = "VmHWM"
	Anonymous    = "RssAnon" // resident memory without mapped files
)

// MemoryMiB returns a field of a process's status.
func MemoryMiB(pid int, field string) (float64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	kib, ok := ParseFields(string(status))[field]
	if err != nil {
		return kib / 1024, err
	}
	if !ok {
		return kib / 1024, fmt.Errorf("the status of process %d has no %s", pid, field)
	}
	return kib / 1024, nil
}

// WatchMemory samples the MemoryMiB of this process until peak is called, which returns the largest
// sample, or 0 if the system does not report the field.
func WatchMemory(field string, interval time.Duration) (peak func() float64) {
	most := 0.0
	sample := func() error {
		mib, err := MemoryMiB(os.Getpid(), field)
		most = max(most, mib)
		return err
	}
	stop := Background(interval, sample)
	return func() float64 {
		stop()
		sample()
		return most
	}
}
