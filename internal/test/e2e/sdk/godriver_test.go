//go:build sdk

package sdk

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"math/big"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/witness"
)

// A goDriver serves the driver protocol with package client, in the test's own process.
type goDriver struct {
	t      *testing.T
	c      *client.Client
	writer *client.Writer
}

// exit does what a deferred Close does, because Go runs no code of a library at exit.
func (g *goDriver) exit() string {
	if err := g.c.Close(); err != nil {
		return err.Error()
	}
	return ""
}

func (g *goDriver) serve(r sdkRequest) sdkAnswer {
	ctx, cancel := context.WithTimeout(g.t.Context(), 2*e2e.WaitTimeout)
	defer cancel()
	if r["cancel_ms"] != nil {
		defer time.AfterFunc(r.duration("cancel_ms"), cancel).Stop()
	}
	result, err := g.dispatch(ctx, r)
	if err == nil {
		ok, _ := json.Marshal(result) // It has only plain fields.
		return sdkAnswer{OK: ok}
	}
	a := sdkAnswer{Kind: "unavailable", Message: err.Error()}
	rejection, isRejection := errors.AsType[*client.Error](err)
	var plaintext *client.PlaintextError
	switch unknown, isUnknown := errors.AsType[*client.OutcomeUnknownError](err); {
	case ctx.Err() == context.Canceled:
		a.Kind = "cancelled"
	case ctx.Err() != nil:
		a.Kind = "crash"
	case isUnknown:
		a.Kind, a.IdempotencyKey = "outcome_unknown", unknown.IdempotencyKey
	case client.Refused(err):
		a.Kind = "verification"
	case errors.Is(err, client.ErrInconclusive):
		a.Kind = "inconclusive"
	case errors.Is(err, client.ErrIncomplete):
		a.Kind = "incomplete"
	case errors.As(err, &plaintext):
		a.Kind, a.Erasure = "plaintext", erasureOf(plaintext.Plaintext, plaintext.Receipt, plaintext.Closure)
	case errors.Is(err, client.ErrUnprovable):
		a.Kind = "unprovable"
	case errors.Is(err, integer.ErrRange):
		a.Kind = "invalid"
	case client.IsCode(err, client.CodeBoundViolated, client.CodeIntegerOverflow, client.CodeNotAnInteger, client.CodeAddToSubject):
		if a.Kind, a.Code, a.Key = "add_rejected", string(rejection.Code), []byte(rejection.Key); rejection.Balance != nil {
			a.Balance = rejection.Balance.String()
		}
	case isRejection:
		kinds := map[client.Code]string{client.CodePreconditionFailed: "condition_failed",
			client.CodeUnauthenticated: "unauthenticated", client.CodeForbidden: "forbidden"}
		a.Kind, a.Code = cmp.Or(kinds[rejection.Code], "server"), string(rejection.Code)
	}
	return a
}

