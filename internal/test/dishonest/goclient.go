package dishonest

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"net/http"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/books"
	"github.com/scribe-ledger/scribe/internal/server/httpserver/servertest"
	"github.com/scribe-ledger/scribe/tlog"
)

// A GoClient is the Client for package client, and for the reports of scribe books and scribe statement.
type GoClient struct {
	T       *testing.T
	Relay   *Relay
	Options client.Options // Open adds the identity
	Scheme  string         // of the endpoint, which is never dialed; the default is http

	c *client.Client
	// These are set only for SearchFailures.
	process *goProcess
	pipes   *servertest.Pipes
}

// Open implements Client.
func (g *GoClient) Open(id Identity) {
	o := g.Options
	o.Key, o.Verifiers, o.Pin = id.AccessKey, []string{id.VerifierKey}, id.Pin
	o.UnprovenWrites = id.UnprovenWrites
	o.HTTPClient = &http.Client{Transport: g.Relay}
	if id.SkipsProofs {
		o.Verifiers = nil
	}
	if id.Transport != "" {
		g.process = g.newProcess(id.Transport)
		o.HTTPClient, o.Now = g.process.httpClient(), g.process.now
	}
	var err error
	g.c, err = client.New([]string{cmp.Or(g.Scheme, "http") + "://localhost"}, o)
	if err != nil {
		g.T.Fatal(err)
	}
}

// Supports implements Client.
func (g *GoClient) Supports(Call) bool { return true }

// Do implements Client.
func (g *GoClient) Do(c Call) Result {
	if c.Op == Concurrent {
		return doConcurrently(g, c.Calls)
	}
	call := &goCall{Call: c, c: g.c, ctx: g.T.Context()}
	err := call.dispatch()
	call.result.Failure = toFailure(err)
	if g.process != nil {
		g.process.addRepeat(&call.result.Failure, err)
	}
	rejection, isResponse := err.(*client.Error)
	switch {
	case !isResponse || rejection.Proven.Guarantee == client.Unverified:
		// The error claims nothing about the ledger.
	case len(c.Writes) > 0:
		call.result.Error = Rejected
	case rejection.Code == client.CodeErased:
		call.result.Error = Erased
	case c.Op != Audited:
		call.result.Failure, call.result.Claim = Failure{}, toClaim(rejection.Proven) // The key is absent.
	}
	return call.result
}

func toFailure(err error) Failure {
	if err == nil {
		return Failure{}
	}
	f := Failure{Error: Failed, Message: err.Error(), IsUnknown: errors.As(err, new(*client.OutcomeUnknownError))}
	if client.Refused(err) {
		f.Error = Violation
	}
	return f
}

func toClaim(p client.Proven) Claim {
	claim := Claim{Checkpoint: p.Checkpoint.Size}
	if p.Guarantee == client.Current {
		claim.AsOf = &p.AsOf
	}
	return claim
}

// A goCall is one call of a GoClient.
type goCall struct {
	Call
	c      *client.Client
	ctx    context.Context
	result Result
}

func (g *goCall) dispatch() error {
	calls := map[Op]func() error{
		Get: g.get, GetStream: g.getStream, GetMany: g.getMany, History: g.history, Range: g.listRange, Query: g.query,
		Entries: g.entries, Watch: g.watch, WatchBatches: g.watchBatches, Statement: g.statement, Evidence: g.evidence,
		Put: g.put, PutStream: g.put, Delete: g.delete, Add: g.add, Batch: g.batch, BulkWrite: g.bulkWrite,
		Transact: g.transact, Pay: g.pay, Erase: g.erase, ErasureReceipt: g.erase, SubjectRecords: g.subjectRecords,
		Verify: g.verify, VerifyLatest: g.verifyLatest, VerifyRange: g.verifyRange, SizeBefore: g.sizeBefore,
		Checkpoint: g.checkpoint, KeyPrefixes: g.keyPrefixes, Audited: g.audited,
		Books: g.books, PeriodStatement: g.periodStatement, Buffer: g.buffer,
		Reserve: g.hold, Capture: g.hold, Void: g.hold, ChangeTerms: g.changeTerms,
	}
	return calls[g.Op]()
}

func (g *goCall) consistency() client.Consistency { return client.Consistency{Stale: g.Stale} }

