package model

import (
	"math/rand/v2"
	"path/filepath"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/audit"
)

// The tenant and one further client accept signed answers and keep them. Every audit of the server
// checks the kept answers, and the extracts that evidence files rest on.

// answerState is the folder of answer logs, with the client that has no tenant.
type answerState struct {
	dir    string
	rand   *rand.Rand // for that client's reads
	client *client.Client
	server *server // to which client is connected
}

// answerLog returns the name of a client's log for the current server.
func (w *world) answerLog(owner string) string {
	return filepath.Join(w.answers.dir, owner+"-"+w.server.name+".jsonl")
}

// checkSignedAnswers runs the checks of reads with a client that keeps signed answers.
func (w *world) checkSignedAnswers() {
	if w.answers.server != w.server {
		w.answers.server = w.server
		w.answers.client = w.connectWith(w, client.Options{Key: w.adminKey, Verifiers: []string{w.trust.originKey},
			SignedAnswers: true, AnswerLog: w.answerLog("reader")})
	}
	signed := *w
	signed.rand = w.answers.rand
	signed.checkMoreReads()
	signed.verifying = w.answers.client
	signed.checkMoreReads()
	signed.checkKey()
	signed.checkRange()
	if len(w.indexes) > 0 {
		signed.checkQuery(pick(signed.rand, w.indexes))
	}
}

// checkAnswerCounts checks that an audit has understood every kept answer. Only a restore leaves
// answers that it cannot decide.
func (w *world) checkAnswerCounts(r *audit.Report) {
	w.t.Helper()
	counts := r.Answers
	hasUndecided := counts.Unsigned+counts.Lost > 0
	if counts.Unreadable > 0 || hasUndecided && !w.trust.wasRestored() {
		w.t.Fatalf("the audit has skipped kept answers: %+v", counts)
	}
	w.reach("audited an answer", counts.Checked > 0)
	w.reach("audited an extract", r.Extracts > 0)
	w.reach("audited an answer with low thresholds", counts.Checked > 0 && w.config.hasLowThresholds)
	w.reach("audited an extract with low thresholds", r.Extracts > 0 && w.config.hasLowThresholds)
}
