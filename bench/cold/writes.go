package cold

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/dataset"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	writesPrefix = "writes"
	// Segments are small, so that some are sealed, uploaded and evicted in every period.
	writesSealBytes = 2 << 20
	// The hypervisor steals CPU time for seconds or minutes at a time. Windows with too much steal
	// are excluded.
	writesWindow = 5 * time.Second
)

var conditionNames = [...]string{working: "the store works", refusing: "it answers 503", silent: "it answers nothing",
	again: "it works again"}

// runWrites writes at a constant rate while the store's condition changes. Latency is measured from
// the scheduled time of each write, so a stall counts against all writes that it delays.
func runWrites(p plan) (out figures, err error) {
	way := newTraffic()
	m, err := p.openMember(p.Dir, writesPrefix, way, false, func(o *node.Options) {
		o.Ledger.SealBytes = writesSealBytes
		o.Tier.MaxLocalBytes = 4 * writesSealBytes
		o.Tier.Interval = 200 * time.Millisecond
	})
	if err != nil {
		return nil, err
	}
	defer func() {
		way.condition.Store(working)
		err = errors.Join(err, m.end())
	}()
	var took [len(conditionNames)][]time.Duration
	var number atomic.Int64
	windows, robbed := 0, 0
	turn := func(condition int32, record bool) error {
		way.condition.Store(condition)
		long := p.Turn
		if condition == working || condition == again {
			long = p.Calm
		}
		for left := long; left > 0; left -= writesWindow {
			window, before := min(writesWindow, left), measure.Stolen()
			times, err := m.writeFor(p, window, &number)
			if err != nil {
				return err
			}
			switch {
			case !record:
				continue
			case !measure.Calm(measure.Stolen()-before, window):
				robbed++
			default:
				took[condition] = append(took[condition], times...)
			}
			windows++
		}
		return nil
	}
	err = turn(working, false) // Warm up until the log files exist.
	for range p.Rounds {
		for _, c := range []int32{working, refusing, again, working, silent, again} {
			err = errors.Join(err, turn(c, true))
		}
	}
	if err != nil {
		return nil, err
	}
	for c, name := range conditionNames {
		if len(took[c]) == 0 {
			return nil, errors.New("no window was free of CPU steal for the condition: " + name)
		}
	}
	out.add("writes: windows", float64(windows))
	out.add("writes: windows left out", float64(robbed))
	before := measure.Percentile(took[working], 99)
	for c, name := range conditionNames {
		out.add("writes, "+name+": p50, ms", ms(measure.Percentile(took[c], 50)))
		out.add("writes, "+name+": p99, ms", ms(measure.Percentile(took[c], 99)))
		if int32(c) != working {
			out.add("writes, "+name+": p99 to that before", measure.Percentile(took[c], 99).Seconds()/before.Seconds())
		}
	}
	way.condition.Store(working)
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	for {
		r, err := m.Tier(ctx, false)
		if err == nil && r.Waiting == 0 {
			break
		}
		if ctx.Err() != nil {
			return nil, errors.Join(err, errors.New("some segments were not uploaded after the store recovered"))
		}
		time.Sleep(100 * time.Millisecond)
	}
	out.add("writes: until all is uploaded once the store is back, s", time.Since(began).Seconds())
	return out, nil
}

// writeFor writes at a constant rate for the given time and returns each write's latency.
func (m *benchNode) writeFor(p plan, d time.Duration, number *atomic.Int64) ([]time.Duration, error) {
	return measure.Paced(p.Writers, p.WriteRate, d, func(int) error {
		i := uint64(number.Add(1) - 1)
		kv := dataset.AppendValue(dataset.AppendKey(make([]byte, 0, dataset.EntryBytes), i), i)
		_, err := m.Write(context.Background(),
			&ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: kv[:dataset.KeyBytes], Value: kv[dataset.KeyBytes:]}}})
		return err
	})
}
