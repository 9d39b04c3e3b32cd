package httpapi

import (
	"context"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/semaphore"

	"github.com/scribe-ledger/scribe/ledger"
)

// maxStreamCommands bounds the commands that all streams have at the node: a quarter of its queue, which other writers need too.
const maxStreamCommands = 4 * maxGroupCommands

// streamCommands has streams take turns at the node's queue.
type streamCommands struct {
	room     *semaphore.Weighted
	underWay prometheus.Gauge
}

func newStreamCommands(reg prometheus.Registerer) *streamCommands {
	s := &streamCommands{room: semaphore.NewWeighted(maxStreamCommands), underWay: prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "scribe_http_stream_commands", Help: fmt.Sprintf("Commands of streams that wait for their commit, of at most %d.", maxStreamCommands)})}
	if reg != nil {
		reg.MustRegister(s.underWay)
	}
	return s
}

// writeAll writes the commands of a group when it is their turn. An error says that none was tried.
func (s *streaming) writeAll(commands []*ledger.Command) ([]ledger.Result, error) {
	c, all, n := s.c, s.h.commands, len(commands)
	ctx, cancel := context.WithTimeout(s.intake, s.h.opt.RequestTimeout)
	defer cancel()
	if all.room.Acquire(ctx, int64(n)) != nil {
		if s.intake.Err() != nil {
			return nil, ledger.ErrClosed
		}
		return nil, overloaded("too many writes of other streams wait for their commit")
	}
	defer all.room.Release(int64(n))
	all.underWay.Add(float64(n))
	defer all.underWay.Sub(float64(n))
	if err := c.auth.reauthorize(); err != nil {
		return nil, err
	}
	for _, cmd := range commands {
		c.auth.setPrincipal(cmd)
	}
	return s.h.backend.WriteAll(c.req.deadlineContext(), commands), nil
}
