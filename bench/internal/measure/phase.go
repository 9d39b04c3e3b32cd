package measure

import (
	"context"
	"encoding/json"
	"io"
	"os"
	"os/exec"
)

// Child runs the benchmark's own program to execute plan, and decodes its result into got. No
// memory, cache or goroutine carries over between phases. The child inherits standard error.
func Child(ctx context.Context, program string, plan, got any) error {
	told, err := json.Marshal(plan)
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, program, "-child", string(told))
	cmd.Stderr = os.Stderr
	answer, err := cmd.Output()
	if err != nil {
		return err
	}
	return json.Unmarshal(answer, got)
}

// Answer implements -child: it runs the phase and writes the result to w.
func Answer[Plan, Figures any](told string, w io.Writer, run func(Plan) (Figures, error)) error {
	var p Plan
	if err := json.Unmarshal([]byte(told), &p); err != nil {
		return err
	}
	got, err := run(p)
	if err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(got)
}
