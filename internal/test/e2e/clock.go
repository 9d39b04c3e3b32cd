package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// clockSource is added to scribe-node. Its argument is the file that has the clock's offset. It polls
// that file, because reading it for each timestamp would slow the node.
const clockSource = `package main

import (
	"os"
	"sync/atomic"
	"time"
)

func newTestClock() func() time.Time {
	var offset atomic.Int64
	load := func() {
		text, _ := os.ReadFile(%q)
		if d, err := time.ParseDuration(string(text)); err == nil {
			offset.Store(int64(d))
		}
	}
	load()
	go func() {
		for range time.Tick(20 * time.Millisecond) {
			load()
		}
	}()
	return func() time.Time { return time.Now().Add(time.Duration(offset.Load())) }
}
`

// A Clock is the wall clock of a special build of scribe-node. All Linux processes share one wall clock,
// and libfaketime has no effect on Go programs.
type Clock struct {
	BinDir string // has that build
	t      *testing.T
	file   string
}

// BuildWithClock builds a scribe-node whose clock is correct until SetOffset is called.
func BuildWithClock(t *testing.T) *Clock {
	const options = "cmd/scribe-node/options.go"
	dir := t.TempDir()
	c := &Clock{BinDir: dir, t: t, file: filepath.Join(dir, "offset")}
	WriteFiles(t, dir, map[string]string{
		"options.go": strings.Replace(ReadFiles(t, options)[options], "return opts", "opts.Wall = newTestClock(); return opts", 1),
		"clock.go":   fmt.Sprintf(clockSource, c.file),
		"overlay":    fmt.Sprintf(`{"Replace":{%q:%q,"cmd/scribe-node/testclock.go":%q}}`, options, dir+"/options.go", dir+"/clock.go"),
	})
	build := exec.Command("go", "build", "-C", Root, "-overlay", dir+"/overlay", "-o", dir+"/", "./cmd/scribe-node")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return c
}

// SetOffset puts the clock ahead of the true time. Running nodes notice that after a moment.
func (c *Clock) SetOffset(offset time.Duration) {
	testkit.NoError(c.t, os.WriteFile(c.file, []byte(offset.String()), 0o600))
}
