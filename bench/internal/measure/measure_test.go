package measure

import (
	"fmt"
	"slices"
	"testing"
)

func TestStatistics(t *testing.T) {
	v := []float64{9, 1, 4, 2}
	got := []float64{Median(v), Median(v[:3]), Median(v[:0]), Percentile(v, 50), Percentile(v, 100), Percentile(v[:0], 99)}
	if want := []float64{3, 4, 0, 4, 9, 0}; !slices.Equal(got, want) {
		t.Errorf("medians and percentiles are %v, want %v", got, want)
	}
}

func TestAlternateReversesOddRounds(t *testing.T) {
	var got string
	for round, side := range Alternate(3, "a", "b") {
		got += fmt.Sprint(round, side)
	}
	if want := "0a0b1b1a2a2b"; got != want {
		t.Errorf("the order is %s, want %s", got, want)
	}
}
