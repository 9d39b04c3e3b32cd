package threshold

import "testing"

func TestOnlyNamedThresholdsAreLowered(t *testing.T) {
	for _, c := range []struct {
		name string
		set  *Set
		want int
	}{
		{"no set", nil, 100},
		{"another threshold", Lower(map[string]int{"other": 3}), 100},
		{"this threshold", Lower(map[string]int{"rows": 3}), 3},
	} {
		s := c.set
		if got := s.Value("rows", 100); got != c.want {
			t.Errorf("%s: the value is %d, want %d", c.name, got, c.want)
		}
		if s.IsReached("rows", c.want-1, 100) || s.IsExceeded("rows", c.want, 100) || s.WasCrossed("rows") {
			t.Errorf("%s: the threshold is crossed too early", c.name)
		}
		if !s.IsReached("rows", c.want, 100) || !s.IsExceeded("rows", c.want+1, 100) {
			t.Errorf("%s: the threshold is crossed too late", c.name)
		}
		isLowered := c.want != 100
		if s.WasCrossed("rows") != isLowered || s.WasCrossed("other") {
			t.Errorf("%s: the wrong crossings were recorded", c.name)
		}
	}
}