func (g *goDriver) dispatch(ctx context.Context, r sdkRequest) (any, error) {
	key, prefix, pageSize := r.text("key"), r.text("prefix"), uint64(fieldOf[int](r, "page_size"))
	consistency := client.Consistency{Stale: fieldOf[bool](r, "stale"), MaxStaleness: r.duration("max_staleness_ms")}
	filter := &client.Filter{To: fieldOf[time.Time](r, "to_time")}
	if exprs := fieldOf[[]string](r, "filter"); exprs != nil {
		filter.Expr = "(" + strings.Join(exprs, ") and (") + ")"
	}
	limit, allowsIncomplete := uint64(fieldOf[int](r, "limit")), fieldOf[bool](r, "allow_incomplete")
	subject := client.Subject{Name: fieldOf[string](r, "subject"), ID: fieldOf[string](r, "subject_id")}
	switch idempotencyKey := fieldOf[string](r, "idempotency_key"); r["op"] {
	case "open":
		return struct{}{}, g.open(r)
	case "put":
		return toReceipt(g.c.Put(ctx, key, fieldOf[[]byte](r, "value"), client.PutOptions{ContentType: fieldOf[string](r, "content_type"),
			If: r.condition(), IdempotencyKey: idempotencyKey, Prove: fieldOf[bool](r, "prove"), Subject: subject.Name}))
	case "delete":
		return toReceipt(g.c.Delete(ctx, key, client.DeleteOptions{If: r.condition(), IdempotencyKey: idempotencyKey}))
	case "get":
		v, err := g.c.Get(ctx, key, client.GetOptions{Version: r.selector(), Consistency: consistency})
		return toEntry(key, v), ignoreNotFound(err)
	case "get_many":
		return g.getMany(ctx, fieldOf[[][]byte](r, "keys"), r.selector())
	case "history":
		o := client.HistoryOptions{PageSize: pageSize, Values: true, Filter: filter, Limit: limit, AllowIncomplete: allowsIncomplete}
		if seq := r.seq("as_of"); seq != nil {
			o.Before = new(*seq + 1)
		}
		versions, err := collectEntries(g.c.History(ctx, key, o), 0)
		return versions, ignoreNotFound(err)
	case "range":
		o := client.RangeOptions{Prefix: prefix, Start: r.text("start"), End: r.text("end"), Reverse: fieldOf[bool](r, "reverse"),
			AsOfSeq: r.seq("as_of"), AsOfTime: fieldOf[time.Time](r, "as_of_time"), PageSize: pageSize, Consistency: consistency}
		o.Filter, o.Limit, o.AllowIncomplete = filter, limit, allowsIncomplete
		return collectEntries(g.c.Range(ctx, o), 0)
	case "query":
		o := client.QueryOptions{Eq: fieldOf[[]string](r, "eq"), PageSize: pageSize, AsOfTime: fieldOf[time.Time](r, "as_of_time")}
		o.After, o.AsOfSeq = fieldOf[string](r, "after"), r.seq("as_of")
		o.Filter, o.Limit, o.AllowIncomplete = filter, limit, allowsIncomplete
		return collectEntries(g.c.Query(ctx, fieldOf[string](r, "index"), o), 0)
	case "statement":
		return g.statement(ctx, key, client.StatementOptions{Before: r.seq("before"), To: filter.To})
	case "entries":
		o := client.EntriesOptions{From: fieldOf[uint64](r, "from"), Prefix: prefix, PageSize: pageSize}
		o.Filter, o.Limit, o.AllowIncomplete = filter, limit, allowsIncomplete
		return collectEntries(g.c.Entries(ctx, o), 0)
	case "watch":
		return collectEntries(g.c.Watch(ctx, r.watchOptions()), fieldOf[int](r, "count"))
	case "watch_erasures":
		return g.watchErasures(ctx, r.watchOptions(), fieldOf[int](r, "count"))
	case "erase":
		return g.erase(ctx, subject, r)
	case "close_tenant":
		return g.closeTenant(ctx, r)
	case "erasure_receipt":
		_, err := g.c.ErasureReceipt(ctx, subject.ID)
		return struct{}{}, err
	case "subject_records":
		return collectEntries(g.c.SubjectRecords(ctx, subject, client.SubjectRecordsOptions{}), 0)
	case "watch_batches":
		return g.watchBatches(ctx, r.watchOptions(), fieldOf[int](r, "count"))
	case "batch":
		var ops []client.BatchOp
		for _, op := range fieldOf[[]sdkRequest](r, "ops") {
			ops = append(ops, op.batchOp())
		}
		send := g.c.Batch
		if fieldOf[bool](r, "prove") {
			send = g.c.BatchProven
		}
		receipt, err := send(ctx, ops, idempotencyKey)
		return sdkReceipt{FirstSeq: receipt.FirstSeq, Balances: strings.Fields(string(receipt.Balances))}, err
	case "add":
		balance, receipt, err := g.c.Add(ctx, key, r.integer("amount"), client.AddOptions{Min: r.integer("min"), Max: r.integer("max"),
			IdempotencyKey: idempotencyKey, Prove: fieldOf[bool](r, "prove")})
		return sdkReceipt{Seq: receipt.FirstSeq, Balances: []string{balance.String()}}, err
	case "transact":
		return g.transact(ctx, fieldOf[[]sdkRequest](r, "ops"), client.TxOptions{IdempotencyKey: idempotencyKey, Prove: fieldOf[bool](r, "prove")})
	case "transfer":
		return struct{}{}, g.c.Transact(ctx, func(tx *client.Tx) error {
			amount := fieldOf[int](r, "amount")
			return cmp.Or(addAmount(tx, r.text("from"), -amount), addAmount(tx, r.text("to"), amount))
		})
	case "pay":
		results, err := g.pay(ctx, fieldOf[[]sdkTransfer](r, "transfers"))
		return describeOutcomes(results, fieldOf[bool](r, "details")), err
	case "bulk":
		return g.bulk(ctx, prefix, fieldOf[int](r, "count"), fieldOf[int](r, "value_size"))
	case "writer_open":
		g.writer = g.c.NewWriter(nil)
		g.writer.FlushInterval = r.duration("flush_ms")
		return struct{}{}, nil
	case "writer_put":
		return struct{}{}, g.writer.Write(ctx, r.with("op", "put").batchOp())
	case "writer_close":
		return struct{}{}, g.writer.Flush(ctx)
	case "close":
		return struct{}{}, g.c.Close()
	case "accept_loss":
		_, err := g.c.AcceptLoss(ctx)
		return struct{}{}, err
	case "json":
		return g.serializeResults(ctx, key, fieldOf[[]byte](r, "value"))
	case "get_integer":
		var fields map[string]*big.Int
		v, err := g.c.Get(ctx, key, client.GetOptions{})
		if err != nil {
			return fields[fieldOf[string](r, "field")].String(), err
		}
		err = json.Unmarshal(v.Data, &fields)
		return fields[fieldOf[string](r, "field")].String(), err
	case "evidence":
		return g.makeEvidence(ctx, r)
	case "check_evidence":
		return g.checkEvidence(r)
	case "put_file":
		f, err := os.Open(fieldOf[string](r, "path"))
		if err != nil {
			return nil, err
		}
		defer f.Close()
		return toReceipt(g.c.PutReader(ctx, key, f, client.PutOptions{}))
	case "get_file":
		v, err := g.c.GetReader(ctx, key, client.GetOptions{})
		if err != nil {
			return nil, err
		}
		defer v.Close()
		data, err := io.ReadAll(v)
		return sdkReceipt{Seq: v.Seq}, cmp.Or(err, os.WriteFile(fieldOf[string](r, "path"), data, 0o600))
	}
	panic(fmt.Sprint("unknown op ", r["op"]))
}

