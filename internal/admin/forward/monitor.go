package forward

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// The causes of a failure, as the metric labels them.
const (
	causeLedger   = "ledger"
	causeReceiver = "receiver"
	causeRejected = "rejected"
)

// logInterval is the least time between two log lines about the same failure.
const logInterval = 10 * time.Second

// A monitor shows an operator how far a forwarder is behind, and why. It is safe for concurrent use.
type monitor struct {
	logger   *slog.Logger
	lines    prometheus.Counter
	failures *prometheus.CounterVec
	oldest   atomic.Pointer[time.Time] // of the oldest line that waits; nil if there is none

	mu     sync.Mutex
	logged map[string]report // the last one of each cause that was logged
}

// A report is a log line about a failure.
type report struct {
	message string
	time    time.Time
}

func newMonitor(logger *slog.Logger, registry prometheus.Registerer) *monitor {
	m := &monitor{logger: logger, logged: make(map[string]report)}

	m.lines = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "scribe_forward_lines_total",
		Help: "Lines that the receiver has accepted.",
	})
	m.failures = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "scribe_forward_failures_total",
		Help: "Attempts that will be repeated, by cause: ledger (it could not be read and verified), " +
			"receiver (it was unavailable) or rejected (the receiver rejected a request).",
	}, []string{"cause"})
	for _, cause := range []string{causeLedger, causeReceiver, causeRejected} {
		m.failures.WithLabelValues(cause)
	}
	delay := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "scribe_forward_delay_seconds",
		Help: "Age of the oldest entry that has been read but not yet delivered, or 0. It does not show" +
			" a ledger that is unavailable.",
	}, m.delaySeconds)

	registry.MustRegister(m.lines, m.failures, delay)
	return m
}

func (m *monitor) delaySeconds() float64 {
	oldest := m.oldest.Load()
	if oldest == nil {
		return 0
	}
	return max(0, time.Since(*oldest).Seconds()) // The leader's clock may be ahead.
}

func (m *monitor) reportUnavailable(err error) {
	m.reportFailure(slog.LevelWarn, causeLedger, "cannot read and verify entries for now", "error", err)
}

// reportUndelivered reports a batch that the receiver has not accepted.
func (m *monitor) reportUndelivered(batch []line, err error) {
	details := []any{"error", err, "first_id", batch[0].position, "lines", len(batch), "bytes", sizeOf(batch)}
	response, isResponse := errors.AsType[*statusError](err)
	if isResponse {
		details = append(details, "status", response.status)
	}

	switch {
	case isAboutContent(err):
		// A longer batch is divided, and is not reported.
		id := batch[0].position
		m.reportFailure(slog.LevelError, causeRejected, "the receiver rejects the line "+id+", which is repeated until it is accepted; "+
			"change the receiver, or start again with --skip "+id+" to omit that line", append(details, "rejected_id", id)...)
	case isResponse && response.isPermanent():
		m.reportFailure(slog.LevelError, causeRejected, "the receiver rejects the request, which is repeated until it is accepted; "+
			"check --to, --header-file and the receiver's settings", details...)
	default:
		m.reportFailure(slog.LevelWarn, causeReceiver, "the receiver is unavailable", details...)
	}
}

// reportFailure counts an attempt that will be repeated, and logs it unless it repeats a recent report.
func (m *monitor) reportFailure(level slog.Level, cause, message string, details ...any) {
	m.failures.WithLabelValues(cause).Inc()

	m.mu.Lock()
	defer m.mu.Unlock()
	last := m.logged[cause]
	if last.message != message || time.Since(last.time) >= logInterval {
		m.logged[cause] = report{message: message, time: time.Now()}
		m.logger.Log(context.Background(), level, message, details...)
	}
}
