package transport

import (
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/quota"
)

// A meter is the rate limit shared by all connections to one region.
//
// A connection that can wait reserves one slice at a time. A slice is the bytes that the limit
// allows in 1/50 of Keepalive. Traffic that cannot wait is also charged, but it can use up the
// allowance for at most one Keepalive into the future. A wait therefore lasts at most Keepalive
// plus one slice per connection. That is 1.8 s at the maximum cluster size, which is below
// IdleTimeout.
type meter struct {
	sliceBytes int
	ahead      time.Duration

	mu      sync.Mutex
	limiter quota.Bandwidth
}

func newMeter(bytesPerSecond int64, keepalive time.Duration) *meter {
	rate := float64(bytesPerSecond)
	return &meter{
		sliceBytes: int(min(max(rate*keepalive.Seconds()/50, 1), writeChunkBytes)),
		ahead:      keepalive,
		limiter:    quota.Bandwidth{BytesPerSecond: rate, Burst: keepalive / 10},
	}
}

// reserveSlice reserves the next slot for up to sliceBytes and returns the wait until it starts.
func (m *meter) reserveSlice(now time.Time, bytes int) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	wait := m.limiter.Wait(now)
	m.limiter.Take(now, int64(bytes))
	return wait
}

// chargeNow charges bytes that are sent immediately and returns how many of them exceed the limit.
func (m *meter) chargeNow(now time.Time, bytes int) (excess int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	room := max(0, m.ahead-m.limiter.Wait(now)).Seconds() * m.limiter.BytesPerSecond
	booked := int(min(float64(bytes), room))
	m.limiter.Take(now, int64(booked))
	return bytes - booked
}