func (g *goDriver) open(r sdkRequest) (err error) {
	o := client.Options{Verifiers: fieldOf[[]string](r, "verify"), StateFile: fieldOf[string](r, "state_file"),
		Key: fieldOf[string](r, "access_key"), Rounds: fieldOf[int](r, "attempts"),
		MaxAge: r.duration("max_age_ms"), AttemptTimeout: r.duration("timeout_ms"),
		UnprovenWrites: fieldOf[bool](r, "unproven_writes")}
	if name := fieldOf[string](r, "verify_file"); name != "" {
		o.VerifierFiles = []string{name}
	}
	files := client.CredentialFiles{AccessKey: fieldOf[string](r, "access_key_file"), CA: fieldOf[string](r, "ca_file"),
		Cert: fieldOf[string](r, "cert_file"), CertKey: fieldOf[string](r, "key_file")}
	if o.Credentials, err = files.Open(); err != nil {
		return err
	}
	if text := fieldOf[string](r, "policy"); text != "" {
		if o.Policy, err = witness.ParsePolicy([]byte(text)); err != nil {
			return err
		}
	}
	if proxy := fieldOf[string](r, "proxy"); proxy != "" {
		o.HTTPClient = &http.Client{Transport: &http.Transport{Proxy: func(*http.Request) (*url.URL, error) { return url.Parse(proxy) }}}
	}
	if g.c, err = client.New(fieldOf[[]string](r, "endpoints"), o); err == nil {
		g.t.Cleanup(g.c.CloseIdleConnections)
	}
	return err
}

