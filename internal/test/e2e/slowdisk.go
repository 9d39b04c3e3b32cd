package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// Frozen is the delay of a disk that completes no sync.
const Frozen = time.Hour

// DelaySyncs delays each sync of a process until thaw is called or the test ends. It needs strace, and
// the permission to trace the process.
func DelaySyncs(t *testing.T, pid int, delay time.Duration) (thaw func()) {
	t.Helper()
	const calls = "fsync,fdatasync,msync"
	strace := exec.Command("strace", "-f", "-qq", "-o", os.DevNull, "-p", strconv.Itoa(pid),
		"-e", "trace="+calls, "-e", fmt.Sprintf("inject=%s:delay_enter=%dms", calls, delay.Milliseconds()))
	strace.Stderr = os.Stderr
	if err := strace.Start(); err != nil {
		t.Fatal(err)
	}
	thaw = sync.OnceFunc(func() {
		_ = strace.Process.Kill() // It may have ended with the process.
		_ = strace.Wait()
	})
	t.Cleanup(thaw)
	Eventually(t, func() string {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		if !strings.Contains(string(status), fmt.Sprintf("TracerPid:\t%d\n", strace.Process.Pid)) {
			return fmt.Sprint("strace has not attached: ", err)
		}
		return ""
	})
	return thaw
}
