package metricset

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

func TestLatencyBuckets(t *testing.T) {
	for b := 1; b < latencyBuckets; b++ {
		lower := latencyUpper(b - 1)
		if got := latencyBucket(lower); got != b {
			t.Fatalf("%v falls in bucket %d, want %d", lower, got, b)
		}
		if got := latencyBucket(lower - 1); got != b-1 {
			t.Fatalf("%v falls in bucket %d, want %d", lower-1, got, b-1)
		}
	}
	var l Latency
	for i := 1; i <= 1000; i++ {
		l.Observe(time.Duration(i) * time.Millisecond)
	}
	l.Observe(-time.Second)
	count, at := l.Quantiles(0.5, 0.95, 0.99)
	if count != 1001 {
		t.Errorf("count %d", count)
	}
	for i, want := range []float64{500, 950, 990} {
		if got := float64(at[i].Milliseconds()); got < want*0.98 || got > want*1.08 {
			t.Errorf("quantile %d is %v ms, want about %v", i, got, want)
		}
	}
	desc := prometheus.NewDesc("x_seconds", "h", []string{"l"}, nil)
	if _, err := l.Histogram(desc, "v"); err != nil {
		t.Error(err)
	}
}

func TestBucketsBoundEveryObservation(t *testing.T) {
	for d := 5 * time.Microsecond; d < time.Minute; d += d / 7 {
		var l Latency
		l.Observe(d)
		l.Observe(d)
		var total uint64
		for bound, n := range l.Buckets() {
			if total += n; bound <= d || bound > d+d/4 {
				t.Errorf("%v is in the bucket below %v", d, bound)
			}
		}
		if total != 2 {
			t.Errorf("%v was counted %d times, want 2", d, total)
		}
	}
}
