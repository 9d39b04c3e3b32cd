package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/phase"
)

// clockTick is the unit of /proc/<pid>/stat on Linux: USER_HZ is 100 on every architecture that Go runs on.
const clockTick = 10 * time.Millisecond

// processTime is the CPU time, user and system, that a process has taken so far, with all its threads and children.
func processTime(pid int) (time.Duration, error) {
	total, err := phase.CPUTime(pid)
	if err != nil {
		return 0, err
	}
	ended, err := endedChildrenTime(pid)
	if err != nil {
		return 0, err
	}
	running, err := children(pid)
	for _, child := range running {
		t, _ := phase.CPUTime(child) // a child that has just ended is in the next reading
		total += t
	}
	return total + ended, err
}

// children are the processes that the main thread has forked, as Redis does to rewrite its log.
func children(pid int) ([]int, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", pid))
	if err != nil {
		return nil, err
	}
	return numbers(strings.Fields(string(b)))
}

func numbers(words []string) ([]int, error) {
	var out []int
	for _, word := range words {
		n, err := strconv.Atoi(word)
		if err != nil {
			return nil, err
		}
		out = append(out, n)
	}
	return out, nil
}

func endedChildrenTime(pid int) (time.Duration, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	// The second field is the program's name in parentheses, and may hold anything; cutime and cstime are 16 and 17.
	_, rest, _ := strings.Cut(string(b), ") ")
	fields := strings.Fields(rest)
	if len(fields) < 15 {
		return 0, fmt.Errorf("/proc/%d/stat has %d fields", pid, len(fields))
	}
	ticks, err := numbers(fields[13:15])
	if err != nil {
		return 0, err
	}
	return time.Duration(ticks[0]+ticks[1]) * clockTick, nil
}

// machineTime is the CPU time that all processes and the kernel have taken so far, and what the hypervisor took from
// this machine: the first line of /proc/stat without idle and iowait.
func machineTime() (time.Duration, error) {
	b, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, err
	}
	line, _, _ := strings.Cut(string(b), "\n")
	fields := strings.Fields(line) // cpu user nice system idle iowait irq softirq steal …
	if len(fields) < 9 {
		return 0, fmt.Errorf("/proc/stat begins with %q", line)
	}
	var total time.Duration
	for i, field := range fields[1:9] {
		ticks, err := strconv.ParseInt(field, 10, 64)
		if err != nil {
			return 0, err
		}
		if i != 3 && i != 4 {
			total += time.Duration(ticks) * clockTick
		}
	}
	return total, nil
}

// ownTime is that of this process and of the children that it has waited for, wrk among them.
func ownTime() time.Duration {
	var total time.Duration
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var u syscall.Rusage
		if syscall.Getrusage(who, &u) == nil {
			total += time.Duration(u.Utime.Nano() + u.Stime.Nano())
		}
	}
	return total
}
