package sstable

import (
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/segfile"
)

var errStalled = errors.New("the store does not respond")

// A stallingSource counts and fails its reads once it is stalled.
type stallingSource struct {
	segfile.Source
	isStalled bool
	failed    int
}

func (s *stallingSource) ReadAt(p []byte, off int64) (int, error) {
	if !s.isStalled {
		return s.Source.ReadAt(p, off)
	}
	s.failed++
	return 0, errStalled
}

// Each read of a stalled store takes a timeout, so a merge must not try its other inputs.
func TestMergeStopsAtFirstFailedInput(t *testing.T) {
	file, _ := churnModel(100, 1, 100, nil).build(t, WriterOptions{})
	src := &stallingSource{Source: segfile.NewBytesSource("test.seg", file)}
	table, err := Open(src, Options{})
	if err != nil {
		t.Fatal(err)
	}

	src.isStalled = true
	m := NewMerger([]*Table{table, table, table}, func(id string) string { return id })
	if m.Next() || !errors.Is(m.Err(), errStalled) {
		t.Errorf("the merge ends with %v", m.Err())
	}
	if src.failed != 1 {
		t.Errorf("the merge has made %d reads, want 1", src.failed)
	}
}
