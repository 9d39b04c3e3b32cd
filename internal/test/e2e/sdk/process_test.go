//go:build sdk

package sdk

import (
	"encoding/json"
	"fmt"
	"io"
	"os/exec"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// A driverProcess is a running driver of an SDK.
type driverProcess struct {
	cmd      *exec.Cmd
	stdin    io.Closer
	requests *json.Encoder
	answers  *json.Decoder
	stderr   e2e.Output
}

func startDriverProcess(t *testing.T, command []string) *driverProcess {
	p := &driverProcess{cmd: exec.Command(command[0], command[1:]...)}
	p.cmd.Dir, p.cmd.Env, p.cmd.Stderr = e2e.Root, e2e.CleanEnv(), &p.stderr
	stdin, err := p.cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdout, err := p.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := p.cmd.Start(); err != nil {
		t.Fatalf("start the driver: %v; make test-sdk builds it", err)
	}
	p.stdin, p.requests, p.answers = stdin, json.NewEncoder(stdin), json.NewDecoder(stdout)
	return p
}

// maxProofWait is how long an SDK asks for the missing proof of a write.
const maxProofWait = time.Minute

// serve sends a request and waits for its answer. It kills a driver that hangs.
func (p *driverProcess) serve(r sdkRequest) (a sdkAnswer) {
	defer time.AfterFunc(maxProofWait+2*e2e.WaitTimeout, func() { _ = p.cmd.Process.Kill() }).Stop()
	err := p.requests.Encode(r)
	if err == nil {
		err = p.answers.Decode(&a)
	}
	if err != nil {
		return sdkAnswer{Kind: "crash", Message: fmt.Sprintf("the driver exited or hung: %v\n%s", err, p.stderr.Tail(4<<10))}
	}
	return a
}

func (p *driverProcess) exit() string {
	defer time.AfterFunc(2*e2e.WaitTimeout, func() { _ = p.cmd.Process.Kill() }).Stop()
	before := len(p.stderr.String())
	p.stdin.Close()
	if err := p.cmd.Wait(); err != nil {
		fmt.Fprintln(&p.stderr, err)
	}
	return p.stderr.String()[before:]
}

func (p *driverProcess) stop() {
	_ = p.cmd.Process.Kill()
	_ = p.cmd.Wait() // It reports the kill.
}
