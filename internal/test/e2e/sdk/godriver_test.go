//go:build sdk

package sdk

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// A goDriver serves the driver protocol with package client, in the test's own process.
type goDriver struct {
	t *testing.T
	c *client.Client
}

func (g *goDriver) serve(r sdkRequest) sdkAnswer {
	ctx, cancel := context.WithTimeout(g.t.Context(), 2*e2e.WaitTimeout)
	defer cancel()
	result, err := g.dispatch(ctx, r)
	if err == nil {
		ok, _ := json.Marshal(result) // It has only plain fields.
		return sdkAnswer{OK: ok}
	}
	a := sdkAnswer{Kind: "unavailable", Message: err.Error()}
	rejection, isRejection := errors.AsType[*client.Error](err)
	switch unknown, isUnknown := errors.AsType[*client.OutcomeUnknownError](err); {
	case ctx.Err() != nil:
		a.Kind = "crash"
	case isUnknown:
		a.Kind, a.IdempotencyKey = "outcome_unknown", unknown.IdempotencyKey
	case client.Refused(err):
		a.Kind = "verification"
	case errors.Is(err, client.ErrInconclusive):
		a.Kind = "inconclusive"
	case errors.Is(err, client.ErrUnprovable):
		a.Kind = "unprovable"
	case isRejection:
		kinds := map[client.Code]string{client.CodePreconditionFailed: "condition_failed",
			client.CodeUnauthenticated: "unauthenticated", client.CodeForbidden: "forbidden"}
		a.Kind, a.Code = cmp.Or(kinds[rejection.Code], "server"), string(rejection.Code)
	}
	return a
}

func (g *goDriver) dispatch(ctx context.Context, r sdkRequest) (any, error) {
	key, prefix, pageSize := r.text("key"), r.text("prefix"), uint64(fieldOf[int](r, "page_size"))
	switch idempotencyKey := fieldOf[string](r, "idempotency_key"); r["op"] {
	case "open":
		return struct{}{}, g.open(r)
	case "put":
		return toReceipt(g.c.Put(ctx, key, fieldOf[[]byte](r, "value"), client.PutOptions{ContentType: fieldOf[string](r, "content_type"),
			If: r.condition(), IdempotencyKey: idempotencyKey, Prove: fieldOf[bool](r, "prove")}))
	case "delete":
		return toReceipt(g.c.Delete(ctx, key, client.DeleteOptions{If: r.condition(), IdempotencyKey: idempotencyKey}))
	case "get":
		v, err := g.c.Get(ctx, key, client.GetOptions{Version: r.selector()})
		return toEntry(key, v), ignoreNotFound(err)
	case "get_many":
		return g.getMany(ctx, fieldOf[[][]byte](r, "keys"))
	case "history":
		versions, err := collectEntries(g.c.History(ctx, key, client.HistoryOptions{PageSize: pageSize, Values: true}), 0)
		return versions, ignoreNotFound(err)
	case "range":
		o := client.RangeOptions{Prefix: prefix, Start: r.text("start"), End: r.text("end"), Reverse: fieldOf[bool](r, "reverse"),
			AsOfSeq: r.seq("as_of"), AsOfTime: fieldOf[time.Time](r, "as_of_time"), PageSize: pageSize}
		if filter := fieldOf[[]string](r, "filter"); filter != nil {
			o.Filter = &client.Filter{Expr: "(" + strings.Join(filter, ") and (") + ")"}
		}
		return collectEntries(g.c.Range(ctx, o), 0)
	case "entries":
		return collectEntries(g.c.Entries(ctx, client.EntriesOptions{From: fieldOf[uint64](r, "from"), Prefix: prefix, PageSize: pageSize}), 0)
	case "watch":
		return collectEntries(g.c.Watch(ctx, client.WatchOptions{From: r.seq("from"), Prefix: prefix}), fieldOf[int](r, "count"))
	case "batch":
		var ops []client.BatchOp
		for _, op := range fieldOf[[]sdkRequest](r, "ops") {
			ops = append(ops, client.BatchOp{Op: client.Op(fieldOf[string](op, "op")), Key: op.text("key"),
				Value: fieldOf[[]byte](op, "value"), If: op.condition()})
		}
		receipt, err := g.c.Batch(ctx, ops, idempotencyKey)
		return sdkReceipt{FirstSeq: receipt.FirstSeq}, err
	case "transfer":
		return struct{}{}, g.c.Transact(ctx, func(tx *client.Tx) error {
			amount := fieldOf[int](r, "amount")
			return cmp.Or(addAmount(tx, r.text("from"), -amount), addAmount(tx, r.text("to"), amount))
		})
	case "bulk":
		return g.bulk(ctx, prefix, fieldOf[int](r, "count"))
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
		MaxAge:         time.Duration(fieldOf[int](r, "max_age_ms")) * time.Millisecond,
		AttemptTimeout: time.Duration(fieldOf[int](r, "timeout_ms")) * time.Millisecond}
	if name := fieldOf[string](r, "ca_file"); name != "" {
		pem, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		o.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
		o.TLS.RootCAs.AppendCertsFromPEM(pem)
	}
	if g.c, err = client.New(fieldOf[[]string](r, "endpoints"), o); err == nil {
		g.t.Cleanup(g.c.CloseIdleConnections)
	}
	return err
}

func (g *goDriver) getMany(ctx context.Context, keys [][]byte) (out []*sdkEntry, err error) {
	var names []string
	for _, key := range keys {
		names = append(names, string(key))
	}
	values, err := g.c.GetMany(ctx, names, client.GetOptions{})
	if err != nil {
		return nil, err
	}
	for i, v := range values.Values {
		out = append(out, toEntry(names[i], v))
	}
	return out, nil
}

func (g *goDriver) bulk(ctx context.Context, prefix string, count int) (out sdkReceipt, err error) {
	w := g.c.NewWriter(func(w client.Written) error {
		out.Seqs = append(out.Seqs, w.Receipt.Seq)
		return w.Err
	})
	for i := 0; i < count && err == nil; i++ {
		key, value := bulkEntry(prefix, i)
		err = w.Write(ctx, client.BatchOp{Op: client.OpPut, Key: key, Value: []byte(value)})
	}
	if err == nil {
		err = w.Flush(ctx)
	}
	return out, err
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