func (g *goCall) getOptions() client.GetOptions {
	o := client.GetOptions{Consistency: g.consistency(), InclusionOnly: g.InclusionOnly}
	if g.AsOf != nil {
		o.Version = client.AsOfSeq(*g.AsOf)
	} else if !g.AsOfTime.IsZero() {
		o.Version = client.AsOfTime(g.AsOfTime)
	}
	return o
}

// before returns the exclusive form of AsOf.
func (g *goCall) before() *uint64 {
	if g.AsOf == nil {
		return nil
	}
	return new(*g.AsOf + 1)
}

func (g *goCall) addItem(item Item) { g.result.Items = append(g.result.Items, item) }

func (g *goCall) addValue(key string, v *client.Value) {
	if v == nil {
		return
	}
	item := Item{Key: key, Seq: v.Seq, Erased: v.Erased, Claim: toClaim(v.Proven)}
	if !v.Erased {
		item.Value = new(string(v.Data))
	}
	g.addItem(item)
}

func itemOfEntry(e *client.Entry) Item {
	item := Item{Key: e.Key, Seq: e.Seq, Deleted: e.Op == client.OpDelete, Erased: e.Erased, Claim: toClaim(e.Proven)}
	if e.HasValue && !item.Deleted {
		item.Value = new(string(e.Value))
	}
	return item
}

func itemOfRecord(r *tlog.Record, claim Claim) Item {
	return Item{Key: string(r.Key), Seq: r.Seq, Deleted: r.Op == tlog.OpDelete, Claim: claim}
}

// collect adds the entries of a list. cursor has the cursor of each, or is nil in a feed.
func (g *goCall) collect(list iter.Seq2[*client.Entry, error], cursor *string) error {
	for e, err := range list {
		if err != nil {
			return err
		}
		item := itemOfEntry(e)
		item.Cursor = e.Position()
		if cursor != nil {
			item.Cursor = *cursor
		}
		g.addItem(item)
		if g.Op == Watch && uint64(len(g.result.Items)) == g.Limit {
			break
		}
	}
	return nil
}

func (g *goCall) get() error {
	v, err := g.c.Get(g.ctx, g.Key, g.getOptions())
	g.addValue(g.Key, v)
	return err
}

func (g *goCall) getStream() error {
	v, err := g.c.GetReader(g.ctx, g.Key, g.getOptions())
	if err != nil {
		return err
	}
	defer v.Close()
	data, err := io.ReadAll(v)
	g.addValue(g.Key, &client.Value{Data: data, Seq: v.Seq, Proven: v.Proven})
	return err
}

func (g *goCall) getMany() error {
	read, err := g.c.GetMany(g.ctx, g.Keys, g.getOptions())
	if err != nil {
		return err
	}
	g.result.Claim = toClaim(read.Proven)
	for i, v := range read.Values {
		if v != nil && v.KeyMissing {
			return errors.New("the server lacks the key of a value")
		}
		g.addValue(g.Keys[i], v)
	}
	return nil
}

func (g *goCall) history() error {
	o := client.HistoryOptions{Before: g.before(), Limit: g.Limit, PageSize: g.PageSize, Values: !g.KeysOnly,
		Reverse: g.Reverse, Filter: &client.Filter{From: g.FromTime, To: g.ToTime},
		Paging: client.Paging{After: g.After, Cursor: new(string)}}
	return g.collect(g.c.History(g.ctx, g.Key, o), o.Cursor)
}

// collectProven is like collect for a list that also states a claim of its own.
func (g *goCall) collectProven(list iter.Seq2[*client.Entry, error], cursor *string, proven *client.Proven) error {
	if err := g.collect(list, cursor); err != nil {
		return err
	}
	g.result.Claim = toClaim(*proven)
	return nil
}

func (g *goCall) listRange() error {
	o := client.RangeOptions{Prefix: g.Prefix, AsOfSeq: g.AsOf, AsOfTime: g.AsOfTime, Limit: g.Limit, PageSize: g.PageSize,
		Reverse: g.Reverse, KeysOnly: g.KeysOnly, Consistency: g.consistency(), Proven: new(client.Proven),
		Paging: client.Paging{After: g.After, Cursor: new(string)}}
	return g.collectProven(g.c.Range(g.ctx, o), o.Cursor, o.Proven)
}

