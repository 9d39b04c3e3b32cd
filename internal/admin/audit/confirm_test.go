package audit

import "testing"

func TestWhenAnAuditorConfirms(t *testing.T) {
	for _, c := range []struct {
		situation string
		change    func(*stepOutcome) // from a step in which every check has passed
		want      bool
	}{
		{"every check has passed", func(*stepOutcome) {}, true},
		{"the ledger has one entry", func(o *stepOutcome) { o.audited = 1 }, true},
		{"the ledger is empty", func(o *stepOutcome) { o.audited = 0 }, false},
		{"an error ended the step", func(o *stepOutcome) { o.hasFailed = true }, false},
		{"the checkpoint was not accepted", func(o *stepOutcome) { o.isAccepted = false }, false},
		{"the source lags", func(o *stepOutcome) { o.isBehind = true }, false},
		{"this step or an earlier one has a finding", func(o *stepOutcome) { o.hasFindings = true }, false},
		{"the values were not read", func(o *stepOutcome) { o.hasSkippedValues = true }, false},
		{"a transfer ends after the checkpoint", func(o *stepOutcome) { o.hasPendingTransfer = true }, false},
		{"an older version has audited some entries", func(o *stepOutcome) { o.isStateComplete = false }, false},
	} {
		o := stepOutcome{isAccepted: true, isStateComplete: true, audited: 100}
		c.change(&o)
		if got := canConfirm(o); got != c.want {
			t.Errorf("%s: confirms %t, want %t", c.situation, got, c.want)
		}
	}
}

func TestWhenAnAuditRestarts(t *testing.T) {
	const restarts, resumes = true, false
	for _, c := range []struct {
		audit string
		state State
		opts  Options
		want  bool
	}{
		{"a plain audit", State{}, Options{}, resumes},
		{"an audit of all entries", State{isComplete: true}, Options{All: true}, restarts},
		{"the first audit that confirms", State{}, Options{Confirm: true}, restarts},
		{"a later audit that confirms", State{isComplete: true}, Options{Confirm: true}, resumes},
		{"an audit that confirms, after one without values",
			State{isComplete: true, NoValues: true}, Options{Confirm: true}, restarts},
		{"another audit without values", State{NoValues: true}, Options{NoValues: true}, resumes},
	} {
		if got := mustRestart(&c.state, &c.opts); got != c.want {
			t.Errorf("%s: restarts %t, want %t", c.audit, got, c.want)
		}
	}
}
