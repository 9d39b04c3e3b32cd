package reconcile

import (
	"strings"
	"testing"
)

// newForks returns a fork with one linked tail for each history in lost, which semicolons separate.
func newForks(t *testing.T, lost, since string) (f *fork, tails []*Tail) {
	f = newFork(t, "", "", "")
	for i, history := range strings.Split(lost, ";") {
		f.failovers = i
		tail, err := Open(t.Context(), f.tail.client, f.tailOf(history), "")
		f.must(err)
		t.Cleanup(tail.Close)
		tails = append(tails, tail)
	}
	f.must(link(tails))
	f.write(since)
	return f, tails
}

func (f *fork) appendEach(choice Choice, tails ...*Tail) {
	f.Helper()
	for _, tail := range tails {
		_, err := tail.Append(f.Context(), choice, func(*Row) error { return nil })
		f.must(err)
	}
}

func TestSeveralTailsArePlannedTogether(t *testing.T) {
	for _, c := range []struct {
		name              string
		choice            Choice
		lost, since, want string
		companions        int // of the first tail
	}{
		{"retry from the newer tail", All, "o=pending#1 j=1; o=pending#1 o=paid#2", "o=paid#2", "o=paid j=1", 1},
		{"retry from the older tail", All, "o=pending#1 o=paid#2; o=pending#1", "o=paid#2", "o=paid", 0},
		{"earlier write in both tails", All, "o=pending#1 o=paid#2; o=pending#1", "o=pending#1", "o=pending o=paid", 1},
		{"first write again in the third tail", All, "o=pending#1; o=paid#2; o=pending#1", "", "o=pending o=paid", 1},
		{"forgotten retry from the newer tail", All, "o=pending; o=paid", "o=paid", "o=paid", 0},
		{"forgotten earlier write in both tails", All, "o=pending o=paid; o=pending", "o=pending", "o=pending o=paid", 1},
		{"appended versions are no conflict", Unchanged, "o=pending#1 r=1 b=L1; o=pending#1 o=paid#2 r=2 b=L2", "",
			"o=pending r=1 b=L1 o=paid r=2 b=L2", 3},
		{"a transfer in both tails", All, "t=$applied,a=+9,b=+1#1; t=$declined#2", "", "t=$applied a=+9 b=+1", 3},
		{"a balance in both tails", All, "a=+9#1; a=+8#2 b=+1#3", "", "a=+9 b=+1", 1},
		{"a balance after an entry of both tails", All, "a=+9; a=+9 a=+8", "", "a=+9 a=+8", 1},
		{"client versions are a conflict", Unchanged, "o=1; o=2", "o=new", "o=new", 0},
		{"a skipped batch is not overtaken", Unchanged, "a=1,b=1; a=2 c=1", "b=new", "b=new c=1", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			f, tails := newForks(t, c.lost, c.since)
			for range 2 {
				f.appendEach(c.choice, tails...)
				f.want(c.want, c.companions)
			}
		})
	}
}

func TestNewerTailIsRetriedDuringTheRun(t *testing.T) {
	f, tails := newForks(t, "o=pending#1; o=paid#2", "")
	f.beforeWrite(2, func() { f.write("o=paid#2") })
	f.appendEach(All, tails...)
	f.want("o=paid", 0)
}

func TestOlderTailIsAppendedLast(t *testing.T) {
	f, tails := newForks(t, "o=pending#1 k=1#3 u=1; o=pending#1 o=paid#2 k=2#4 u=2", "o=paid#2")
	f.appendEach(All, tails[1])
	f.appendEach(Unchanged, tails...)
	f.want("o=paid k=2 u=2", 0)
	f.appendEach(All, tails...)
	f.want("o=paid k=2 u=2 u=1", 1)
}

func TestSharedEntriesAreAppendedOnce(t *testing.T) {
	f := newFork(t, "", "k=1", "")
	f.failovers = 1
	newer, err := Open(t.Context(), f.tail.client, f.tailOf("k=1 k=2"), "")
	f.must(err)
	defer newer.Close()
	f.must(link([]*Tail{f.tail, newer}))
	f.appendEach(Unchanged, f.tail, newer)
	f.want("k=1 k=2", 1)
}
