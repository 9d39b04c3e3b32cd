package masterkey

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"time"
)

const (
	// maxStderrBytes limits the part of a command's standard error that an error quotes.
	maxStderrBytes = 1 << 10
	// pipeTimeout is how long a process that the command has left behind may keep its output open.
	pipeTimeout = time.Second
	// statusNotExecutable is the exit status of a shell that has found a program, but cannot run it.
	statusNotExecutable = 126
)

// capabilityHint explains EPERM from exec: Linux does not start a program whose file capability is
// outside the bounding set, which the shipped systemd unit empties.
const capabilityHint = "if getcap shows that the program has a file capability, as the packaged vault does, " +
	"run systemctl edit scribe and allow it under [Service], as in CapabilityBoundingSet=CAP_IPC_LOCK"

// possibleKey matches text that is long enough to be a key in base64 or in hexadecimal. A script
// that traces its commands prints the key on standard error too.
var possibleKey = regexp.MustCompile(`[A-Za-z0-9+/_-]{43,}=*`)

// findProgram returns an error unless name is an executable file, or one is found in PATH.
func findProgram(name string) error {
	if _, err := exec.LookPath(name); err != nil {
		return fmt.Errorf("cannot be run: %w; install the program, or give its full path", err)
	}
	return nil
}

// runCommand runs a program without a shell and without input, and returns its standard output. It
// kills the program when ctx ends.
func runCommand(ctx context.Context, args []string) (string, error) {
	stdout := &limitedBuffer{limit: maxTextBytes + 1} // the extra byte shows that there is too much
	stderr := &limitedBuffer{limit: maxStderrBytes}
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = stdout, stderr, pipeTimeout
	killChildrenOnCancel(cmd)
	err := cmd.Run()
	if len(stdout.data) > maxTextBytes {
		return "", fmt.Errorf("%s has printed more than %d bytes; it must print only the master keys", args[0], maxTextBytes)
	}
	// A command may leave an agent running, which inherits the pipes.
	hasSucceeded := cmd.ProcessState != nil && cmd.ProcessState.Success()
	if !hasSucceeded {
		failure := fmt.Errorf("%s has failed: %w%s", args[0], cmp.Or(context.Cause(ctx), err), quoteStderr(stderr))
		if isExecForbidden(err, stderr.data) {
			return "", fmt.Errorf("%w; %s", failure, capabilityHint)
		}
		return "", failure
	}
	return string(stdout.data), nil
}

// isExecForbidden reports whether the kernel has rejected a program with EPERM. The program is either
// the command itself, or one that the command's shell has tried to run.
func isExecForbidden(err error, stderr []byte) bool {
	exit, hasExited := errors.AsType[*exec.ExitError](err)
	if hasExited {
		return exit.ExitCode() == statusNotExecutable && bytes.Contains(stderr, []byte("not permitted"))
	}
	return errors.Is(err, syscall.EPERM)
}

// quoteStderr returns the start of a command's standard error as the end of a one-line message.
func quoteStderr(stderr *limitedBuffer) string {
	text := string(stderr.data)
	if len(text) == stderr.limit {
		text = text[:strings.LastIndexAny(text, " \n")+1] // the last word may be a part of a key
	}
	text = possibleKey.ReplaceAllLiteralString(text, "[redacted]")
	text = strings.Join(strings.Fields(text), " ")
	if text == "" {
		return ""
	}
	return ": " + strings.ToValidUTF8(text, "?")
}

// A limitedBuffer keeps the first limit bytes that are written to it, and discards the rest.
type limitedBuffer struct {
	data  []byte
	limit int
}

func (b *limitedBuffer) Write(p []byte) (int, error) {
	b.data = append(b.data, p[:min(len(p), b.limit-len(b.data))]...)
	return len(p), nil
}
