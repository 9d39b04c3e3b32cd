package api

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"math/big"
	mathrand "math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const (
	neighborTime = 20 * time.Second // of one measurement
	probePause   = 25 * time.Millisecond
	storeDelay   = 200 * time.Millisecond

	shopOrders    = 100
	bulkDocuments = 115    // of 1 MiB, which is nearly the largest evidence file
	bulkScans     = 30_000 // of 8 KiB, more than one measurement reads
)

// neighbors is a production cluster with the tenants shop and bulk.
type neighbors struct {
	*e2e.Production
	s3       *e2e.StoreProxy
	urls     []string
	verifier string
}

// A neighborLoad is what the tenant bulk does while the calls of shop are measured.
type neighborLoad struct {
	name       string
	workers    int
	storeDelay time.Duration
	isCold     bool // the load reads from S3
	// work is repeated by each worker, with a client of its own.
	work func(ctx context.Context, bulk *client.Client) error
}

// BenchmarkNeighbors measures one tenant's verified payments and small lists, while another tenant takes as
// much as it can of one resource after another. It fails if a call of the first tenant fails, or if the
// leader changes.
func BenchmarkNeighbors(b *testing.B) {
	n := startNeighbors(b)
	loads := []neighborLoad{
		{name: "quiet"},
		{name: "quiet-slow-store", storeDelay: storeDelay},
		{name: "new-subjects", workers: 8, storeDelay: storeDelay, work: loadSubjects},
		{name: "slow-download", workers: 1, work: n.downloadSlowly},
		{name: "cold-reads", workers: 256, storeDelay: storeDelay, isCold: true, work: readColdValue},
		{name: "payment-lists", workers: 48, work: payList},
		{name: "large-values", workers: 3, work: putLargeValue},
	}
	for _, load := range loads {
		b.Run(load.name, func(b *testing.B) { n.measure(b, load) })
	}
}

func startNeighbors(b *testing.B) *neighbors {
	s3 := s3test.Start(b)
	n := &neighbors{s3: e2e.StartStoreProxy(b, s3.Endpoint)}
	n.Production = e2e.NewProduction(b, s3, n.s3.URL)
	for id := 1; id <= 3; id++ {
		n.IssueNodeCert(id)
		o := n.NodeOptions(id)
		o.Args = append(o.Args, n.InitialCluster()...)
		e2e.Launch(b, o)
		n.urls = append(n.urls, n.URL(id))
	}
	e2e.Eventually(b, func() string {
		if status, text := n.Health(1); status != "ok" {
			return text
		}
		return ""
	})
	for _, tenant := range []string{"shop", "bulk"} {
		n.scribe(b, n.urls, "key", "add", tenant, "--tenant", tenant, "--to", n.File(tenant+".key"))
	}
	n.verifier = n.scribe(b, n.urls, "checkpoint", "--verifier-key")
	n.fill(b, "shop", "orders", shopOrders, 100)
	n.fill(b, "bulk", "scans", bulkScans, 8<<10)
	n.fill(b, "bulk", "documents", bulkDocuments, 1<<20)
	return n
}

// evict leaves the entries so far only in S3. It compacts first, because the output of a later compaction
// would be local again.
func (n *neighbors) evict(b *testing.B) {
	n.scribe(b, n.urls, "seal")
	n.scribe(b, n.urls, "compact")
	for _, url := range n.urls {
		n.scribe(b, []string{url}, "tier", "evict")
	}
}

func (n *neighbors) scribe(b *testing.B, urls []string, args ...string) string {
	out, err := n.Command(e2e.BinDir(), urls, "admin", args...).Output()
	testkit.NoError(b, err)
	return strings.TrimSpace(string(out))
}

func (n *neighbors) newClient(b *testing.B, key string, verifiers ...string) *client.Client {
	trust := n.HTTP.Transport.(*http.Transport).TLSClientConfig.Clone()
	c, err := client.New(n.urls, client.Options{TLS: trust, Key: n.Secret(key), Verifiers: verifiers})
	testkit.NoError(b, err)
	b.Cleanup(c.CloseIdleConnections)
	return c
}

// fill writes count values of incompressible text.
func (n *neighbors) fill(b *testing.B, tenant, folder string, count, size int) {
	c := n.newClient(b, tenant)
	var ops []client.BatchOp
	for i := range count {
		ops = append(ops, client.BatchOp{Op: client.OpPut, Key: fmt.Sprintf("%s/%s/%d", tenant, folder, i), Value: randomText(size)})
		if len(ops)*size >= 4<<20 || i == count-1 {
			_, err := c.Batch(b.Context(), ops, "")
			testkit.NoError(b, err)
			ops = nil
		}
	}
}

func randomText(size int) []byte {
	const letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
	text := make([]byte, size)
	rand.Read(text)
	for i := range text {
		text[i] = letters[text[i]%64]
	}
	return text
}

func (n *neighbors) term(b *testing.B) uint64 {
	status, err := n.newClient(b, "admin").Status(b.Context())
	testkit.NoError(b, err)
	return status.Term
}

