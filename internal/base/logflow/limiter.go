package logflow

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// burstLines is the number of lines of one level that a Limiter passes without delay.
	burstLines = 100
	// reportDelay is the time from the first suppressed line to the line that reports how many were
	// suppressed.
	reportDelay = 5 * time.Second
	// maxValueBytes limits the message and each attribute of a line.
	maxValueBytes = 1 << 10
)

// StackKey is the key of an attribute that holds a stack trace. A Limiter does not truncate it.
const StackKey = "stack"

// A Limiter limits the rate and length of the log lines from one source. Each level has its own
// allowance, so that a flood of warnings does not hide an error. It is safe for concurrent use.
type Limiter struct {
	out        *slog.Logger
	source     string
	interval   time.Duration // between lines, once the burst is used up
	suppressed atomic.Uint64

	mu         sync.Mutex   // guards the fields below
	paidOff    [4]time.Time // by level: when the whole burst is available again
	unreported uint64
	highest    slog.Level // of the unreported lines
}

// NewLimiter returns a Limiter that passes perSecond lines of each level to out, with bursts of
// 100. The line that reports the number of suppressed lines names source.
func NewLimiter(out *slog.Logger, source string, perSecond int) *Limiter {
	return &Limiter{out: out, source: source, interval: time.Second / time.Duration(perSecond)}
}

// Logger returns a logger whose lines are subject to l.
func (l *Limiter) Logger() *slog.Logger { return slog.New(limitedHandler{l.out.Handler(), l}) }

// Suppressed returns the number of lines that l has suppressed.
func (l *Limiter) Suppressed() uint64 { return l.suppressed.Load() }

// Report logs the number of lines suppressed since the last report, if any. It runs by itself five
// seconds after a line is suppressed; call it before the process exits.
func (l *Limiter) Report() {
	l.mu.Lock()
	n, level := l.unreported, l.highest
	l.unreported = 0
	l.mu.Unlock()
	if n > 0 {
		l.out.Log(context.Background(), level, "suppressed log lines", "source", l.source, "count", n)
	}
}

// admitLine reports whether a line may be logged now, and counts it as suppressed otherwise.
func (l *Limiter) admitLine(level slog.Level) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	const step = slog.LevelInfo - slog.LevelDebug
	now, paidOff := time.Now(), &l.paidOff[(min(max(level, slog.LevelDebug), slog.LevelError)-slog.LevelDebug)/step]
	if debt := max(0, paidOff.Sub(now)); debt < burstLines*l.interval {
		*paidOff = now.Add(debt + l.interval)
		return true
	}
	if l.unreported == 0 {
		l.highest = level
		time.AfterFunc(reportDelay, l.Report)
	}
	l.unreported, l.highest = l.unreported+1, max(l.highest, level)
	l.suppressed.Add(1)
	return false
}

// limitedHandler applies a Limiter to a slog.Handler.
type limitedHandler struct {
	slog.Handler
	limiter *Limiter
}

func (h limitedHandler) Handle(ctx context.Context, r slog.Record) error {
	if !h.limiter.admitLine(r.Level) {
		return nil
	}
	short := slog.NewRecord(r.Time, r.Level, Truncate(r.Message, maxValueBytes), r.PC)
	for a := range r.Attrs {
		short.AddAttrs(truncateAttr(a))
	}
	return h.Handler.Handle(ctx, short)
}

func (h limitedHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	short := make([]slog.Attr, len(attrs))
	for i, a := range attrs {
		short[i] = truncateAttr(a)
	}
	return limitedHandler{h.Handler.WithAttrs(short), h.limiter}
}

func (h limitedHandler) WithGroup(name string) slog.Handler {
	return limitedHandler{h.Handler.WithGroup(name), h.limiter}
}

func truncateAttr(a slog.Attr) slog.Attr {
	if kind := a.Value.Kind(); a.Key != StackKey && (kind == slog.KindString || kind == slog.KindAny) {
		if text := a.Value.String(); len(text) > maxValueBytes {
			return slog.String(a.Key, Truncate(text, maxValueBytes))
		}
	}
	return a
}

// Truncate returns text if it has at most n bytes, and otherwise its start followed by an ellipsis.
func Truncate(text string, n int) string {
	if len(text) <= n {
		return text
	}
	return strings.ToValidUTF8(text[:n], "") + "…"
}
