package localnode

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/tlog"
)

// A Node is a running scribe-node without a cold tier.
type Node struct {
	Address string
	cmd     *exec.Cmd
	scratch string // the data directory, if it is temporary
}

// Start runs program and waits until it is ready. An empty dir selects a temporary directory. env
// adds variables to the environment.
func Start(program, address, dir string, env ...string) (*Node, error) {
	n, err := launch(program, address, dir, env, "--raft-listen", anyPort)
	if err != nil {
		return nil, err
	}
	if err := n.awaitReady(); err != nil {
		n.Stop()
		return nil, err
	}
	return n, nil
}

// StartCluster runs a cluster in temporary directories, and waits until its nodes are ready. The
// caller must stop the returned nodes, even after an error.
func StartCluster(program string, size int) (nodes []*Node, err error) {
	peers, members := make([]string, size), make([]string, size)
	for i := range size {
		if peers[i], err = FreeAddress(); err != nil {
			return nil, err
		}
		members[i] = fmt.Sprint(i+1, "=", peers[i])
	}
	for i, peer := range peers {
		n, err := launch(program, anyPort, "", nil, "--node-id", fmt.Sprint(i+1), "--raft-listen", peer, "--initial-cluster", strings.Join(members, ","))
		if err != nil {
			return nodes, err
		}
		nodes = append(nodes, n)
	}
	for i := 0; i < size && err == nil; i++ {
		err = nodes[i].awaitReady()
	}
	return nodes, err
}

const anyPort = "127.0.0.1:0"

// FreeAddress returns an unused loopback address.
func FreeAddress() (string, error) { return checkFree(anyPort) }

// checkFree resolves address. It fails if the port is in use, to avoid filling another ledger.
func checkFree(address string) (string, error) {
	free, err := net.Listen("tcp", address)
	if err != nil {
		return "", err
	}
	return free.Addr().String(), free.Close()
}

func launch(program, address, dir string, env []string, flags ...string) (_ *Node, err error) {
	n := &Node{}
	if n.Address, err = checkFree(address); err != nil {
		return nil, err
	}
	if dir == "" {
		if dir, err = os.MkdirTemp("", "scribe-bench-"); err != nil {
			return nil, err
		}
		n.scratch = dir
	}
	n.cmd = exec.Command(program, append(flags, "--listen", n.Address, "--data-dir", dir, "--log-level", "warn")...)
	n.cmd.Env, n.cmd.Stderr = slices.Concat(os.Environ(), env, []string{"SCRIBE_TIER_BACKEND=none"}), os.Stderr
	if err := n.cmd.Start(); err != nil {
		n.Stop()
		return nil, err
	}
	return n, nil
}

func (n *Node) awaitReady() (err error) {
	for range 600 {
		if _, err = n.Fetch(http.MethodGet, "/readyz", nil); err == nil {
			break
		}
		time.Sleep(50 * time.Millisecond)
	}
	return err
}

// Stop ends the process and removes a temporary directory.
func (n *Node) Stop() {
	if n.cmd.Process != nil {
		n.cmd.Process.Signal(os.Interrupt)
		n.cmd.Wait()
	}
	if n.scratch != "" {
		os.RemoveAll(n.scratch)
	}
}

// URL returns the node's endpoint.
func (n *Node) URL() string { return "http://" + n.Address }

// Settle seals and compacts, so that no background work runs during a measurement.
func (n *Node) Settle() error {
	_, err := n.Fetch(http.MethodPost, "/v1/admin/seal", nil)
	if err == nil {
		_, err = n.Fetch(http.MethodPost, "/v1/admin/compact", nil)
	}
	return err
}

// AppendPut appends a put to a batch in binary form.
func AppendPut(batch, key, value []byte) []byte {
	batch = append(binary.AppendUvarint(append(batch, byte(tlog.OpPut)), uint64(len(key))), key...)
	return append(binary.AppendUvarint(batch, uint64(len(value))), value...)
}

// Fetch returns the body of a successful response. batch is nil or a batch in binary form.
func (n *Node) Fetch(method, target string, batch []byte) ([]byte, error) {
	r, err := http.NewRequest(method, n.URL()+target, bytes.NewReader(batch))
	if err != nil {
		return nil, err
	}
	if batch != nil {
		r.Header.Set("Content-Type", "application/x-scribe-batch")
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode/100 != 2 {
		err = fmt.Errorf("%s: %s: %s", target, resp.Status, b)
	}
	return b, err
}
