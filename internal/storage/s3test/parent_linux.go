package s3test

import (
	"os/exec"
	"syscall"
)

// killWithParent kills the server when the test process exits for any reason.
func killWithParent(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}
