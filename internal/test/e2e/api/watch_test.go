package api

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// retryingClient returns a client for all nodes that retries for longer than an election takes.
func retryingClient(c *e2e.Cluster) *client.Client {
	var urls []string
	for _, p := range c.Nodes {
		urls = append(urls, p.URL(""))
	}
	api, err := client.New(urls, client.Options{Rounds: 200, MaxBackoff: 200 * time.Millisecond})
	if err != nil {
		c.T.Fatal(err)
	}
	c.T.Cleanup(api.CloseIdleConnections)
	return api
}

// TestStreamAndWatchSurviveKills kills every node once, and then the leader, while a writer and a
// watcher run. Each write must be in the ledger once, in order and at the seq of its receipt, and
// the watcher must see the whole ledger.
func TestStreamAndWatchSurviveKills(t *testing.T) {
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	api := retryingClient(c)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	var seen []*client.Entry
	running.Go(func() {
		for e, err := range api.Watch(ctx, client.WatchOptions{From: new(uint64(0))}) {
			if err != nil {
				t.Errorf("the watch ends: %v", err)
				return
			}
			if seen = append(seen, e); e.Key == "last" {
				return
			}
		}
	})

	var receipts []uint64
	w := api.NewWriter(func(w client.Written) error {
		receipts = append(receipts, w.Receipt.Seq)
		return w.Err
	})
	const each = 4000
	for round := range 4 {
		victim := c.Leader()
		if round < 3 {
			victim = c.Nodes[round]
		}
		before, flushed := victim.Status().TreeSize, make(chan error, 1)
		running.Go(func() {
			var err error
			for i := round * each; i < (round+1)*each && err == nil; i++ {
				err = w.Write(ctx, client.BatchOp{Op: client.OpPut, Key: fmt.Sprint("k", i%7), Value: fmt.Append(nil, i)})
			}
			flushed <- cmp.Or(err, w.Flush(ctx))
		})
		// spin until the first group is applied, but not the last
		for victim.Status().TreeSize == before && len(flushed) == 0 {
		}
		victim.Kill()
		if err := <-flushed; err != nil {
			t.Fatal(err)
		}
		victim.Start()
		c.AwaitReady(c.Nodes...)
		c.AwaitAgreement(c.Nodes...)
	}
	if _, err := api.Put(ctx, "last", nil, client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	running.Wait()

	puts := 0
	for seq, e := range seen {
		if e.Seq != uint64(seq) {
			t.Fatalf("the watcher got entry %d, want %d", e.Seq, seq)
		}
		if e.Op == client.OpPut && e.Key != "last" {
			if string(e.Value) != fmt.Sprint(puts) || receipts[puts] != e.Seq {
				t.Fatalf("entry %d has write %s, want write %d", seq, e.Value, puts)
			}
			puts++
		}
	}
	if puts != 4*each {
		t.Errorf("%d of %d writes are in the ledger", puts, 4*each)
	}
}

// TestWatchIsResumed reconnects a watcher 50 times as it moves through cold segments, local
// segments, memory and live writes. It must see each entry once.
func TestWatchIsResumed(t *testing.T) {
	s := e2e.Start(t, e2e.Options{Env: e2e.SharedDirStore(t)})
	s.Fill("cold")
	s.Evict()
	s.Fill("local")
	last, next := "", uint64(0)
	const each = 8
	for range 50 {
		conn := s.Dial()
		fmt.Fprintf(conn, "GET /v1/watch?from=0 HTTP/1.0\r\nLast-Event-ID: %s\r\n\r\n", last)
		lines, end := bufio.NewScanner(conn), next+each
		lines.Buffer(nil, 1<<20)
		lines.Scan() // the watch has begun
		for size := s.Status().TreeSize; size < end+1; size++ {
			s.Put("live", "v")
		}
		for next < end && lines.Scan() {
			if id, ok := strings.CutPrefix(lines.Text(), "id: "); ok {
				if last = id; id != fmt.Sprint(next) {
					t.Fatalf("got entry %s, want %d", id, next)
				}
				next++
			}
		}
		if conn.Close(); next < end {
			t.Fatalf("the watch ends before entry %d: %v", next, lines.Err())
		}
	}
	if got := s.CLI(0, "entries", "--prefix", "live", "--op", "put", "--from-time", "2020-01-01", "--limit", "2"); strings.Count(got, "live") != 2 {
		t.Errorf("a filtered list: %s", got)
	}

	conn := s.Dial()
	defer conn.Close()
	fmt.Fprint(conn, "GET /v1/watch HTTP/1.0\r\n\r\n")
	response := bufio.NewReader(conn)
	response.Peek(1)
	s.Stop()
	if rest, _ := io.ReadAll(response); !bytes.Contains(rest, []byte("event: end")) || strings.Contains(s.Log.String(), "aborted in-flight requests") {
		t.Errorf("the watch did not end cleanly on shutdown: %s", rest)
	}
}
