package e2e

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

type kind byte

const (
	Read     kind = 'r'
	Put      kind = 'p'
	Replace  kind = 'c' // a put with If-Match
	Deletion kind = 'd' // a batch that deletes the key and puts the mark
)

// An Action is one client operation, including its retries.
type Action struct {
	Kind   kind
	Client int
	Key    string
	Mark   string // writes only
	Idem   bool   // has an idempotency key and is retried until the outcome is known
	Match  int64  // seq of If-Match

	// The result. Times are in nanoseconds since the start of the history.
	Call, Last, Ret int64 // first attempt sent, last attempt sent, response
	Resolved        bool  // the last attempt had a definite outcome
	Unsure          bool  // some attempt had an indeterminate outcome
	Sent            int   // attempts that may have reached a node
	Status          int
	Seq             int64 // of the receipt, or of the version that was read; -1 for none
	Got             string
	Node            uint64
}

func (a *Action) Request() (method, path string, body []byte, headers []string) {
	method, path = "PUT", "/v1/kv/"+a.Key
	switch a.Kind {
	case Read:
		return "GET", path, nil, nil
	case Put:
		body = []byte(a.Mark)
	case Replace:
		body = []byte(a.Mark)
		headers = append(headers, "If-Match", fmt.Sprintf("%q", strconv.FormatInt(a.Match, 10)))
	case Deletion:
		method, path = "POST", "/v1/batch"
		body = fmt.Appendf(nil, `{"ops":[{"op":"delete","key":%q},{"op":"put","key":"mark/%s","value":""}]}`, a.Key, a.Mark)
		headers = append(headers, "Content-Type", "application/json")
	}
	if a.Idem {
		headers = append(headers, "Idempotency-Key", a.Mark)
	}
	return method, path, body, headers
}

// RecordResponse stores the result of a response in the action.
func (a *Action) RecordResponse(ans *Response) error {
	a.Status = ans.Status
	header := func(name string) error {
		text := strings.Trim(ans.Header.Get(name), `"`)
		if text == "" {
			return nil
		}
		seq, err := strconv.ParseInt(text, 10, 64)
		a.Seq = seq
		return err
	}
	switch {
	case a.Kind == Read && a.Status == 200:
		a.Got = string(ans.Body)
		return header("X-Scribe-Seq")
	case a.Kind == Read && a.Status == 404:
		return header("X-Scribe-Seq")
	case a.Kind == Deletion && a.Status == 201:
		var r BatchReceipt
		err := ans.Read(&r)
		a.Seq = int64(r.FirstSeq)
		return err
	case a.Kind == Deletion && a.Status == 404, a.Kind == Replace && a.Status == 412:
		return nil
	case (a.Kind == Put || a.Kind == Replace) && a.Status == 201:
		var r Receipt
		err := ans.Read(&r)
		a.Seq = int64(r.Seq)
		return err
	}
	return fmt.Errorf("unexpected response for this request")
}

// Acked reports whether the action is an acknowledged write.
func (a *Action) Acked() bool {
	return a.Resolved && a.Kind != Read && (a.Status == 200 || a.Status == 201)
}

func (a *Action) String() string {
	return fmt.Sprintf("%c %s %s of client %d at node %d (idempotent %v, unsure %v, %d attempts sent, from %v, last from %v to %v, "+
		"If-Match %d)", a.Kind, a.Key, a.Mark, a.Client, a.Node, a.Idem, a.Unsure, a.Sent, time.Duration(a.Call),
		time.Duration(a.Last), time.Duration(a.Ret), a.Match)
}

// Never is the return time of an operation that got no response.
const Never = math.MaxInt64

// register is the state of one key: its newest entry.
type register struct {
	seq  int64 // -1 before the first
	live bool
	mark string
}

// Registers is the sequential specification: each key is a register whose writes have increasing
// seqs.
var Registers = porcupine.Model{
	Partition: func(ops []porcupine.Operation) [][]porcupine.Operation {
		byKey := make(map[string][]porcupine.Operation)
		for _, op := range ops {
			key := op.Input.(*Action).Key
			byKey[key] = append(byKey[key], op)
		}
		var out [][]porcupine.Operation
		for _, part := range byKey {
			out = append(out, part)
		}
		return out
	},
	Init: func() any { return register{seq: -1} },
	Step: func(state, input, output any) (bool, any) {
		return stepRegister(state.(register), input.(*Action), output.(Effect))
	},
	DescribeOperation: func(input, output any) string { return fmt.Sprintf("%s: %+v", input, output) },
	DescribeState:     func(state any) string { return fmt.Sprintf("%+v", state) },
}

// An Effect is the part of an operation's result that the model checks.
type Effect struct {
	Status int
	Seq    int64
	Got    string
}

func stepRegister(s register, a *Action, e Effect) (bool, any) {
	written := e.Status == 201
	switch {
	case a.Kind == Read && e.Status == 200:
		return s.live && s.seq == e.Seq && s.mark == e.Got, s
	case a.Kind == Read: // 404, with the seq of the tombstone where there is one
		return !s.live && s.seq == e.Seq, s
	case a.Kind == Put && written:
		return e.Seq > s.seq, register{e.Seq, true, a.Mark}
	case a.Kind == Replace && written:
		return s.live && s.seq == a.Match && e.Seq > s.seq, register{e.Seq, true, a.Mark}
	case a.Kind == Replace: // 412
		return !s.live || s.seq != a.Match, s
	case a.Kind == Deletion && written:
		return s.live && e.Seq > s.seq, register{seq: e.Seq}
	case a.Kind == Deletion: // 404
		return !s.live, s
	}
	return false, s
}