func (n *neighbors) measure(b *testing.B, load neighborLoad) {
	if load.isCold {
		n.evict(b)
	}
	shop := n.newClient(b, "shop", n.verifier)
	probes := map[string]func(context.Context) error{
		"pay": func(ctx context.Context) error {
			_, err := shop.SubmitTransfer(ctx, newPayment("shop"))
			return err
		},
		"pay-subject": func(ctx context.Context) error {
			t := newPayment("shop")
			t.Subject, t.Data = rand.Text(), "an address"
			_, err := shop.SubmitTransfer(ctx, t)
			return err
		},
		"list": func(ctx context.Context) error { return listOrders(ctx, shop) },
	}
	for _, call := range probes {
		testkit.NoError(b, call(b.Context()))
	}
	term, storeReads := n.term(b), n.s3.DataReads.Load()
	n.s3.Delay.Store(int64(load.storeDelay))
	defer n.s3.Delay.Store(0)

	ctx, stop := context.WithTimeout(b.Context(), neighborTime)
	defer stop()
	var running sync.WaitGroup
	var done, failed atomic.Int64
	for range load.workers {
		bulk := n.newClient(b, "bulk")
		running.Go(func() {
			for ctx.Err() == nil {
				if err := load.work(ctx, bulk); err == nil {
					done.Add(1)
				} else if ctx.Err() == nil && failed.Add(1) == 1 {
					b.Logf("the first failure of the load: %v", err)
				}
			}
		})
	}
	var reporting sync.Mutex
	for name, call := range probes {
		running.Go(func() {
			times := probe(ctx, b, name, call)
			reporting.Lock()
			defer reporting.Unlock()
			b.ReportMetric(times[len(times)*99/100].Seconds()*1000, name+"-p99-ms")
		})
	}
	running.Wait()
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(done.Load()), "load-calls")
	b.ReportMetric(float64(failed.Load()), "load-failures")
	storeReads = n.s3.DataReads.Load() - storeReads
	b.ReportMetric(float64(storeReads), "store-reads")
	if load.isCold && storeReads < int64(load.workers) {
		b.Errorf("the load has read the store only %d times", storeReads)
	}
	if now := n.term(b); now != term {
		b.Errorf("the term has changed from %d to %d", term, now)
	}
}

// probe repeats a call until ctx ends, and returns its durations in ascending order.
func probe(ctx context.Context, b *testing.B, name string, call func(context.Context) error) (times []time.Duration) {
	for len(times) == 0 || ctx.Err() == nil {
		began := time.Now()
		if err := call(b.Context()); err != nil {
			b.Errorf("%s: %v", name, err)
		}
		times = append(times, time.Since(began))
		time.Sleep(probePause)
	}
	slices.Sort(times)
	return times
}

func newPayment(tenant string) client.Transfer {
	from := fmt.Sprintf("%s/accounts/%d", tenant, mathrand.IntN(1000))
	return client.Transfer{Key: tenant + "/transfers/" + rand.Text(),
		Adds: []client.TransferAdd{{Key: from, Amount: big.NewInt(-1)}, {Key: tenant + "/till", Amount: big.NewInt(1)}}}
}

func listOrders(ctx context.Context, shop *client.Client) error {
	count := 0
	for _, err := range shop.Range(ctx, client.RangeOptions{Prefix: "shop/orders/"}) {
		if err != nil {
			return err
		}
		count++
	}
	if count != shopOrders {
		return fmt.Errorf("the list has %d of %d orders", count, shopOrders)
	}
	return nil
}

func loadSubjects(ctx context.Context, bulk *client.Client) error {
	ops := make([]client.BatchOp, 50)
	for i := range ops {
		id := rand.Text()
		ops[i] = client.BatchOp{Op: client.OpPut, Key: "bulk/people/" + id, Value: []byte("a name"), Subject: id}
	}
	_, err := bulk.Batch(ctx, ops, "")
	return err
}

// downloadSlowly reads an evidence file at 1 MiB per second, from the node that the clients prefer.
func (n *neighbors) downloadSlowly(ctx context.Context, _ *client.Client) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, n.urls[0]+"/v1/proof/evidence?prefix=bulk/documents/&values=1&extract=1", nil)
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+n.Secret("bulk"))
	response, err := (&http.Client{Transport: n.HTTP.Transport}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	for {
		if _, err := io.CopyN(io.Discard, response.Body, 256<<10); err != nil {
			return err
		}
		time.Sleep(250 * time.Millisecond)
	}
}

func readColdValue(ctx context.Context, bulk *client.Client) error {
	_, err := bulk.Get(ctx, fmt.Sprint("bulk/scans/", mathrand.IntN(bulkScans)), client.GetOptions{})
	return err
}

func payList(ctx context.Context, bulk *client.Client) error {
	transfers := make([]client.Transfer, 1000)
	for i := range transfers {
		transfers[i] = newPayment("bulk")
	}
	_, err := bulk.SubmitTransfers(ctx, transfers)
	return err
}

var largeValue = sync.OnceValue(func() []byte { return randomText(30 << 20) })

func putLargeValue(ctx context.Context, bulk *client.Client) error {
	_, err := bulk.Put(ctx, "bulk/large/"+rand.Text(), largeValue(), client.PutOptions{})
	return err
}
