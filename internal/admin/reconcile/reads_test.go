package reconcile

import (
	"strings"
	"testing"
)

func TestUnchangedRequiresUnchangedReads(t *testing.T) {
	for _, c := range []struct{ lost, since, appended string }{
		{"k=1?old", "x=1", "k=1"},
		{"k=1#id?a-c", "c=1", "k=1"},
		{"k=L?a-c", "c=1", "k=L"},
		{"k=1?old x=1", "old=1", "x=1"},
		{"k=1#id?old", "old", ""},
		{"k=1?a-c k=2", "b=1 b", ""},
		{"k=1?p-", "z=1", ""},
		{"b=1 k=1?a-c", "x=1", "b=1 k=1"},
		{"b=L k=L?a-c j=L?-", "", "b=L k=L j=L"},
		{"b=1,x=1 k=1?b j=1?k", "x=2", ""},
		{"k=1?b b=1,x=1", "x=2", "k=1"},
	} {
		t.Run(c.lost, func(t *testing.T) {
			f := newFork(t, common, c.lost, c.since)
			f.must(f.append(Unchanged))
			f.want(strings.TrimSpace(c.since+" "+c.appended), len(strings.Fields(c.appended)))
		})
	}
}

func TestReadsAreCheckedAtTheAppend(t *testing.T) {
	for _, lost := range []string{"k=1?b", "k=1?a-c", "k=L?a-c"} {
		f := newFork(t, common, lost+" other=1", "")
		f.beforeWrite(2, func() { f.write("b=new") })
		f.must(f.append(Unchanged))
		f.want("b=new other=1", 1)
	}
}

func TestUnknownReadsNeedADecision(t *testing.T) {
	const lost = "k=1 both=1? k=2 other=1"
	f := newFork(t, common, lost, "both=new")
	f.must(f.append(Unchanged))
	f.want("both=new other=1", 1)
	f.tail.IgnoresUnknownReads = true
	f.must(f.append(Unchanged))
	f.want("both=new other=1 k=1 k=2", 3)

	f = newFork(t, common, lost, "")
	f.must(f.append(All))
	f.want("k=1 both=1 k=2 other=1", 4)
}
