package dishonest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	"github.com/scribe-ledger/scribe/internal/server/gateway"
	"github.com/scribe-ledger/scribe/internal/server/httpserver/servertest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// gatewayRoutes has the route of each call that the gateway offers. A poll for erasures stands
// for Watch, and one for whole batches too for WatchBatches.
var gatewayRoutes = map[Op]string{
	GetMany: "/verified/get", History: "/verified/history", Range: "/verified/range", Query: "/verified/query",
	Entries: "/verified/entries", Batch: "/verified/batch", Pay: "/verified/transfer",
	Watch: "/verified/entries", WatchBatches: "/verified/entries",
	Reserve: "/verified/reserve", Capture: "/verified/capture", Void: "/verified/void",
	ChangeTerms: "/verified/limit",
}

// stateRoutes replace the route of a ChangeTerms that has a state.
var stateRoutes = map[string]string{"frozen": "/verified/freeze", "open": "/verified/unfreeze"}

// A Gateway is the Client for the routes of scribe gateway.
type Gateway struct {
	GoClient
	server    *gatewayServer
	transport *http.Transport
	batches   atomic.Int64
}

// A gatewayServer adapts gateway.Serve to servertest.Server.
type gatewayServer struct {
	serve func(net.Listener) error
	stop  context.CancelFunc
}

func (s *gatewayServer) Serve(l net.Listener) error { return s.serve(l) }

func (s *gatewayServer) Close() error {
	s.stop()
	return nil
}

// Open implements Client.
func (g *Gateway) Open(id Identity) {
	if g.server != nil {
		g.transport.CloseIdleConnections()
		g.server.stop()
	}
	id.SkipsProofs = false
	g.GoClient.Open(id)
	c := g.c
	ctx, stop := context.WithCancel(g.T.Context())
	g.server = &gatewayServer{stop: stop, serve: func(l net.Listener) error {
		return gateway.Serve(ctx, l, c, gateway.Options{Logger: slog.New(slog.DiscardHandler)})
	}}
	g.transport = &http.Transport{DialContext: servertest.Serve(g.T, g.server).DialContext}
}

// Supports implements Client.
func (g *Gateway) Supports(c Call) bool {
	if c.Op == Concurrent {
		return !slices.ContainsFunc(c.Calls, func(part Call) bool { return !g.Supports(part) })
	}
	hasTime := !c.AsOfTime.IsZero() || !c.FromTime.IsZero() || !c.ToTime.IsZero()
	return gatewayRoutes[c.Op] != "" && !hasTime && !c.Stale && (c.Op != History || c.AsOf == nil)
}

// A fields is a JSON object of a request. The gateway takes a null for an omitted field.
type fields = map[string]any

func decimal[N int64 | uint64](n *N) *string {
	if n == nil {
		return nil
	}
	return new(fmt.Sprint(*n))
}

func (w *Write) toFields() fields {
	f := fields{"key": w.Key}
	switch w.Op {
	case "put":
		f["value"], f["no_subject"] = w.Value, true
	case "add":
		f["amount"], f["min"], f["max"] = decimal(&w.Amount), decimal(w.Min), decimal(w.Max)
	}
	return f
}

func (g *Gateway) toRequest(c *Call) fields {
	var asOf *uint64
	if c.AsOf != nil {
		asOf = new(*c.AsOf + 1)
	}
	request := fields{"after": c.After, "limit": cmp.Or(c.Limit, 1000), "keys_only": c.KeysOnly}
	switch c.Op {
	case GetMany:
		return fields{"keys": c.Keys, "as_of": asOf}
	case History:
		maps.Copy(request, fields{"key": c.Key, "reverse": c.Reverse})
	case Range:
		maps.Copy(request, fields{"prefix": c.Prefix, "as_of": asOf, "reverse": c.Reverse})
	case Query:
		maps.Copy(request, fields{"index": c.Index, "eq": []string{c.Eq}, "history": c.History, "as_of": asOf, "reverse": c.Reverse})
		request["allow_incomplete"] = true // The oracle checks the coverage.
	case Entries, Watch, WatchBatches:
		maps.Copy(request, fields{"prefix": c.Prefix, "after": g.startOfFeed(c), "erasures": c.Op != Entries, "whole_batches": c.Op == WatchBatches})
	case Batch:
		return g.toBatchRequest(c)
	case Pay:
		return toTransferRequest(c.Transfers)
	case Reserve:
		return fields{"key": c.Transfers[0].Key, "debit": c.Transfers[0].Adds[0].toFields(), "timeout_seconds": int(holdTimeout.Seconds())}
	case Capture:
		return fields{"key": c.Transfers[0].Key, "adds": []fields{c.Transfers[0].Adds[0].toFields()}}
	case ChangeTerms:
		change := fields{"key": c.Key, "min": c.Terms.Min, "max": c.Terms.Max}
		maps.DeleteFunc(change, func(_ string, text any) bool { return text == "" })
		return change
	case Void:
		return fields{"key": c.Transfers[0].Key}
	}
	return request
}