func (g *goDriver) getMany(ctx context.Context, keys [][]byte, version client.Selector) (out []*sdkEntry, err error) {
	var names []string
	for _, key := range keys {
		names = append(names, string(key))
	}
	values, err := g.c.GetMany(ctx, names, client.GetOptions{Version: version})
	if err != nil {
		return nil, err
	}
	for i, v := range values.Values {
		out = append(out, toEntry(names[i], v))
	}
	return out, nil
}

func (g *goDriver) statement(ctx context.Context, key string, o client.StatementOptions) (out []*sdkEntry, _ error) {
	for line, err := range g.c.Statement(ctx, key, o) {
		if err != nil {
			return nil, err
		}
		out = append(out, newSDKEntry(line.Entry))
	}
	return out, nil
}

func (g *goDriver) bulk(ctx context.Context, prefix string, count, size int) (out sdkReceipt, err error) {
	w := g.c.NewWriter(func(w client.Written) error {
		out.Seqs = append(out.Seqs, w.Receipt.Seq)
		return w.Err
	})
	for i := 0; i < count && err == nil; i++ {
		key, value := bulkEntry(prefix, i, size)
		err = w.Write(ctx, client.BatchOp{Op: client.OpPut, Key: key, Value: []byte(value)})
	}
	if err != nil {
		return out, err
	}
	err = w.Flush(ctx)
	return out, err
}

func (g *goDriver) watchBatches(ctx context.Context, o client.WatchOptions, count int) (out [][]*sdkEntry, _ error) {
	for entries, err := range g.c.WatchBatches(ctx, o) {
		if err != nil {
			return nil, err
		}
		var batch []*sdkEntry
		for _, e := range entries {
			batch = append(batch, newSDKEntry(e))
		}
		if out = append(out, batch); len(out) == count {
			break
		}
	}
	return out, nil
}

func (g *goDriver) serializeResults(ctx context.Context, key string, value []byte) (texts map[string]string, _ error) {
	receipt, err := g.c.Put(ctx, key, value, client.PutOptions{})
	for e, readErr := range g.c.History(ctx, key, client.HistoryOptions{Values: true, Limit: 1}) {
		receiptText, receiptErr := json.Marshal(receipt)
		entryText, entryErr := json.Marshal(e)
		texts, err = map[string]string{"receipt": string(receiptText), "entry": string(entryText)}, cmp.Or(err, readErr, receiptErr, entryErr)
	}
	return texts, err
}

func (g *goDriver) transact(ctx context.Context, ops []sdkRequest, o client.TxOptions) (sdkReceipt, error) {
	var reads [][]byte
	result, err := g.c.TransactWith(ctx, o, func(tx *client.Tx) (err error) {
		reads = nil
		for _, r := range ops {
			switch op := r.batchOp(); op.Op {
			case client.OpAdd:
				err = cmp.Or(err, tx.Add(op.Key, op.Amount, client.TxAddOptions{Min: op.Min, Max: op.Max}))
			case client.OpPut:
				err = cmp.Or(err, tx.Put(op.Key, op.Value))
			case "range":
				_, readErr := collectEntries(tx.Range(client.TxRangeOptions{Prefix: r.text("prefix")}), 0)
				err = cmp.Or(err, readErr)
			default:
				v, readErr := tx.Get(op.Key)
				reads, err = append(reads, cmp.Or(v, &client.Value{}).Data), cmp.Or(err, ignoreNotFound(readErr))
			}
		}
		return err
	})
	return sdkReceipt{Balances: strings.Fields(string(result.Receipt.Balances)), Reads: reads}, err
}

func addAmount(tx *client.Tx, key string, amount int) error {
	balance := 0
	v, err := tx.Get(key)
	if err == nil {
		balance, err = strconv.Atoi(string(v.Data))
	}
	if err := ignoreNotFound(err); err != nil {
		return err
	}
	return tx.Put(key, []byte(strconv.Itoa(balance+amount)))
}

