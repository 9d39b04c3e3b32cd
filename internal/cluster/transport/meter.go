package transport

import (
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/quota"
)

// meter is the bound on bytes a second that all connections to one region share.
//
// A connection that may wait books one slice at a time, a fiftieth of Keepalive long. What may not wait is booked too, but no further
// ahead than Keepalive. So a wait lasts at most Keepalive and a slice for each connection: 1.8 s with the most members that a cluster
// can have, which IdleTimeout does not take for silence.
type meter struct {
	sliceBytes int
	ahead      time.Duration

	mu      sync.Mutex
	limiter quota.Bandwidth
}

func newMeter(bytesPerSecond int64, keepalive time.Duration) *meter {
	rate := float64(bytesPerSecond)
	return &meter{
		sliceBytes: int(min(max(rate*keepalive.Seconds()/50, 1), pieceBytes)),
		ahead:      keepalive,
		limiter:    quota.Bandwidth{BytesPerSecond: rate, Burst: keepalive / 10},
	}
}

// book takes the next turn for at most sliceBytes, and returns how long it is until then.
func (m *meter) book(now time.Time, bytes int) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	wait := m.limiter.Wait(now)
	m.limiter.Take(now, int64(bytes))
	return wait
}

// charge books bytes that leave at once, and returns how many of them exceed the bound.
func (m *meter) charge(now time.Time, bytes int) (excess int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	room := max(0, m.ahead-m.limiter.Wait(now)).Seconds() * m.limiter.BytesPerSecond
	booked := int(min(float64(bytes), room))
	m.limiter.Take(now, int64(booked))
	return bytes - booked
}
