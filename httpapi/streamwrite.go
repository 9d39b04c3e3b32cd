package httpapi

import (
	"context"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/semaphore"

	"github.com/scribe-ledger/scribe/ledger"
)

// maxStreamCommands limits the in-flight commands of all streams to a quarter of the node's
// proposal queue, which other writers also need.
const maxStreamCommands = 4 * maxGroupCommands

// streamCommands shares the node's proposal queue among streams.
type streamCommands struct {
	capacity *semaphore.Weighted
	inFlight prometheus.Gauge
}

func newStreamCommands(reg prometheus.Registerer) *streamCommands {
	s := &streamCommands{capacity: semaphore.NewWeighted(maxStreamCommands), inFlight: prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "scribe_http_stream_commands", Help: fmt.Sprintf("Stream commands waiting to commit (limit %d).",
			maxStreamCommands)})}
	if reg != nil {
		reg.MustRegister(s.inFlight)
	}
	return s
}

// writeAll waits for queue capacity and writes a group's commands. If it returns an error, none of
// them was attempted.
func (s *writeStream) writeAll(commands []*ledger.Command) ([]ledger.Result, error) {
	c, all, n := s.c, s.h.commands, len(commands)
	for _, cmd := range commands {
		c.req.setSubjectRules(cmd, c.auth.tenant())
	}
	if err := prepareKeys(s.intake, s.h.backend, s.h.opt.RequestTimeout, commands...); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(s.intake, s.h.opt.RequestTimeout)
	defer cancel()
	if all.capacity.Acquire(ctx, int64(n)) != nil {
		if s.intake.Err() != nil {
			return nil, ledger.ErrClosed
		}
		return nil, overloaded("too many writes from other streams are waiting to commit")
	}
	defer all.capacity.Release(int64(n))
	all.inFlight.Add(float64(n))
	defer all.inFlight.Sub(float64(n))
	if err := c.auth.reauthorize(); err != nil {
		return nil, err
	}
	defer c.usage.expansion.release()
	for _, cmd := range commands {
		cmd.Retention, cmd.RowMeter = s.retention, &c.usage.expansion
		c.auth.setPrincipal(cmd)
		if cmd.Principal != "" {
			for _, claim := range cmd.Claims {
				claim.Key = ledger.OwnedKey(cmd.Principal, claim.Key)
			}
		}
	}
	return s.h.backend.WriteAll(c.req.deadlineContext(), commands), nil
}
