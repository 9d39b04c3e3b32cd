package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/config"
)

// A process is one node's process.
type process struct {
	id       int
	url      string
	raftAddr string
	dir      string
	logFile  string
	args     []string // the command line
	env      []string
	cmd      *exec.Cmd
	done     chan struct{} // closed when the process exits; nil before it starts
	result   error         // exit status; valid once done is closed
}

// newProcess configures a node that discovers the others through node 1. Using a seed instead of
// broadcast keeps two clusters on one machine separate.
func newProcess(o options, id int) *process {
	p := &process{id: id, dir: o.nodeDir(id),
		logFile: filepath.Join(o.data, fmt.Sprintf("node-%d.log", id)), raftAddr: fmt.Sprintf("127.0.0.1:%d", o.raftPort+id-1)}
	listen := fmt.Sprintf("127.0.0.1:%d", o.httpPort+id-1)
	p.args = []string{o.node, "--node-id", fmt.Sprint(id), "--data-dir", p.dir, "--listen", listen,
		"--raft-listen", p.raftAddr, "--expect", fmt.Sprint(o.nodes), "--seeds", fmt.Sprintf("127.0.0.1:%d", o.raftPort)}
	p.env = os.Environ()
	if !slices.ContainsFunc(p.env, choosesTier) {
		p.env = append(p.env, "SCRIBE_TIER_DIR="+filepath.Join(o.data, storeDir))
	}
	if o.legacyKeyFile != "" {
		p.env = append(p.env, "SCRIBE_SIGNING_KEY_FILE="+o.legacyKeyFile)
	}
	if o.isSecure {
		p.env = append(p.env, o.secureEnv(id)...)
	}
	p.url = "http://" + listen
	// If the configuration is invalid, the node reports it.
	if c, err := config.Load(p.args[1:], p.env, config.ReadFile); err == nil && c.TLS.On() {
		p.url = "https://" + listen
	}
	return p
}

// storeDir is the object store that the nodes share. It is not named "cold", because a single node
// may have used that name in the same directory.
const storeDir = "store"

// choosesTier reports whether an environment variable may configure an object store.
func choosesTier(variable string) bool {
	name, value, _ := strings.Cut(variable, "=")
	switch name {
	case "SCRIBE_CONFIG", "SCRIBE_TIER_BACKEND", "SCRIBE_TIER_DIR":
		return value != ""
	}
	return false
}

// start runs the node with its output in a log file, and sends p to ended when it exits. The node
// gets its own process group, so that Ctrl-C reaches only this program, which then stops the nodes
// gracefully.
func (p *process) start(ended chan<- *process) error {
	log, err := os.OpenFile(p.logFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close() // The child has its own descriptor.
	p.cmd = exec.Command(p.args[0], p.args[1:]...)
	p.cmd.Stdout, p.cmd.Stderr, p.cmd.Env = log, log, p.env
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := p.cmd.Start(); err != nil {
		return fmt.Errorf("start node %d: %w", p.id, err)
	}
	p.done = make(chan struct{})
	go func() {
		p.result = p.cmd.Wait()
		close(p.done)
		ended <- p
	}()
	return nil
}

// terminate asks the node to stop, if it is still running.
func (p *process) terminate() {
	if p.done != nil {
		_ = p.cmd.Process.Signal(syscall.SIGTERM)
	}
}

// wait waits for the node to exit, and kills it after limit.
func (p *process) wait(limit time.Duration) error {
	if p.done == nil {
		return nil
	}
	select {
	case <-p.done:
		return nil
	case <-time.After(limit):
	}
	err := p.cmd.Process.Kill()
	<-p.done
	if err != nil {
		return fmt.Errorf("node %d: %w", p.id, err)
	}
	return fmt.Errorf("node %d did not stop within %v and was killed", p.id, limit)
}

const (
	lastLines     = 5
	lastLineBytes = 64 << 10
)

// lastLines returns the end of the node's log.
func (p *process) lastLines() string {
	b, err := os.ReadFile(p.logFile)
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(b[max(0, len(b)-lastLineBytes):])), "\n")
	return strings.Join(lines[max(0, len(lines)-lastLines):], "\n")
}
