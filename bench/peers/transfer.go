package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/scribe-ledger/scribe/client"
)

// The row transfer moves money between random accounts in serializable transactions.
const (
	accounts        = 1000
	transferWorkers = 64
	openingBalance  = 1_000_000
)

// A transactor runs transactions through one member. update reads the balances of keys in one
// request, where a missing key has the opening balance, and stores those that change returns. It
// retries until that succeeds without a conflict.
type transactor interface {
	update(ctx context.Context, keys []string, change func(balances []int) []int) error
	close()
}

// transfers drives a system through its own Go client, with one goroutine per worker.
type transfers struct {
	conns   int // clients over all members; at least one per member
	connect func(addr string) (transactor, error)
}

func (d transfers) run(l load) (outcome, error) {
	var members []transactor
	for i := range max(d.conns, len(l.addrs)) {
		m, err := d.connect(l.addrs[i%len(l.addrs)])
		if err != nil {
			return outcome{}, err
		}
		defer m.close()
		members = append(members, m)
	}
	out := runCallers(l, func(i int, phase *atomic.Int32, t *tally) {
		r := rand.New(rand.NewPCG(l.seed, uint64(i)))
		for phase.Load() < 2 && t.errors < maxErrors {
			began := time.Now()
			if err := transferOnce(members[i%len(members)], r); err != nil {
				t.fail(err.Error())
			} else if phase.Load() == 1 {
				t.ok(time.Since(began))
			}
		}
	})
	return out, checkTotal(members[0])
}

func accountKey(i int) string { return "account/" + strconv.Itoa(i) }

func transferOnce(m transactor, r *rand.Rand) error {
	ctx, cancel := context.WithTimeout(context.Background(), callTime)
	defer cancel()
	from, amount := r.IntN(accounts), 1+r.IntN(100)
	to := (from + 1 + r.IntN(accounts-1)) % accounts
	return m.update(ctx, []string{accountKey(from), accountKey(to)}, func(b []int) []int { return []int{b[0] - amount, b[1] + amount} })
}

// checkTotal checks that the transfers have neither created nor destroyed money.
func checkTotal(m transactor) error {
	const step = 100 // etcd allows 128 operations in a transaction
	ctx, cancel := context.WithTimeout(context.Background(), callTime)
	defer cancel()
	var balances [accounts]int
	for first := 0; first < accounts; first += step {
		keys := make([]string, step)
		for i := range keys {
			keys[i] = accountKey(first + i)
		}
		if err := m.update(ctx, keys, func(b []int) []int { copy(balances[first:], b); return nil }); err != nil {
			return err
		}
	}
	total := 0
	for _, b := range balances {
		total += b
	}
	if total != accounts*openingBalance {
		return fmt.Errorf("the accounts total %d, want %d", total, accounts*openingBalance)
	}
	return nil
}

func parseBalance(value string) int {
	if value == "" {
		return openingBalance
	}
	n, _ := strconv.Atoi(value) // checkTotal detects an invalid value
	return n
}

type scribeTransactor struct{ c *client.Client }

func connectScribe(addr string) (transactor, error) {
	c, err := client.New([]string{"http://" + addr}, client.Options{})
	return scribeTransactor{c}, err
}

func (s scribeTransactor) close() { s.c.CloseIdleConnections() }

func (s scribeTransactor) update(ctx context.Context, keys []string, change func([]int) []int) error {
	return s.c.Transact(ctx, func(tx *client.Tx) error {
		values, err := tx.GetMany(keys...)
		if err != nil {
			return err
		}
		balances := make([]int, len(keys))
		for i, v := range values {
			balances[i] = openingBalance
			if v != nil {
				balances[i] = parseBalance(string(v.Data))
			}
		}
		for i, b := range change(balances) {
			err = errors.Join(err, tx.Put(keys[i], strconv.AppendInt(nil, int64(b), 10)))
		}
		return err
	})
}

type etcdTransactor struct{ c *clientv3.Client }

func connectEtcd(addr string) (transactor, error) {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{addr}, DialTimeout: callTime})
	return etcdTransactor{c}, err
}

func (e etcdTransactor) close() { e.c.Close() }

func (e etcdTransactor) update(ctx context.Context, keys []string, change func([]int) []int) error {
	_, err := concurrency.NewSTM(e.c, func(stm concurrency.STM) error {
		balances := make([]int, len(keys))
		for i, key := range keys {
			balances[i] = parseBalance(stm.Get(key))
		}
		for i, b := range change(balances) {
			stm.Put(keys[i], strconv.Itoa(b))
		}
		return nil
	}, concurrency.WithIsolation(concurrency.Serializable), concurrency.WithPrefetch(keys...), concurrency.WithAbortContext(ctx))
	return err
}
