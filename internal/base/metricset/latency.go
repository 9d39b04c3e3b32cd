package metricset

import (
	"iter"
	"math/bits"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Latency is a histogram with 16 buckets per power of two, which gives quantiles to about 6%.
// Recording is lock-free. Both the Prometheus histogram and the JSON summary are derived from it.
type Latency struct {
	sum     atomic.Int64 // nanoseconds
	buckets [latencyBuckets]atomic.Uint64
}

const (
	latencyMin     = 12 // 2^12 ns ≈ 4 µs: bucket 0 holds everything below
	latencyMax     = 36 // 2^36 ns ≈ 69 s: the last bucket holds everything from here up
	latencySteps   = 16 // buckets per power of two
	latencyBuckets = (latencyMax-latencyMin)*latencySteps + 2

	// The Prometheus histogram has a bucket for every second power of two from 2^14 ns ≈ 16 µs to
	// 2^34 ns ≈ 17 s.
	histogramMin = 14
	histogramMax = 34
)

// Observe records one duration.
func (l *Latency) Observe(d time.Duration) {
	l.sum.Add(int64(max(d, 0)))
	l.buckets[latencyBucket(d)].Add(1)
}

// latencyBucket returns the bucket that holds d.
func latencyBucket(d time.Duration) int {
	switch {
	case d < 1<<latencyMin:
		return 0
	case d >= 1<<latencyMax:
		return latencyBuckets - 1
	}
	exp := bits.Len64(uint64(d)) - 1
	step := int(uint64(d)>>(exp-4)) & (latencySteps - 1)
	return 1 + (exp-latencyMin)*latencySteps + step
}

// latencyUpper returns a bucket's exclusive upper bound, or the lower bound of the last bucket.
func latencyUpper(bucket int) time.Duration {
	switch bucket {
	case 0:
		return 1 << latencyMin
	case latencyBuckets - 1:
		return 1 << latencyMax
	}
	exp, step := (bucket-1)/latencySteps+latencyMin, (bucket-1)%latencySteps
	return time.Duration(latencySteps+step+1) << (exp - 4)
}

// Quantiles returns the number of observations and an upper bound for each quantile in qs.
func (l *Latency) Quantiles(qs ...float64) (count uint64, at []time.Duration) {
	var counts [latencyBuckets]uint64
	for i := range counts {
		counts[i] = l.buckets[i].Load()
		count += counts[i]
	}
	at = make([]time.Duration, len(qs))
	for i, q := range qs {
		rank := max(uint64(q*float64(count)+0.5), 1)
		var seen uint64
		for b, n := range counts {
			seen += n
			if seen >= rank {
				at[i] = latencyUpper(b)
				break
			}
		}
	}
	return count, at
}

// Buckets yields the exclusive upper bound and the count of each non-empty bucket, in ascending
// order. It merges the fine buckets into four per power of two.
func (l *Latency) Buckets() iter.Seq2[time.Duration, uint64] {
	return func(yield func(time.Duration, uint64) bool) {
		var count uint64
		for b := range latencyBuckets {
			count += l.buckets[b].Load()
			if count == 0 || (b%(latencySteps/4) != 0 && b < latencyBuckets-1) {
				continue
			}
			if !yield(latencyUpper(b), count) {
				return
			}
			count = 0
		}
	}
}

// NewHistogramDesc declares a metric for [Latency.Histogram].
func NewHistogramDesc(name, help, label string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, []string{label}, nil)
}

// Histogram returns l as a Prometheus histogram. It is exact because its bounds coincide with those
// of the fine buckets.
func (l *Latency) Histogram(desc *prometheus.Desc, label string) (prometheus.Metric, error) {
	cumulative := make(map[float64]uint64, (histogramMax-histogramMin)/2+1)
	var count uint64
	exp := histogramMin
	for b := range latencyBuckets {
		count += l.buckets[b].Load()
		if exp <= histogramMax && latencyUpper(b) == 1<<exp && b < latencyBuckets-1 {
			cumulative[time.Duration(1<<exp).Seconds()] = count
			exp += 2
		}
	}
	sum := time.Duration(l.sum.Load()).Seconds()
	return prometheus.NewConstHistogram(desc, count, sum, cumulative, label)
}