func toCoverage(v client.IndexCoverage) *Coverage {
	return &Coverage{Uncovered: v.Uncovered, Exact: v.Exact}
}

func (g *goCall) query() error {
	o := client.QueryOptions{Eq: []string{g.Eq}, History: g.History, AsOfSeq: g.AsOf, AsOfTime: g.AsOfTime, Limit: g.Limit,
		PageSize: g.PageSize, Reverse: g.Reverse, KeysOnly: g.KeysOnly, Consistency: g.consistency(), Proven: new(client.Proven),
		OnCoverage: func(v client.IndexCoverage) { g.result.Coverage = toCoverage(v) },
		Paging:     client.Paging{After: g.After, Cursor: new(string)}}
	return g.collectProven(g.c.Query(g.ctx, g.Index, o), o.Cursor, o.Proven)
}

func (g *goCall) entries() error {
	o := client.EntriesOptions{Prefix: g.Prefix, After: g.After, Limit: g.Limit, PageSize: g.PageSize, KeysOnly: g.KeysOnly}
	if g.From != nil {
		o.From = *g.From
	}
	return g.collect(g.c.Entries(g.ctx, o), nil)
}

func (g *goCall) watchOptions() client.WatchOptions {
	return client.WatchOptions{Prefix: g.Prefix, From: g.From, After: g.After, KeysOnly: g.KeysOnly}
}

func (g *goCall) watch() error { return g.collect(g.c.Watch(g.ctx, g.watchOptions()), nil) }

func (g *goCall) watchBatches() error {
	event := 0
	for entries, err := range g.c.WatchBatches(g.ctx, g.watchOptions()) {
		if err != nil {
			return err
		}
		for _, e := range entries {
			item := itemOfEntry(e)
			item.Cursor, item.Event = e.Position(), event
			g.addItem(item)
		}
		event++
		if uint64(event) == g.Limit {
			break
		}
	}
	return nil
}

func (g *goCall) statement() error {
	o := client.StatementOptions{Before: g.before(), Limit: g.Limit, From: g.FromTime, To: g.ToTime}
	for line, err := range g.c.Statement(g.ctx, g.Key, o) {
		if err != nil {
			return err
		}
		item := itemOfEntry(line.Entry)
		item.Amount, item.Transfer = new(line.Amount.Int64()), line.TransferKey
		g.addItem(item)
	}
	return nil
}

func (g *goCall) evidence() error {
	o := client.EvidenceOptions{Prefix: g.Prefix, PartialPrefix: true, History: g.History, AsOfTime: g.AsOfTime}
	if g.Index != "" {
		o.Query = &client.IndexQuery{Index: g.Index, Eq: []string{g.Eq}, AllowIncomplete: true}
	}
	f, err := g.c.MakeEvidence(g.ctx, o)
	if err != nil {
		return err
	}
	g.result.Checkpoint = f.Checkpoint.Size
	if f.Index != nil {
		g.result.AsOf, g.result.Coverage = &f.Index.Size, toCoverage(f.Index.Coverage)
	} else {
		g.result.End = f.Claim.AsOfTime.Add(time.Microsecond)
	}
	for _, r := range f.Records {
		item := itemOfRecord(&r.Record, Claim{})
		item.Erased = r.Erased
		if r.Value != nil {
			item.Value = new(string(r.Value))
		}
		g.addItem(item)
	}
	return nil
}

func (g *goCall) verify() error {
	e, err := g.c.Verify(g.ctx, g.Key, client.VerifyOptions{})
	if err != nil {
		return err
	}
	item := itemOfRecord(&e.Record, toClaim(e.Proven))
	item.Erased = e.Erased
	if e.ValueChecked && !item.Deleted {
		item.Value = new(string(e.Value))
	}
	g.addItem(item)
	return nil
}

func (g *goCall) verifyLatest() error {
	l, err := g.c.VerifyLatest(g.ctx, g.Key, client.LatestOptions{})
	if err != nil {
		return err
	}
	g.result.Claim = Claim{Checkpoint: l.Checkpoint.Size, AsOf: &l.AsOf}
	if l.Newest != nil {
		g.addItem(itemOfRecord(l.Newest, Claim{}))
	}
	return nil
}

