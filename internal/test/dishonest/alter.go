package dishonest

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/position"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/server/listwire"
)

// An alteration is a kind of change to a request.
type alteration struct {
	name string
	// apply changes the request if it can, and describes the change.
	apply func(*rand.Rand, *request) string
	// edit, if set, changes the response. It gets the request as the client has sent it.
	edit func(*rand.Rand, *request, *exchange)
}

var (
	keepingAll = alteration{name: "change nothing", apply: func(*rand.Rand, *request) string { return "" }}

	droppingParameter = alteration{name: "drop a parameter", apply: dropParameter}
	changingParameter = alteration{name: "change a parameter", apply: changeParameter}
	droppingHeader    = alteration{name: "drop a header", apply: dropHeader}
	droppingPositions = alteration{name: "drop the positions", apply: dropPositions}
	askingOlderState  = alteration{name: "ask for an older state", apply: askForOlderState}
	changingQuestion  = alteration{name: "change the request for a proof", apply: changeProofRequest}
	droppingCondition = alteration{name: "drop a condition", apply: dropCondition}
	changingAmounts   = alteration{name: "change the amounts", apply: changeAmounts}

	readAlterations = []alteration{droppingParameter, changingParameter, changingParameter, droppingHeader,
		droppingPositions, askingOlderState, changingQuestion}
	writeAlterations = []alteration{droppingCondition, droppingCondition, droppingCondition, changingAmounts,
		droppingHeader, droppingParameter, askingOlderState, changingQuestion, keepingAll}
)

// pickKey returns a key of m, or "" if it has none.
func pickKey[V any](r *rand.Rand, m map[string]V) string {
	if len(m) == 0 {
		return ""
	}
	return pick(r, slices.Sorted(maps.Keys(m)))
}

// nearby returns another number, which is more often smaller.
func nearby(r *rand.Rand, n uint64) uint64 {
	distance := pick(r, []uint64{1, 2, 5, 20})
	if r.IntN(4) == 0 {
		return n + distance
	}
	return n - min(n, distance)
}

func dropParameter(r *rand.Rand, in *request) string {
	query := in.url.Query()
	name := pickKey(r, query)
	query.Del(name)
	in.url.RawQuery = query.Encode()
	return "no " + name
}

func changeParameter(r *rand.Rand, in *request) string {
	query := in.url.Query()
	name := pickKey(r, query)
	if name == "" {
		return ""
	}
	value := query.Get(name)
	if n, err := strconv.ParseUint(value, 10, 64); err == nil {
		value = strconv.FormatUint(nearby(r, n), 10)
	} else if at, err := time.Parse(time.RFC3339Nano, value); err == nil {
		value = at.Add(-time.Duration(1+r.IntN(20)) * pause).Format(time.RFC3339Nano)
	} else {
		value = pick(r, slices.Concat(colors, documentKeys, []string{accountPrefix}))
	}
	query.Set(name, value)
	in.url.RawQuery = query.Encode()
	return name + "=" + value
}

func dropHeader(r *rand.Rand, in *request) string {
	hasMeaning := func(name string) bool {
		return strings.HasPrefix(name, "X-Scribe-") || strings.HasPrefix(name, "I") || name == "Accept"
	}
	candidates := maps.Clone(in.header)
	maps.DeleteFunc(candidates, func(name string, _ []string) bool { return !hasMeaning(name) })
	name := pickKey(r, candidates)
	in.header.Del(name)
	return "no " + name
}

// dropPositions leaves the server no way to notice that a position is from another history.
func dropPositions(_ *rand.Rand, in *request) string {
	in.header.Del("X-Scribe-If-Position")
	query := in.url.Query()
	if at, isPosition := position.Parse(query.Get("cursor")); isPosition && !strings.HasPrefix(in.url.Path, "/v1/history/") {
		query.Del("cursor")
		query.Set("from", strconv.FormatUint(at.Size, 10))
		in.url.RawQuery = query.Encode()
	}
	return "no position"
}

func askForOlderState(r *rand.Rand, in *request) string {
	size := uint64(1 + r.IntN(60))
	isProofRequest := editProofRequest(in,
		func(state *stateproof.Request) { state.AsOf, state.AtLeast = size, 0 },
		func(answer *stateproof.AnswerRequest) {
			if q := answer.Question; q != nil && !q.ByTime {
				q.AsOf, q.AtLeast = size, 0
			}
		})
	if !isProofRequest {
		query := in.url.Query()
		query.Del("as_of")
		query.Del("as_of_time")
		query.Del("current")
		query.Set("as_of_seq", strconv.FormatUint(size-1, 10))
		in.url.RawQuery = query.Encode()
	}
	return fmt.Sprint("as of ", size)
}

