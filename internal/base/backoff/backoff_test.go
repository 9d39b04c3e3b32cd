package backoff

import (
	"math"
	"testing"
	"time"
)

func TestDelay(t *testing.T) {
	for _, c := range []struct {
		failures int
		random   float64
		want     time.Duration
	}{
		{0, 0, 500 * time.Millisecond},
		{1, 0, 500 * time.Millisecond},
		{1, 0.5, 750 * time.Millisecond},
		{2, 0, time.Second},
		{6, 0.5, 24 * time.Second},
		{7, 0, 30 * time.Second},
		{35, 0, 30 * time.Second}, // base<<34 overflows
		{math.MaxInt, 0.5, 45 * time.Second},
	} {
		if got := Delay(time.Second, time.Minute, c.failures, c.random); got != c.want {
			t.Errorf("Delay after %d failures with random %v = %v, want %v", c.failures, c.random, got, c.want)
		}
	}
}
