package reload

import (
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

func TestValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var file string
		var reads, failures int
		v, err := NewValue("1", func() (string, error) {
			reads++
			switch file {
			case "missing":
				return "", errors.New("no such file")
			case "growing":
				return strconv.Itoa(100 + reads), nil
			}
			return file, nil
		}, strconv.Atoi, func(err error) {
			if err != nil {
				failures++
			}
		})
		if err != nil {
			t.Fatal(err)
		}
		if file = "2"; v.Get(false) != 1 || reads != 0 {
			t.Error("the file was read before the interval had passed")
		}
		if got := v.Get(true); got != 2 {
			t.Errorf("forced: got %d", got)
		}
		for _, step := range []struct {
			file           string
			want, failures int
		}{{"3", 3, 0}, {"growing", 3, 0}, {"invalid", 3, 1}, {"invalid", 3, 1}, {"missing", 3, 2}, {"missing", 3, 2}, {"4", 4, 2}} {
			file = step.file
			time.Sleep(Interval)
			if got := v.Get(false); got != step.want || failures != step.failures {
				t.Errorf("%+v: got %d after %d failures", step, got, failures)
			}
		}
	})
}
