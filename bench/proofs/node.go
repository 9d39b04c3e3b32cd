package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/dataset"
	"github.com/scribe-ledger/scribe/tlog"
)

const batchOps = 5000

// startNode runs a node without a cold tier, and waits until it is ready.
func startNode() (stop func(), err error) {
	free, err := net.Listen("tcp", *listen) // Fail if the port is in use, to avoid filling another ledger.
	if err != nil {
		return nil, err
	}
	free.Close()
	dir := *dataDir
	if dir == "" {
		if dir, err = os.MkdirTemp("", "scribe-proofs-"); err != nil {
			return nil, err
		}
	}
	cmd := exec.Command(*nodeBin, "--listen", *listen, "--raft-listen", "127.0.0.1:0", "--data-dir", dir, "--log-level", "warn")
	cmd.Env, cmd.Stderr = append(os.Environ(), "SCRIBE_TIER_BACKEND=none"), os.Stderr
	stop = func() {
		if cmd.Process != nil {
			cmd.Process.Signal(os.Interrupt)
			cmd.Wait()
		}
		if *dataDir == "" {
			os.RemoveAll(dir)
		}
	}
	if err = cmd.Start(); err == nil {
		for range 600 {
			if _, err = fetch(http.MethodGet, "/readyz", nil); err == nil {
				return stop, nil
			}
			time.Sleep(50 * time.Millisecond)
		}
	}
	stop()
	return nil, err
}

// fill writes the batches that the ledger lacks, and then seals and compacts, so that no background
// work runs during the measurement.
func fill(ctx context.Context, c *client.Client) error {
	var body []byte
	for from := uint64(0); from < *entries; from += batchOps {
		to := min(from+batchOps, *entries)
		if _, err := c.Get(ctx, keyOf(to-1), client.GetOptions{}); err == nil {
			continue
		} else if !client.IsCode(err, client.CodeKeyNotFound) {
			return err
		}
		body = body[:0]
		for i := from; i < to; i++ {
			body = appendPut(body, i)
		}
		if _, err := fetch(http.MethodPost, "/v1/batch", body); err != nil {
			return err
		}
	}
	if body == nil {
		return nil
	}
	_, err := fetch(http.MethodPost, "/v1/admin/seal", nil)
	if err == nil {
		_, err = fetch(http.MethodPost, "/v1/admin/compact", nil)
	}
	return err
}

// appendPut appends the put of key i to a batch in binary form.
func appendPut(body []byte, i uint64) []byte {
	body = dataset.AppendKey(append(body, byte(tlog.OpPut), dataset.KeyBytes), i)
	return dataset.AppendValue(binary.AppendUvarint(body, dataset.ValueBytes), i)
}

// fetch returns the body of a successful response. batch is nil or a batch in binary form.
func fetch(method, target string, batch []byte) ([]byte, error) {
	r, err := http.NewRequest(method, "http://"+*listen+target, bytes.NewReader(batch))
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
