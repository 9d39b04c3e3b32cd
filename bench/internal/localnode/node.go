package localnode

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/tlog"
)

// NodeFlags returns the flags that make p member i of the cluster with the given Raft addresses.
func (p *Process) NodeFlags(i int, peers []string) []string {
	flags := []string{"--node-id", strconv.Itoa(i + 1), "--listen", p.Address, "--raft-listen", peers[i], "--data-dir", p.Dir, "--log-level", "warn"}
	if len(peers) > 1 {
		flags = append(flags, "--initial-cluster", ListMembers("%d=%s", peers))
	}
	return flags
}

// ListMembers formats the number and address of each peer, and joins them with commas.
func ListMembers(format string, peers []string) string {
	var members []string
	for i, peer := range peers {
		members = append(members, fmt.Sprintf(format, i+1, peer))
	}
	return strings.Join(members, ",")
}

// StartNodes runs nodes as a cluster on free ports, and waits until it is ready.
func (g *Group) StartNodes(ctx context.Context, program string, nodes ...*Process) error {
	addrs, err := FreeAddresses(2 * len(nodes))
	if err != nil {
		return err
	}
	peers := addrs[len(nodes):]
	if len(nodes) == 1 {
		peers[0] = "127.0.0.1:0" // the same in every run, for a data directory that is reused
	}
	for i, p := range nodes {
		p.Address = addrs[i]
		if err := g.Start(ctx, p, program, p.NodeFlags(i, peers)...); err != nil {
			return err
		}
	}
	for i := 0; i < len(nodes) && err == nil; i++ {
		err = nodes[i].AwaitReady("/readyz")
	}
	return err
}

// URL returns the server's endpoint.
func (p *Process) URL() string {
	if p.TLS != nil {
		return "https://" + p.Address
	}
	return "http://" + p.Address
}

// Get returns the body of a successful response.
func (p *Process) Get(target string) ([]byte, error) { return readBody(p.client.Get(p.URL() + target)) }

// PutBatch writes the keys and values that entry returns for first to end-1, in one binary batch.
func (p *Process) PutBatch(first, end int, entry func(i int) (key, value []byte)) error {
	var batch []byte
	for i := first; i < end; i++ {
		key, value := entry(i)
		batch = append(binary.AppendUvarint(append(batch, byte(tlog.OpPut)), uint64(len(key))), key...)
		batch = append(binary.AppendUvarint(batch, uint64(len(value))), value...)
	}
	_, err := readBody(p.client.Post(p.URL()+"/v1/batch", "application/x-scribe-batch", bytes.NewReader(batch)))
	return err
}

// Seal flushes a node's memtable to a segment.
func (p *Process) Seal() error { return p.post("/v1/admin/seal") }

// Settle seals and compacts, so that no background work runs during a measurement.
func (p *Process) Settle() error { return cmp.Or(p.Seal(), p.post("/v1/admin/compact")) }

func (p *Process) post(target string) error {
	_, err := readBody(p.client.Post(p.URL()+target, "", nil))
	return err
}

func readBody(resp *http.Response, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		return b, err
	}
	if resp.StatusCode/100 != 2 {
		return b, fmt.Errorf("%s: %s: %s", resp.Request.URL, resp.Status, b)
	}
	return b, nil
}