func (g *goCall) verifyRange() error {
	for part, err := range g.c.VerifyRange(g.ctx, client.CompleteOptions{Prefix: g.Prefix, PageSize: g.PageSize}) {
		if err != nil {
			return err
		}
		for i := range part.Newest {
			g.addItem(itemOfRecord(&part.Newest[i], Claim{Checkpoint: part.Checkpoint.Size, AsOf: &part.AsOf}))
		}
	}
	return nil
}

func (g *goCall) sizeBefore() error {
	size, err := g.c.SizeBefore(g.ctx, g.ToTime)
	g.result.Seq = &size
	return err
}

func (g *goCall) checkpoint() error {
	published, err := g.c.Checkpoint(g.ctx)
	if err != nil {
		return err
	}
	if _, err := g.c.Accept(g.ctx, published.Note); err != nil {
		return err
	}
	current, err := g.c.CurrentCheckpoint(g.ctx)
	g.result.Seq = &current.Size
	return err
}

func (g *goCall) keyPrefixes() (err error) {
	g.result.Prefixes, err = g.c.KeyPrefixes(g.ctx)
	return err
}

func (g *goCall) audited() error {
	v, err := g.c.Get(g.ctx, g.Key, client.GetOptions{})
	if err != nil {
		return err
	}
	audited, err := g.c.Audited(g.ctx, v.Proven, g.Eq)
	g.result.Claim, g.result.IsAudited = toClaim(v.Proven), audited.Entries
	return err
}

func (g *goCall) subjectRecords() error {
	return g.collect(g.c.SubjectRecords(g.ctx, client.Subject{Name: g.Key}, client.SubjectRecordsOptions{}), nil)
}

func (g *goCall) erase() (err error) {
	var receipt *client.ErasureReceipt
	if g.Op == ErasureReceipt {
		receipt, err = g.c.ErasureReceipt(g.ctx, g.Key)
	} else {
		// Without tenants, AllPrefixes erases the same values. The documents also have versions without a subject.
		o := client.EraseOptions{AllPrefixes: g.Key == subjects[0], AcceptPlaintext: true}
		receipt, err = g.c.EraseWithOptions(g.ctx, client.Subject{Name: g.Key}, o)
	}
	if err != nil {
		return err
	}
	g.result.Seq = &receipt.Record.Seq
	return nil
}

func (g *goCall) period() books.Period { return books.Period{From: g.FromTime, To: g.ToTime} }

func (g *goCall) books() error {
	report := &Report{Opening: map[string]int64{}, Closing: map[string]int64{}}
	o := books.Options{Period: g.period(), Accounts: []string{accountPrefix}, Records: []string{recordPrefix}}
	o.Report = func(f books.Finding) {
		if f.Kind == books.OtherChange {
			report.Changes = append(report.Changes, f.Source.Seq)
		}
		if f.Kind == books.Replaced {
			report.Replaced = append(report.Replaced, f.Source.Seq)
		}
	}
	balance, err := books.Check(g.ctx, g.c, o)
	if err != nil {
		return err
	}
	if !balance.IsComplete {
		return errors.New("the books are incomplete")
	}
	for _, a := range balance.Accounts {
		report.Opening[a.Key], report.Closing[a.Key] = a.Opening.Int64(), a.Closing.Int64()
	}
	report.FirstSeq, report.EndSeq, report.Pin = balance.FirstSeq, balance.EndSeq, g.c.Pin().Size
	report.MayLackEnd = balance.MayLackEnd
	g.result.Report = report
	return nil
}

func (g *goCall) periodStatement() error {
	s, err := books.ReadStatement(g.ctx, g.c, g.Key, g.period(), books.EveryEntry)
	if err != nil {
		return errors.Join(err) // An account without a version has no statement, which is no claim about a period.
	}
	defer s.Close()
	g.result.Report = &Report{Pin: g.c.Pin().Size, MayLackEnd: s.MayLackEnd,
		Opening: map[string]int64{g.Key: s.Opening.Int64()}, Closing: map[string]int64{g.Key: s.Closing.Int64()}}
	return s.VisitLines(func(l books.Line) error {
		g.addItem(Item{Key: g.Key, Seq: l.Seq, Value: new(l.Balance.String()), Amount: new(l.Amount.Int64()), Transfer: l.Transfer})
		return nil
	})
}
