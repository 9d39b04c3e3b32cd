package main

import (
	"context"
	"crypto/rand"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/client"
)

const personValues = 10

var (
	erasureFlags   = flag.NewFlagSet("erasure", flag.ExitOnError)
	erasureTenants = erasureFlags.Int("tenants", 10_000, "tenants; the person's has half of the entries")
	erasureEntries = erasureFlags.Int("entries", 100_000, "evicted entries, each with a subject")
	scribeProgram  = erasureFlags.String("scribe", ".bin/scribe", "the scribe `program`")
)

func runErasure(ctx context.Context, l *lab) error {
	masterKey, err := l.writeMasterKey()
	if err != nil {
		return err
	}
	o := ledgerOptions{dir: filepath.Join(l.dir, "node"), env: []string{masterKey, "SCRIBE_TIER_BACKEND=dir", "SCRIBE_TIER_DIR=" + filepath.Join(l.dir, "archive")}}
	g, err := l.startLedger(ctx, o)
	if err != nil {
		return err
	}
	if o.key, err = g.addKey(ctx, client.AccessKey{Name: "root", Role: "admin"}); err != nil {
		return err
	}
	g.useKey(o.key)
	var own string
	for i := *erasureTenants - 1; i >= 0 && err == nil; i-- {
		name := fmt.Sprintf("t%05d", i)
		own, err = g.addKey(ctx, client.AccessKey{Name: name, Role: "writer", Tenant: name, ManageSubjects: true})
	}
	if err != nil {
		return err
	}
	if err := fillArchive(ctx, g); err != nil {
		return err
	}
	table := measure.NewTable(os.Stdout, "scribe erase", "bytes from the object store", "bytes from all files", "time")
	for person, c := range []struct {
		name, key string
		args      []string
	}{{"admin", o.key, []string{"--tenant", "t00000"}}, {"verifying tenant", own, []string{"--verifier-key", g.verifiers[0]}}} {
		l.nodes.Stop() // empties the caches
		if g, err = l.startLedger(ctx, o); err != nil {
			return err
		}
		erase := exec.CommandContext(ctx, *scribeProgram, append(c.args, "erase", fmt.Sprint("person-", person), "--yes")...)
		erase.Env = []string{"SCRIBE_ENDPOINT=" + g.URL(), "SCRIBE_KEY=" + c.key, "HOME=" + l.dir}
		store, files, err := countBytesRead(ctx, g)
		if err != nil {
			return err
		}
		began := time.Now()
		if out, err := erase.CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		took := time.Since(began)
		storeAfter, filesAfter, err := countBytesRead(ctx, g)
		if err != nil {
			return err
		}
		table.Row(c.name, storeAfter-store, filesAfter-files, took)
	}
	return nil
}

// fillArchive writes and evicts the entries. The values of two persons are spread evenly among them.
func fillArchive(ctx context.Context, g *ledger) (err error) {
	w := g.plain.NewWriter(func(out client.Written) error { return out.Err })
	for i, step := 0, max(*erasureEntries/(2*personValues), 1); i < *erasureEntries && err == nil; i++ {
		op := client.BatchOp{Op: client.OpPut, Value: make([]byte, valueBytes), Subject: fmt.Sprint("other-", i%2*(i%1000))}
		tenant := (1 - i%2) * (i / 2 % *erasureTenants)
		if i%step == 0 {
			op.Subject, tenant = fmt.Sprint("person-", i/step%2), 0
		}
		op.Key = prefixOf(tenant) + rand.Text()
		err = w.Write(ctx, op)
	}
	if err != nil {
		return err
	}
	if err := w.Flush(ctx); err != nil {
		return err
	}
	if _, err := g.plain.Seal(ctx); err != nil {
		return err
	}
	_, err = g.plain.Tier(ctx, true)
	return err
}

// countBytesRead returns the bytes that the node has read from the object store, and from any file or socket.
func countBytesRead(ctx context.Context, g *ledger) (store, files float64, _ error) {
	metrics, err := g.plain.Document(ctx, "/metrics/prometheus")
	if err != nil {
		return 0, 0, err
	}
	usage, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", g.Pid))
	return measure.ParseFields(string(metrics))["scribe_tier_read_bytes_total"], measure.ParseFields(string(usage))["rchar"], err
}