func changeProofRequest(r *rand.Rand, in *request) string {
	choice := r.IntN(4)
	editProofRequest(in, func(state *stateproof.Request) {
		switch {
		case choice == 0:
			state.Values, state.WholeLedger, state.AtLeast = false, false, 0
		case choice == 1 && state.AsOf > 0:
			state.AsOf = nearby(r, state.AsOf)
		case len(state.Keys) > 0:
			state.Keys[0] = []byte(pick(r, documentKeys))
		case len(state.Ranges) > 0:
			state.Ranges[0].Start = []byte(pick(r, documentKeys))
		case len(state.Histories) > 0:
			state.Histories[0].Limit = 1
		}
	}, func(answer *stateproof.AnswerRequest) {
		switch q := answer.Question; {
		case len(answer.Included) > 0:
			run := &answer.Included[r.IntN(len(answer.Included))]
			run.First = min(run.First+1, run.End-1)
		case q != nil && choice == 0:
			q.Values = false
		case q != nil:
			q.First, q.Limit = nearby(r, q.First), 1
		}
	})
	return fmt.Sprint("change ", choice, " of the request for a proof")
}

// editProofRequest applies the edit that fits the request's body, and reports whether one does.
func editProofRequest(in *request, editState func(*stateproof.Request), editAnswer func(*stateproof.AnswerRequest)) bool {
	if state, err := stateproof.ParseRequest(in.body); err == nil && in.url.Path == "/v1/proof/state" {
		editState(&state)
		in.body = state.Append(nil)
		return true
	}
	if answer, err := stateproof.ParseAnswerRequest(in.body); err == nil && in.url.Path == "/v1/proof/answer" {
		editAnswer(&answer)
		in.body = answer.Append(nil)
		return true
	}
	return false
}

// A listedHeaders has the headers of a write in a list, in the order of listwire.WriteHeaders.
type listedHeaders = [len(listwire.WriteHeaders)]string

// An operation is an element of the JSON form of a batch.
type operation = map[string]json.RawMessage

// editWrites calls editHeader for each header of a write, and editOps for each batch. It does so for a
// single write, and for each write of a list. The adds of a transfer count as a batch.
func editWrites(in *request, editHeader func(name, value string) string, editOps func([]operation) []operation) {
	editTransfers(in, func(t object) { editAdds(t, editOps) })
	if in.url.Path == "/v1/stream" {
		var edited []byte
		err := listwire.DecodeWrites(in.body, func(decoded *listwire.Write) error {
			w := *decoded
			w.Headers = editListedHeaders(w.Headers, editHeader)
			if w.Kind == listwire.Batch {
				w.Value = editBatch(w.Value, editOps)
			}
			edited = listwire.AppendWrite(edited, &w)
			return nil
		})
		if err == nil { // Other streams stay as they are.
			in.body = edited
		}
		return
	}
	for _, name := range listwire.WriteHeaders {
		value := editHeader(name, in.header.Get(name))
		in.header.Del(name)
		if value != "" {
			in.header.Set(name, value)
		}
	}
	if in.url.Path == "/v1/batch" {
		in.body = editBatch(in.body, editOps)
	}
}

func editListedHeaders(headers listedHeaders, edit func(name, value string) string) listedHeaders {
	for i, name := range listwire.WriteHeaders {
		headers[i] = edit(name, headers[i])
	}
	return headers
}

func editBatch(body []byte, edit func([]operation) []operation) []byte {
	var batch struct {
		Ops []operation `json:"ops"`
	}
	if json.Unmarshal(body, &batch) != nil {
		return body
	}
	batch.Ops = edit(batch.Ops)
	edited, _ := json.Marshal(batch) // Its parts were just decoded.
	return edited
}

func keepHeader(_, value string) string { return value }

// renameWrites gives each write of a request another idempotency key, and each transfer another salt.
func renameWrites(r *rand.Rand, in *request) string {
	editTransfers(in, func(t object) { replaceSalt(r, t) })
	editWrites(in, func(name, value string) string {
		if name == "Idempotency-Key" && value != "" {
			return fmt.Sprint("copy-", r.Uint64())
		}
		return value
	}, func(ops []operation) []operation { return ops })
	return "other idempotency keys, "
}

func dropCondition(r *rand.Rand, in *request) string {
	dropped := pick(r, [][]string{{"min", "max"}, {"min", "max", "if_match", "if_exists"}, {"if_match", "if_exists", "check"}, {"if_none_match", "check"}})
	editWrites(in, func(name, value string) string {
		if strings.HasPrefix(name, "If-") {
			return ""
		}
		return value
	}, func(ops []operation) []operation {
		return filter(ops, func(op operation) bool {
			if string(op["op"]) == `"check"` {
				return !slices.Contains(dropped, "check")
			}
			maps.DeleteFunc(op, func(name string, _ json.RawMessage) bool { return slices.Contains(dropped, name) })
			return true
		})
	})
	return fmt.Sprint("no ", dropped)
}

// changeAmounts multiplies every amount by 10, so that the adds of a transfer still sum to 0.
func changeAmounts(_ *rand.Rand, in *request) string {
	editWrites(in, keepHeader, func(ops []operation) []operation {
		for _, op := range ops {
			if amount, isAdd := op["amount"]; isAdd {
				op["amount"] = fmt.Appendf(nil, `"%s0"`, strings.Trim(string(amount), `"`))
			}
		}
		return ops
	})
	return "ten times the amounts"
}