// startOfFeed returns the position that precedes a feed, because the route cannot start at a seq.
func (g *Gateway) startOfFeed(c *Call) string {
	if c.From == nil {
		return c.After
	}
	entries, from := g.Relay.ledger.entries, *c.From
	if c.Op == WatchBatches && entries[from].Batch.Count > 0 {
		from = entries[from].Batch.FirstSeq
	}
	if from == 0 {
		return ""
	}
	return entries[from-1].Position()
}

func (g *Gateway) toBatchRequest(c *Call) fields {
	var ops []fields
	for _, w := range c.Writes {
		op := w.toFields()
		op["op"], op["if_match"] = w.Op, decimal(w.IfSeq)
		if w.IfAbsent {
			op["if_none_match"] = "*"
		}
		ops = append(ops, op)
	}
	if c.IdempotencyKey == "" {
		c.IdempotencyKey = fmt.Sprint("batch-", g.batches.Add(1))
	}
	return fields{"idempotency_key": c.IdempotencyKey, "ops": ops}
}

func toTransferRequest(transfers []Transfer) fields {
	var list []fields
	for _, t := range transfers {
		var adds []fields
		for _, w := range t.Adds {
			add := w.toFields()
			add["if_exists"] = w.IfExists
			adds = append(adds, add)
		}
		list = append(list, fields{"key": t.Key, "adds": adds})
	}
	return fields{"transfers": list}
}

// A gatewayProblem is the body of an error.
type gatewayProblem struct {
	Code, Detail string
	Proven       *calljson.Proven
	IsUnknown    bool `json:"outcome_unknown"`
}

func (p *gatewayProblem) toFailure() Failure {
	if p == nil || p.Code == "" {
		return Failure{}
	}
	f := Failure{Error: Failed, Message: p.Detail, IsUnknown: p.IsUnknown}
	switch {
	case p.Code == "verification_failed":
		f.Error = Violation
	case p.Code == string(HoldNotFound), p.Code == string(HoldExceeded):
		f.Error = FailureKind(p.Code)
	case p.Proven != nil:
		f.Error = Rejected
	}
	return f
}

type gatewayEntry struct {
	Key, Op, Position string
	Seq               uint64
	Value             *string
	Found, Erased     bool
	KeyMissing        bool `json:"key_missing"`
	Batch             client.Batch
}

// A gatewayResponse has the fields of all routes.
type gatewayResponse struct {
	gatewayProblem
	Entries, Values []gatewayEntry
	Erasures        []client.Erasure
	More, Repeated  bool
	Cursor          string
	Coverage        *Coverage
	FirstSeq        *uint64 `json:"first_seq"`
	Balances        []string
	Balance         string // of an account
	Terms           Terms
	Results         []gatewayOutcome
	gatewayOutcome  // of a hold
}

type gatewayOutcome struct {
	Outcome         string
	Seq             uint64
	AmountsUnproven bool `json:"amounts_unproven"`
	Error           *gatewayProblem
}

