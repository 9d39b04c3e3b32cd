package node

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/writeplan"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// chainErrors has the words for the results in this file's tables, which have a word per command.
var chainErrors = map[string]error{
	"ok":       nil,
	"stale":    ledger.ErrStaleLookups,
	"broken":   nodeapi.ErrChainBroken,
	"retry":    writeplan.ErrRetry,
	"rejected": &ledger.SubjectError{},
	"rows":     command.ErrTooManyRows,
	"full":     &nodeapi.Unavailable{Reason: nodeapi.Overloaded},
	"unknown":  &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown},
}

func describeResults(results []ledger.Result) string {
	words := make([]string, len(results))
	for i, r := range results {
		for word, err := range chainErrors {
			if errors.Is(r.Err, err) {
				words[i] = word
			}
		}
		if r.Receipt.Inherited {
			words[i] += "+inherits"
		}
	}
	return strings.Join(words, " ")
}

func TestDecideRetry(t *testing.T) {
	for _, c := range []struct {
		name       string
		results    string
		wasAborted bool
		want       string
	}{
		{name: "applied commands are not repeated",
			results: "ok ok", want: "stop"},
		{name: "a rejection is the caller's to handle",
			results: "rejected ok", want: "stop"},
		{name: "a command that may have been applied is never repeated",
			results: "unknown broken", want: "stop"},
		{name: "an overloaded node does not add to its load",
			results: "full broken", want: "stop"},
		{name: "an attempt that an error has aborted is not repeated",
			results: "rows rows", wasAborted: true, want: "stop"},

		{name: "a stale command is repeated",
			results: "stale", want: "repeat from 0"},
		{name: "the commands before the first stale one keep their results",
			results: "ok rejected stale stale", want: "repeat from 2"},
		{name: "a rejection after a stale command is decided again",
			results: "stale rejected", want: "repeat from 0"},

		{name: "stale checks are repeated at the end of the chain",
			results: "ok stale+checks", want: "repeat from 1"},
		{name: "stale checks are not repeated if later commands may have been applied",
			results: "stale+checks ok", want: "stop"},
		{name: "a command with checks is repeated if nothing was proposed",
			results: "stale+checks stale", wasAborted: true, want: "repeat from 0"},
		{name: "only the checks of the first stale command matter",
			results: "ok+checks stale stale+checks stale", want: "repeat from 1"},
	} {
		facts := retryFacts{wasAborted: c.wasAborted}
		for word := range strings.FieldsSeq(c.results) {
			word, hasChecks := strings.CutSuffix(word, "+checks")
			cmd := new(ledger.Command)
			if hasChecks {
				cmd.Checks = make([]ledger.Check, 1)
			}
			facts.cmds = append(facts.cmds, cmd)
			facts.results = append(facts.results, ledger.Result{Err: chainErrors[word]})
		}
		got := "stop"
		if from, shouldRetry := decideRetry(facts); shouldRetry {
			got = fmt.Sprint("repeat from ", from)
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// parsePlan returns the planned writes of a chain, and the chain's length. The plan does not cover
// a command "-". A "+batch" has two ops, and so has a "+group" of a stream's operations.
func parsePlan(plan string) (writes []writeplan.Write, length int) {
	words := strings.Fields(plan)
	for _, word := range words {
		if word == "-" {
			break
		}
		word, kind, _ := strings.Cut(word, "+")
		cmd := &ledger.Command{Ops: make([]ledger.WriteOp, 1), IsBatch: kind == "batch"}
		if kind == "batch" || kind == "group" {
			cmd.Ops = make([]ledger.WriteOp, 2)
		}
		w := writeplan.Write{Cmd: cmd, Err: chainErrors[word], Inherits: kind == "inherits"}
		writes = append(writes, w)
	}
	return writes, len(words)
}

func TestDecideResults(t *testing.T) {
	for _, c := range []struct {
		name     string
		plan     string
		proposed int
		failure  string
		want     string // "|" follows the covered commands
	}{
		{name: "proposed writes await their outcomes",
			plan: "ok ok+inherits", proposed: 2,
			want: "ok ok+inherits |"},
		{name: "rejections and retries do not affect their neighbors",
			plan: "rejected ok retry ok", proposed: 2,
			want: "rejected ok retry ok |"},
		{name: "commands beyond the plan need another attempt",
			plan: "ok - -", proposed: 1,
			want: "ok | stale stale"},

		{name: "a failure goes to the first write that was not proposed, and breaks the chain",
			plan: "ok ok+inherits ok -", proposed: 1, failure: "full",
			want: "ok full broken | broken"},
		{name: "a rejection neither takes the failure nor is replaced by it",
			plan: "rejected ok rejected ok", failure: "full",
			want: "rejected full rejected broken |"},

		{name: "a rejected group stops the chain, so that the caller can split it",
			plan: "ok rejected+group -", proposed: 1,
			want: "ok | rejected rejected"},
		{name: "a rejected batch cannot be split, so the chain continues",
			plan: "rejected+batch -",
			want: "rejected | stale"},
		{name: "neither can a rejected single put",
			plan: "rejected -",
			want: "rejected | stale"},
		{name: "a group that is a retry is not split",
			plan: "retry+group -",
			want: "retry | stale"},
		{name: "after a failure, a rejected group must not be split and sent again",
			plan: "ok rejected+group -", failure: "full",
			want: "full | broken broken"},
	} {
		writes, length := parsePlan(c.plan)
		facts := proposalFacts{writes: writes, proposed: c.proposed}
		facts.failure = chainErrors[c.failure]
		out := make([]ledger.Result, length)
		fillResults(out, chainErrors["unknown"]) // no result of an earlier attempt may remain
		covered := decideResults(facts, out)
		got := describeResults(out[:covered]) + " | " + describeResults(out[covered:])
		if strings.TrimSpace(got) != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestDecideAbortedResults(t *testing.T) {
	for _, c := range []struct{ name, err, want string }{
		{"the node repeats all of a stale chain", "stale", "stale stale stale"},
		{"the caller regroups all of a chain with too many rows", "rows", "rows rows rows"},
		{"any other error is reported once", "full", "full broken broken"},
	} {
		out := make([]ledger.Result, 3)
		decideAbortedResults(chainErrors[c.err], out)
		if got := describeResults(out); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