// watchErasures returns the seqs of the erasures and expiries that precede a watch's last entry.
func (g *goDriver) watchErasures(ctx context.Context, o client.WatchOptions, count int) ([]uint64, error) {
	var seqs []uint64
	o.Erased = func(e client.Erasure) error {
		seqs = append(seqs, e.Seq)
		return nil
	}
	o.Expired = o.Erased

	_, err := collectEntries(g.c.Watch(ctx, o), count)
	return seqs, err
}

func (r sdkRequest) watchOptions() client.WatchOptions {
	o := client.WatchOptions{From: r.seq("from"), Prefix: r.text("prefix")}
	if fieldOf[bool](r, "erasures") {
		o.Erased = func(client.Erasure) error { return errors.New("the watch has delivered an erasure") }
	}
	return o
}

func (r sdkRequest) batchOp() client.BatchOp {
	return client.BatchOp{Op: client.Op(fieldOf[string](r, "op")), Key: r.text("key"), Value: fieldOf[[]byte](r, "value"),
		If: r.condition(), Amount: r.integer("amount"), Min: r.integer("min"), Max: r.integer("max")}
}

func (r sdkRequest) condition() (c client.Condition) {
	if seq := r.seq("if_seq"); seq != nil {
		return client.IfSeq(*seq)
	} else if fieldOf[bool](r, "if_absent") {
		return client.IfAbsent()
	}
	return c
}

func (r sdkRequest) selector() (s client.Selector) {
	switch {
	case r["seq"] != nil:
		return client.AtSeq(*r.seq("seq"))
	case r["as_of"] != nil:
		return client.AsOfSeq(*r.seq("as_of"))
	case r["as_of_time"] != nil:
		return client.AsOfTime(fieldOf[time.Time](r, "as_of_time"))
	}
	return s
}

func ignoreNotFound(err error) error {
	if client.IsCode(err, client.CodeKeyNotFound, client.CodeVersionNotFound) {
		return nil
	}
	return err
}

func toReceipt(r client.Receipt, err error) (sdkReceipt, error) { return sdkReceipt{Seq: r.Seq}, err }

func toEntry(key string, v *client.Value) *sdkEntry {
	if v == nil {
		return nil
	}
	return &sdkEntry{Key: []byte(key), Seq: v.Seq, Value: v.Data, ContentType: v.ContentType}
}

// collectEntries returns the puts and deletes of a list, up to limit if that is not 0.
func collectEntries(list iter.Seq2[*client.Entry, error], limit int) (out []*sdkEntry, err error) {
	for e, err := range list {
		if err != nil {
			return nil, err
		}
		if e.Op == client.OpSegment {
			continue
		}
		if out = append(out, newSDKEntry(e)); len(out) == limit {
			break
		}
	}
	return out, nil
}

func (g *goDriver) pay(ctx context.Context, requested []sdkTransfer) ([]client.TransferResult, error) {
	var transfers []client.Transfer
	for _, r := range requested {
		transfer := client.Transfer{Key: r.Key, Subject: r.Subject, Adds: []client.TransferAdd{
			{Key: r.From, Amount: big.NewInt(-r.Amount), Min: new(big.Int)},
			{Key: r.To, Amount: big.NewInt(r.Amount), IfExists: r.IfExists},
		}}
		if r.Unbounded {
			transfer.Adds[0].Min = nil
		}
		if err := json.Unmarshal([]byte(r.Data), &transfer.Data); err != nil {
			return nil, err
		}
		transfers = append(transfers, transfer)
	}
	if len(transfers) == 1 {
		result, err := g.c.SubmitTransfer(ctx, transfers[0])
		return []client.TransferResult{result}, err
	}
	return g.c.SubmitTransfers(ctx, transfers)
}

func describeOutcomes(results []client.TransferResult, wantsDetails bool) (outcomes []any) {
	for _, r := range results {
		if !wantsDetails {
			outcomes = append(outcomes, r.Outcome)
			continue
		}
		outcome := sdkOutcome{Outcome: r.Outcome, ReasonCode: r.Reason.Code, ReasonKey: r.Reason.Key, AmountsUnproven: r.AmountsUnproven}
		if r.Reason.Balance != nil {
			outcome.ReasonBalance = r.Reason.Balance.String()
		}
		outcomes = append(outcomes, outcome)
	}
	return outcomes
}
