package measure

import (
	"os"
	"runtime"
	"strconv"
	"strings"
	"time"
)

// Stolen returns the total CPU time that the hypervisor has stolen since boot, in steps of 10 ms.
// It returns 0 if the system does not report it.
func Stolen() time.Duration {
	data, _ := os.ReadFile("/proc/stat")
	line, _, _ := strings.Cut(string(data), "\n")
	if words := strings.Fields(line); len(words) > 8 && words[0] == "cpu" {
		ticks, _ := strconv.ParseInt(words[8], 10, 64)
		return time.Duration(ticks) * (time.Second / 100) // USER_HZ
	}
	return 0
}

// Calm reports whether the time stolen during a window is at most 1% of the CPU. A window shorter
// than a second is too short to measure and is considered calm.
func Calm(stolen, window time.Duration) bool {
	return window < time.Second || stolen <= window*time.Duration(runtime.NumCPU())/100
}
