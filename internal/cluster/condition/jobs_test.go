package condition

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

func wantReports(t *testing.T, j *Jobs, want ...Report) {
	t.Helper()
	if got := j.Reports(); !slices.Equal(got, want) {
		t.Errorf("the reports are %v, want %v", got, want)
	}
}

func TestJobIsReportedWhileItKeepsFailing(t *testing.T) {
	var j Jobs
	job, start := Job{Goal: "work"}, time.Unix(1_800_000_000, 0)
	j.Record(job, start, errors.New("first"))
	j.Record(job, start.Add(Persistence-1), errors.New("second"))
	wantReports(t, &j)
	j.Record(job, start.Add(Persistence), errors.New("third\nline"))
	wantReports(t, &j, Report{JobFailing, "cannot work: third; line"})
	j.Record(job, start, errors.New("the clock went back"))
	wantReports(t, &j, Report{JobFailing, "cannot work: the clock went back"})
	j.Record(job, start.Add(time.Hour), nil)
	j.Record(job, start.Add(2*time.Hour), errors.New("a single failure"))
	wantReports(t, &j)
}

func TestItemsOfAJobFailSeparately(t *testing.T) {
	var j Jobs
	job := Job{Goal: "read", Code: ArchiveUnreadable}
	for _, item := range []string{"b", "a", "c"} {
		j.RecordFinal(job, item, errors.New(item))
	}
	j.RecordItem(job, "c", time.Now(), nil)
	wantReports(t, &j, Report{ArchiveUnreadable, "cannot read: a (and 1 more)"})
	j.Retain(job, func(item string) bool { return item == "b" })
	j.Forget(Job{Goal: "another"})
	wantReports(t, &j, Report{ArchiveUnreadable, "cannot read: b"})
	j.Forget(job)
	wantReports(t, &j)
}

func TestLongCauseIsTruncated(t *testing.T) {
	var j Jobs
	kept := strings.Repeat("x", maxCauseBytes-1)
	j.RecordFinal(Job{Goal: "work"}, "", errors.New(kept+"é"))
	wantReports(t, &j, Report{JobFailing, "cannot work: " + kept + "..."})
}
