package transport

import (
	"maps"
	"sync"
	"time"
)

const (
	quietFor  = 30 * time.Second
	quietKeys = 256
)

// A logLimiter suppresses repeated log lines. In each quietFor interval, it allows each key once,
// and allows at most quietKeys distinct keys.
type logLimiter struct {
	mu   sync.Mutex
	seen map[string]time.Time
}

// allow reports whether the line with this key may be logged now.
func (q *logLimiter) allow(key string) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	now := time.Now()
	if at, ok := q.seen[key]; ok && now.Sub(at) < quietFor {
		return false
	}
	if len(q.seen) >= quietKeys {
		maps.DeleteFunc(q.seen, func(_ string, at time.Time) bool { return now.Sub(at) >= quietFor })
	}
	if len(q.seen) >= quietKeys {
		return false
	}
	if q.seen == nil {
		q.seen = make(map[string]time.Time)
	}
	q.seen[key] = now
	return true
}

// forget allows the next line with this key.
func (q *logLimiter) forget(key string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.seen, key)
}
