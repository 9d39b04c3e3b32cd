//go:build unix

package masterkey

import (
	"os/exec"
	"syscall"
)

// killChildrenOnCancel runs cmd in a process group of its own, and kills that group on cancellation.
// Otherwise every attempt would leave behind the hung client that a script has started.
func killChildrenOnCancel(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
}
