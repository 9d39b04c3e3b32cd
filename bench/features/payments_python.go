package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"time"
)

const (
	// pythonProcesses is the number of callers in the rows with blocking clients.
	pythonProcesses = 8
	// asyncioTasks is the number of callers in the rows with one event loop.
	asyncioTasks = 16
	// transfersPerCall is the size of a call in the rows that send many transfers together.
	transfersPerCall = 16
)

// A pythonLoad describes the callers of payments.py.
type pythonLoad struct {
	name, mode       string
	callers, perCall int
}

func inProcesses(perCall int) pythonLoad {
	name := fmt.Sprintf("%d Python processes, %d per call", pythonProcesses, perCall)
	return pythonLoad{name: name, mode: "processes", callers: pythonProcesses, perCall: perCall}
}

func inTasks() pythonLoad {
	name := fmt.Sprintf("%d asyncio tasks", asyncioTasks)
	return pythonLoad{name: name, mode: "tasks", callers: asyncioTasks, perCall: 1}
}

// pythonRows returns the row in which payments.py pays into the hot account at url, unless -python
// is empty. The script's environment gets env, and paid receives the cents of each round.
func pythonRows(name, url string, load pythonLoad, paid func(cents int64), env ...string) []paymentRow {
	if *python == "" {
		return nil
	}
	return []paymentRow{{name + ", " + load.name, func(ctx context.Context, window time.Duration) (rate float64, _ error) {
		cmd := exec.CommandContext(ctx, *python, "bench/features/payments.py", load.mode,
			fmt.Sprint(load.callers), fmt.Sprint(window.Seconds()), fmt.Sprint(*accounts), fmt.Sprint(load.perCall), url)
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
