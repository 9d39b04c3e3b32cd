package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"time"
)

const (
	// pythonProcesses is the number of callers in a Python row.
	pythonProcesses = 8
	// transfersPerCall is the size of a call in the rows that send many transfers together.
	transfersPerCall = 16
)

// pythonRows returns the row in which payments.py pays into the hot account at url, unless -python
// is empty. The script's environment gets env, and paid receives the cents of each round.
func pythonRows(name, url string, perCall int, paid func(cents int64), env ...string) []paymentRow {
	if *python == "" {
		return nil
	}
	name = fmt.Sprintf("%s, %d Python processes, %d per call", name, pythonProcesses, perCall)
	return []paymentRow{{name, func(ctx context.Context, window time.Duration) (rate float64, _ error) {
		cmd := exec.CommandContext(ctx, *python, "bench/features/payments.py",
			fmt.Sprint(pythonProcesses), fmt.Sprint(window.Seconds()), fmt.Sprint(*accounts), fmt.Sprint(perCall), url)
		cmd.Env, cmd.Stderr = append(os.Environ(), env...), os.Stderr
		out, err := cmd.Output()
		if err != nil {
			return 0, fmt.Errorf("%s: %w", cmd, err)
		}
		var cents int64
		_, err = fmt.Sscan(string(out), &rate, &cents)
		paid(cents)
		return rate, err
	}}}
}
