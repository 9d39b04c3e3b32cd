package condition

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// Persistence is how long the attempts of a job must fail before the job is reported.
const Persistence = 20 * time.Second

// maxCauseBytes limits the text of an error in a report.
const maxCauseBytes = 500

// A Job is a kind of background work.
type Job struct {
	Goal string // completes "cannot"
	Code Code   // empty for an optional job, which is reported as JobFailing
}

// Jobs turns the outcomes of background work into reports. A job is reported once its attempts have
// failed for Persistence, and until one succeeds. Only a failure starts a report, and not the clock, so
// a single failure is never reported, however late its retry is.
//
// A job that works on several items, such as segments, records each separately, so that one item's
// success does not hide another's failure. The zero value is ready, and is safe for concurrent use.
type Jobs struct {
	mu       sync.Mutex
	failures map[jobItem]jobFailure
}

type jobItem struct {
	job  Job
	item string
}

type jobFailure struct {
	since      time.Time
	cause      error // of the last attempt
	isReported bool
}

// Record records the outcome of an attempt. A nil error means success.
func (j *Jobs) Record(job Job, now time.Time, err error) { j.RecordItem(job, "", now, err) }

// RecordItem is like Record for one item of a job.
func (j *Jobs) RecordItem(job Job, item string, now time.Time, err error) {
	j.record(jobItem{job, item}, now, err, Persistence)
}

// RecordFinal is like RecordItem, but reports a failure immediately. It is for an attempt that is not
// retried, or whose cause lasts until an operator acts.
func (j *Jobs) RecordFinal(job Job, item string, err error) {
	j.record(jobItem{job, item}, time.Time{}, err, 0)
}

func (j *Jobs) record(key jobItem, now time.Time, err error, persistence time.Duration) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if err == nil {
		delete(j.failures, key)
		return
	}
	f, hasFailed := j.failures[key]
	if !hasFailed {
		f.since = now
	}
	f.cause = err
	f.isReported = f.isReported || persistence == 0 || now.Sub(f.since) >= persistence
	if j.failures == nil {
		j.failures = make(map[jobItem]jobFailure)
	}
	j.failures[key] = f
}

// Forget drops the failures of a job that is no longer needed, as after a loss of leadership.
func (j *Jobs) Forget(job Job) { j.Retain(job, func(string) bool { return false }) }

// Retain drops the failures of a job's items, except those for which isNeeded reports true. isNeeded
// must not call j.
func (j *Jobs) Retain(job Job, isNeeded func(item string) bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	maps.DeleteFunc(j.failures, func(key jobItem, _ jobFailure) bool { return key.job == job && !isNeeded(key.item) })
}

// Reports returns one report for each job that keeps failing, ordered by goal.
func (j *Jobs) Reports() (out []Report) {
	j.mu.Lock()
	defer j.mu.Unlock()
	items := make(map[Job][]string)
	for key, f := range j.failures {
		if f.isReported {
			items[key.job] = append(items[key.job], key.item)
		}
	}
	for job, failing := range items {
		cause := j.failures[jobItem{job, slices.Min(failing)}].cause
		message := fmt.Sprintf("cannot %s: %s", job.Goal, summarize(cause))
		if len(failing) > 1 {
			message += fmt.Sprintf(" (and %d more)", len(failing)-1)
		}
		out = append(out, Report{Code: cmp.Or(job.Code, JobFailing), Message: message})
	}
	slices.SortFunc(out, func(a, b Report) int { return strings.Compare(a.Message, b.Message) })
	return out
}

// summarize returns the text of err as one line of limited length.
func summarize(err error) string {
	text := strings.ReplaceAll(err.Error(), "\n", "; ")
	if len(text) <= maxCauseBytes {
		return text
	}
	return strings.ToValidUTF8(text[:maxCauseBytes], "") + "..."
}
