package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
)

// processTime returns the user and system CPU time of a process, including its threads and
// children.
func processTime(pid int) (time.Duration, error) {
	total, err := measure.CPUTime(pid)
	if err != nil {
		return 0, err
	}
	ended, err := endedChildrenTime(pid)
	if err != nil {
		return 0, err
	}
	running, err := children(pid)
	for _, child := range running {
		t, _ := measure.CPUTime(child) // A child that has just exited is included in the next reading.
		total += t
	}
	return total + ended, err
}

// children returns the processes forked by the main thread, such as Redis's log rewriter.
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
	// The second field is the program name in parentheses and may contain anything. cutime and
	// cstime are fields 16 and 17.
	_, rest, _ := strings.Cut(string(b), ") ")
	fields := strings.Fields(rest)
	if len(fields) < 15 {
		return 0, fmt.Errorf("/proc/%d/stat has %d fields", pid, len(fields))
	}
	ticks, err := numbers(fields[13:15])
	if err != nil {
		return 0, err
	}
	return time.Duration(ticks[0]+ticks[1]) * measure.ClockTick, nil
}

// ownTime returns the CPU time of this process and of the children that it has waited for,
// including wrk.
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