// Do implements Client.
func (g *Gateway) Do(c Call) Result {
	if c.Op == Concurrent {
		return doConcurrently(g, c.Calls)
	}
	body, err := json.Marshal(g.toRequest(&c))
	testkit.NoError(g.T, err)
	route := cmp.Or(stateRoutes[c.Terms.State], gatewayRoutes[c.Op])
	sent, err := (&http.Client{Transport: g.transport}).Post("http://localhost"+route, "application/json", bytes.NewReader(body))
	testkit.NoError(g.T, err)
	defer sent.Body.Close()
	var response gatewayResponse
	testkit.NoError(g.T, json.NewDecoder(sent.Body).Decode(&response))
	if sent.StatusCode >= 300 && response.Code == "" {
		g.T.Errorf("%v: the gateway's error with the status %d has no code", c, sent.StatusCode)
	}
	failure := response.toFailure()
	switch {
	case failure.Error == "":
		return g.toResult(&c, &response)
	case len(c.Transfers) == 1:
		return Result{Outcomes: []Outcome{{Outcome: "unknown", Failure: failure}}}
	}
	if g.process != nil {
		// The gateway's caller has chosen the key, and may repeat it for 24 hours.
		failure.IdempotencyKey = c.IdempotencyKey
		failure.IsRepeatable = g.process.wallOffset.Load() == 0
	}
	return Result{Failure: failure}
}

func (g *Gateway) toResult(c *Call, response *gatewayResponse) Result {
	r := Result{Coverage: response.Coverage, IsPartial: response.More, Seq: response.FirstSeq, Repeated: response.Repeated}
	if p := response.Proven; p != nil {
		if c.AsOf != nil && p.AsOf != nil && *p.AsOf != *c.AsOf+1 {
			// The libraries leave this comparison to their caller.
			g.T.Errorf("%v: the gateway has read the state of %d entries", c, *p.AsOf)
		}
		r.Claim = Claim{Checkpoint: p.Size, AsOf: p.AsOf}
	}
	found := filter(response.Values, func(e gatewayEntry) bool { return e.Found })
	for _, e := range append(response.Entries, found...) {
		if e.KeyMissing {
			return Result{Failure: Failure{Error: Failed, Message: "the server lacks the key of a value"}}
		}
		r.Items = append(r.Items, Item{Key: e.Key, Seq: e.Seq, Deleted: e.Op == "delete", Value: e.Value, Erased: e.Erased})
	}
	if c.isFeed() {
		r.Next = response.Cursor
		g.checkErasures(c, response.Erasures)
	}
	if c.Op == WatchBatches {
		numberEvents(response.Entries, r.Items)
	}
	if last := len(r.Items) - 1; last >= 0 && c.isFeed() {
		r.Items[last].Cursor = response.Entries[last].Position
	} else if last >= 0 {
		r.Items[last].Cursor = response.Cursor
	}
	if c.Op == ChangeTerms {
		r.Seq, r.Terms = &response.Seq, response.Terms
		response.Balances = []string{response.Balance}
	}
	for _, text := range response.Balances {
		balance, err := strconv.ParseInt(text, 10, 64)
		testkit.NoError(g.T, err)
		r.Balances = append(r.Balances, balance)
	}
	if response.Outcome != "" {
		response.Results = []gatewayOutcome{response.gatewayOutcome}
	}
	for _, o := range response.Results {
		r.Outcomes = append(r.Outcomes, Outcome{o.Outcome, o.Seq, o.AmountsUnproven, o.Error.toFailure()})
	}
	return r
}

// checkErasures fails the test if the gateway reports the erasure of a subject that has no erased value.
func (g *Gateway) checkErasures(c *Call, erasures []client.Erasure) {
	for _, reported := range erasures {
		isErased := func(e *client.Entry) bool { return e.SubjectID == reported.SubjectID && e.Erased }
		if !slices.ContainsFunc(g.Relay.ledger.entries, isErased) {
			g.T.Errorf("%v: the gateway reports the erasure of %s", c, reported.SubjectID)
		}
	}
}

// numberEvents sets the event of each item of a page, as a consumer would derive it from the batches.
func numberEvents(entries []gatewayEntry, items []Item) {
	for i := 1; i < len(items); i++ {
		items[i].Event = items[i-1].Event
		if batch := entries[i].Batch; batch.Count == 0 || batch != entries[i-1].Batch {
			items[i].Event++
		}
	}
}
