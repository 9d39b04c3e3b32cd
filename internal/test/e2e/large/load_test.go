//go:build large

package large

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func addTenants(l *ledger) {
	for _, name := range tenants {
		l.scribe("admin", "key", "add", name, "--tenant", name, "--prefix", name+"/", "--prefix", "orders/"+name+"/",
			"--manage-subjects", "--to", l.File(name+".key"))
		l.writers[name] = l.newClient(name, l.endpoints, client.Options{})
	}
	l.scribe("admin", "key", "add", unlimited, "--role", "reader", "--to", l.File(unlimited+".key"))
}

func addIndexes(l *ledger) {
	l.scribe("admin", "index", "add", "by-customer", "--prefix", "shop/invoices/", "--field", "customer", "--field", "date:time")
	l.scribe("admin", "index", "add", "by-patient", "--prefix", "clinic/visits/", "--field", "patient", "--clear", "patient")
}

// load writes the ledger in six periods. Each ends with a seal, which storage.seal_age would cause in
// a ledger that is written over hours. The shared index is added late, so it has to be backfilled.
func load(l *ledger) {
	const periods = 6
	for period := 1; period <= periods; period++ {
		for len(l.model.writes) < *entries*period/periods {
			l.writeRound()
		}
		l.scribe("admin", "seal")
		if period == periods/2 {
			l.scribe("admin", "index", "add", "by-product", "--prefix", "orders/", "--field", "product", "--field", "quantity:number")
		}
	}
}

// writeMore adds entries that are not sealed, including new versions and deletes of evicted keys.
func writeMore(l *ledger) {
	l.writeRound()
	l.writeRound()
}

// writeRound sends the generator's next round, with all tenants writing concurrently.
func (l *ledger) writeRound() {
	round := l.generator.nextRound()
	errs := make([]error, len(round))
	var sending sync.WaitGroup
	for i, writes := range round {
		send := l.sendBatch
		if writes[0].kind == event {
			send = l.sendStream
		}
		sending.Go(func() { errs[i] = send(l.writers[writes[0].kind.tenant], writes) })
	}
	sending.Wait()
	l.check("write", errors.Join(errs...))
	l.model.record(slices.Concat(round...))
}

func (l *ledger) sendBatch(c *client.Client, writes []*write) error {
	receipt, err := c.Batch(l.ctx, requests(writes), "")
	if err != nil {
		return err
	}
	acknowledge(writes, receipt)
	return nil
}

func (l *ledger) sendStream(c *client.Client, writes []*write) error {
	unacknowledged := writes
	stream := c.NewWriter(func(result client.Written) error {
		w := unacknowledged[0]
		unacknowledged = unacknowledged[1:]
		w.seq = result.Receipt.Seq
		w.micros = result.Receipt.Time.UnixMicro()
		return result.Err
	})
	for _, w := range writes {
		err := stream.Write(l.ctx, w.request())
		if err != nil {
			return err
		}
	}
	return stream.Flush(l.ctx)
}

// evictSegments checks that each node can be left with most of its segments, and most of their bytes,
// only in S3. It repeats the command, because a running compaction ends with a new local segment.
func evictSegments(l *ledger) {
	l.scribe("admin", "tier")
	for _, endpoint := range l.endpoints {
		node := l.newClient("admin", []string{endpoint}, client.Options{})
		var status client.TierStatus
		testkit.Eventually(l.t, patience, func() string {
			var err error
			l.scribe("admin", "tier", "evict", "--endpoint", endpoint)
			status, err = node.TierStatus(l.ctx)
			l.check("tier status", err)
			isMostlyCold := status.ColdSegments > status.LocalSegments && status.ColdBytes > 4*status.LocalBytes
			if !isMostlyCold {
				return fmt.Sprintf("%s keeps too much on its disk: %+v", endpoint, status)
			}
			return ""
		})
		l.t.Logf("%s has %d segments with %d MiB only in S3, and %d with %d MiB on its disk", endpoint,
			status.ColdSegments, status.ColdBytes>>20, status.LocalSegments, status.LocalBytes>>20)
	}
}
