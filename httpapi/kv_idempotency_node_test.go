package httpapi_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/server/listwire"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
)

const (
	replayed     = "X-Scribe-Replayed"
	asksForMarks = replayed + ": 1"
)

func keyed(key string) string { return "Idempotency-Key: " + key }

// isReplayOf checks that r has the mark of a replay, and is otherwise the response first.
func (r reply) isReplayOf(first reply) {
	r.t.Helper()
	first.hasHeader(replayed, "")
	r.hasHeader(replayed, "1")
	got, want := r.Clone(), first.Clone()
	for _, name := range []string{replayed, "Date", "X-Request-Id"} {
		got.Del(name)
		want.Del(name)
	}
	if r.body != first.body || !maps.EqualFunc(got, want, slices.Equal) {
		r.t.Fatalf("%.200s: got %v %s, want %v %s", r.request, got, r.body, want, first.body)
	}
}

func TestReplayIsMarked(t *testing.T) {
	n := startNode(t)
	n.put("inherits", "v", "ann")
	n.put("gone", "v", "bob")
	n.admin(200, "erase", "bob") // From here on, the node finds retries with subjects before it proposes them.
	for i, w := range []struct {
		status  int
		request string
	}{
		{201, "PUT /v1/kv/plain v"},
		{201, "PUT /v1/kv/inherits w"},
		{200, "DELETE /v1/kv/plain"},
		{201, batchOf(`{"op":"add","key":"n","amount":1}`)},
		{201, batchOf(`{"op":"put","key":"p","value":"v","subject":"cy"}`)},
	} {
		key := keyed(fmt.Sprint("k", i))
		first := n.want(w.status, w.request, key)
		n.want(w.status, w.request, key).isReplayOf(first)
		n.want(422, "PUT /v1/kv/other v", key).hasHeader(replayed, "").has("that request was applied")
	}
}

func TestStreamMarksReplaysOnRequest(t *testing.T) {
	n := startNode(t)
	stream := func(count int) string {
		var lines strings.Builder
		for i := range count {
			fmt.Fprintf(&lines, `{"op":"put","key":"k%d","value":"v","idempotency_key":"i%d"}`+"\n", i, i)
		}
		return "POST /v1/stream " + lines.String()
	}
	const mark, old, all = `,"replayed":true`, 200, 250 // more than the node encodes at a time
	first := n.want(200, stream(old), sendsLines, asksForMarks).lacks("replayed")
	second := n.want(200, stream(all), sendsLines, asksForMarks)
	marked := strings.ReplaceAll(first.body, "}\n", mark+"}\n")
	if !strings.HasPrefix(second.body, marked) || strings.Count(second.body, mark) != old {
		t.Errorf("want marks on exactly the first %d lines, got %s", old, second.body)
	}
	n.want(200, stream(all), sendsLines).lacks("replayed")
}

func TestListMarksReplaysOnRequest(t *testing.T) {
	n := startNode(t)
	var list []byte
	send := func(headers ...string) (marks []bool) {
		r := n.want(200, "POST /v1/stream "+string(list), append(headers, "Content-Type: "+listwire.WritesMediaType)...)
		testkit.NoError(t, listwire.DecodeResults([]byte(r.body), func(r *listwire.Result) error {
			marks = append(marks, r.IsReplayed)
			return nil
		}))
		return marks
	}
	for i, key := range []string{"a", "b"} {
		put := listwire.Write{Kind: listwire.Put, Key: []byte(key)}
		batch := listwire.Write{Kind: listwire.Batch, Value: []byte(`{"ops":[{"op":"add","key":"n","amount":1}]}`)}
		put.Headers[0], batch.Headers[0], batch.Headers[2] = "put-"+key, "batch-"+key, "application/json"
		want := append(slices.Repeat([]bool{true}, 2*i), false, false)
		list = listwire.AppendWrite(listwire.AppendWrite(list, &put), &batch)
		if got := send(asksForMarks); !slices.Equal(got, want) {
			t.Errorf("got the marks %v, want %v", got, want)
		}
	}
	if got := send(); slices.Contains(got, true) {
		t.Errorf("a request without the header got the marks %v", got)
	}
}

func TestClientReportsReplays(t *testing.T) {
	withEachProof(t, func(t *testing.T, n *caller, o client.Options) {
		n.want(201, "PUT /v1/kv/t/ann 1000")
		for _, want := range []bool{false, true} {
			c := n.connect(client.Options{Key: o.Key, NewKey: func() string { return "writer" }}, nil)
			put, putErr := c.Put(t.Context(), "t/k", nil, client.PutOptions{IdempotencyKey: "put"})
			deleted, deleteErr := c.Delete(t.Context(), "t/k", client.DeleteOptions{IdempotencyKey: "delete"})
			batch, batchErr := n.connect(o, nil).BatchProven(t.Context(), payment, "batch")
			var written client.Written
			w := c.NewWriter(func(w client.Written) error {
				written = w
				return w.Err
			})
			writeErr := w.Write(t.Context(), client.BatchOp{Op: client.OpPut, Key: "t/w"})
			testkit.NoError(t, errors.Join(putErr, deleteErr, batchErr, writeErr, w.Flush(t.Context())))
			if got := []bool{put.Replayed, deleted.Replayed, batch.Replayed, written.Receipt.Replayed}; slices.Contains(got, !want) {
				t.Errorf("Replayed is %v, want %v", got, want)
			}
		}
	})
}

func TestClaimOfAReplayDoesNotExcuseAnOldReceipt(t *testing.T) {
	withEachProof(t, func(t *testing.T, n *caller, o client.Options) {
		n.want(201, "PUT /v1/kv/t/k v", keyed("old"))
		c := n.connect(o, transportFunc(func(r *http.Request) (*http.Response, error) {
			if r.Method == http.MethodPut {
				r.Header.Set("Idempotency-Key", "old")
			}
			return n.http.Transport.RoundTrip(r)
		}))
		_, err := c.Get(t.Context(), "t/k", client.GetOptions{})
		testkit.NoError(t, err)
		if r, err := c.Put(t.Context(), "t/k", []byte("v"), client.PutOptions{}); !client.Refused(err) {
			t.Errorf("got %+v, %v", r, err)
		}
	})
}

const (
	somePut   = `{"op":"put","key":"p","json":{"cents":70},"if_none_match":"*"}`
	someAdd   = `{"op":"add","key":"n","amount":70,"min":0}`
	someCheck = `{"op":"check","prefix":"c/","unchanged_since":0}`
	someBatch = somePut + "," + someAdd + "," + someCheck
	// reencoded is someBatch in another encoding.
	reencoded = `{"op":"check","start":"c/","end":"c0","unchanged_since":0}, {"if_none_match":"*", "key_b64":"cA==","op":"put",` +
		`"content_type":"application/json","value":"{\"cents\":70}"}, {"min":"0","amount":"+070","key":"\u006e","op":"add"}`
)

func TestEncodingOfABatchDoesNotMatter(t *testing.T) {
	for name, change := range map[string]func(*node.Options, *httpapi.Options){
		"with a key store": func(*node.Options, *httpapi.Options) {}, "without": withoutKeyStore} {
		t.Run(name, func(t *testing.T) {
			n := startNode(t, change).as("root", "admin", "").as("app", "writer", "")
			first := n.want(201, batchOf(someBatch), keyed("k"))
			n.want(201, batchOf(reencoded), keyed("k"), "Content-Type: application/json; charset=utf-8").isReplayOf(first)
			for _, edit := range [][2]string{
				{`"p"`, `"q"`}, {`:70}`, `: 70}`}, {`,"if_none_match":"*"`, ``}, {`"json"`, `"content_type":"a/b","json"`},
				{`"json"`, `"no_subject":true,"json"`}, {`"amount":70`, `"amount":71`}, {`"min"`, `"max":70,"min"`}, {`,"min":0`, ``},
				{`"c/"`, `"d/"`}, {`since":0`, `since":1`}, {"," + someCheck, ``}, {somePut + "," + someAdd, someAdd + "," + somePut},
				{someAdd, `{"op":"put","key":"n","value":"0","content_type":"` + integer.ContentType + `"}`},
			} {
				n.want(422, batchOf(strings.Replace(someBatch, edit[0], edit[1], 1)), keyed("k"))
			}
			first = n.want(201, batchOf(`{"op":"put","key":"a","value":"b"}`), keyed("binary"))
			n.want(201, "POST /v1/batch \x01\x01a\x01b", keyed("binary"), sendsBinary).isReplayOf(first)
			n.want(422, "PUT /v1/kv/a b", keyed("binary"))
		})
	}
}

func TestSpellingOfHeadersDoesNotMatter(t *testing.T) {
	n := startNode(t)
	first := n.want(201, "PUT /v1/kv/a v", keyed("put"), `If-None-Match: W/"9","8"`, "Content-Type: ")
	n.want(201, "PUT /v1/kv/a v", keyed("put"), `If-None-Match: "8", "9"`).isReplayOf(first)
	n.want(422, "PUT /v1/kv/a v", keyed("put"), `If-None-Match: "8"`)
	n.want(422, "PUT /v1/kv/a v", keyed("put"), `If-None-Match: "8", "9"`, "Content-Type: a/b")
	first = n.want(200, "DELETE /v1/kv/a", keyed("delete"))
	n.want(200, "DELETE /v1/kv/a", keyed("delete"), "Content-Type: a/b").isReplayOf(first)

	// Python names an erased version with one tag, and the other clients with two.
	for i, choice := range []string{of("new"), of("new"), "X-Scribe-No-Subject: 1", "X-Scribe-No-Subject: 1"} {
		name := fmt.Sprint("erased", i)
		n.put(name, "v", name)
		seq := n.want(200, "HEAD /v1/kv/"+name).Get("X-Scribe-Seq")
		n.admin(200, "erase", name)
		tags := []string{`If-Match: "` + seq + `-erased"`, `If-Match: "` + seq + `", "` + seq + `-erased"`}
		first := n.want(201, "PUT /v1/kv/"+name+" w", keyed(name), choice, tags[i%2])
		n.want(201, "PUT /v1/kv/"+name+" w", keyed(name), choice, tags[1-i%2]).isReplayOf(first)
		n.want(422, "PUT /v1/kv/"+name+" x", keyed(name), choice, tags[1-i%2])
	}
}

// An asSentWriter stores the hash of a request as it was sent, as ledgers below feature level 8 did.
type asSentWriter struct{ httpapi.Writer }

func (w asSentWriter) Write(ctx context.Context, cmd *ledger.Command) (ledger.Receipt, error) {
	if cmd.Hashes != nil {
		cmd.RequestHash, cmd.Hashes = cmd.Hashes.AsSent, nil
	}
	return w.Writer.Write(ctx, cmd)
}

func TestRetryOfAWriteFromBeforeCanonicalHashes(t *testing.T) {
	n := startNode(t)
	older := wiring.NewBackend(n.node)
	older.Member.Writes = asSentWriter{n.node}
	n.serve(httpapi.New(httpapi.Options{Backend: httpapi.Always(older)}))
	anonymous := n.want(201, batchOf(someBatch), keyed("anonymous"))
	n.want(422, batchOf(reencoded), keyed("anonymous"))
	root := n.as("root", "admin", "")
	owned := root.want(201, batchOf(someAdd), keyed("owned"))
	root.serve(httpapi.New(httpapi.Options{Backend: httpapi.Always(wiring.NewBackend(n.node))}))

	root.want(201, batchOf(someAdd), keyed("owned")).isReplayOf(owned)
	root.want(422, batchOf(someAdd+","+someAdd), keyed("owned"))
	root.want(201, batchOf(someBatch), keyed("anonymous")).hasHeader(replayed, "1").has(anonymous.body[:strings.Index(anonymous.body, `,"balances"`)])
	first := root.want(201, batchOf(someAdd), keyed("new"))
	root.want(201, batchOf(" "+someAdd), keyed("new")).isReplayOf(first)
	root.wantValue("n", "210", "")
}

func TestNoHashOfPlaintextIsStored(t *testing.T) {
	n := startNode(t)
	stored := map[string]bool{}
	for _, value := range []string{"yes", "not"} {
		n.want(201, batchOf(`{"op":"put","key":"k","value":"`+value+`","subject":"ann"}`), keyed(value))
		outcome, err := n.node.Ledger().FindOutcome(value)
		testkit.NoError(t, err)
		stored[string(outcome.Request[:])] = true
	}
	if len(stored) != 1 {
		t.Error("the stored request hash depends on the plaintext")
	}
	n.want(201, batchOf(`{"subject":"ann","op":"put","key":"k","value_b64":"eWVz"}`), keyed("yes")).hasHeader(replayed, "1")
	n.want(422, batchOf(`{"op":"put","key":"k","value":"not","subject":"ann"}`), keyed("yes"))
}

func TestMismatchSettlesALostAttempt(t *testing.T) {
	withEachProof(t, func(t *testing.T, n *caller, o client.Options) {
		n.want(201, "PUT /v1/kv/t/other v", keyed("p"))
		var failures []error // of the next requests; nil passes a request on
		o.HTTPClient, o.Rounds = &http.Client{Transport: transportFunc(func(r *http.Request) (*http.Response, error) {
			if r.Method == http.MethodGet || len(failures) == 0 {
				return n.http.Transport.RoundTrip(r)
			}
			err := failures[0]
			failures = failures[1:]
			return nil, err
		})}, 2
		c, err := client.New([]string{n.url}, o)
		testkit.NoError(t, err)
		isUnknown := func(err error) bool { return errors.As(err, new(*client.OutcomeUnknownError)) }
		for name, write := range map[string]func(key string) error{
			"batch": func(key string) error {
				_, err := c.Batch(t.Context(), payment, key)
				return err
			},
			"put": func(key string) error {
				_, err := c.Put(t.Context(), "t/k", nil, client.PutOptions{IdempotencyKey: key})
				return err
			},
		} {
			for lost := 1; lost <= 2; lost++ { // in the same call, or in an earlier one
				failures = slices.Repeat([]error{syscall.ECONNRESET}, lost)
				err := write("p")
				if lost == 2 {
					if !isUnknown(err) {
						t.Fatalf("%s: got %v after two lost attempts", name, err)
					}
					err = write("p")
				}
				if isUnknown(err) || !client.IsCode(err, client.CodeIdempotencyMismatch) {
					t.Errorf("%s: got %v after %d lost attempts", name, err, lost)
				}
			}
			failures = []error{client.ErrClosed}
			if err := write("p"); err == nil || isUnknown(err) {
				t.Errorf("%s: a later call that sent nothing got %v", name, err)
			}
		}
	})
}

func TestMismatchOfAGeneratedKeyStaysUnknown(t *testing.T) {
	n, file, isFirst := startNode(t), []byte("one"), true
	c, err := client.New([]string{n.url}, client.Options{Rounds: 2, HTTPClient: &http.Client{
		Transport: transportFunc(func(r *http.Request) (*http.Response, error) {
			response, err := n.http.Transport.RoundTrip(r)
			if err != nil || r.Method != http.MethodPut || !isFirst {
				return response, err
			}
			isFirst = false
			copy(file, "two")
			return nil, errors.Join(syscall.ECONNRESET, response.Body.Close())
		})}})
	testkit.NoError(t, err)
	_, err = c.PutReader(t.Context(), "k", bytes.NewReader(file), client.PutOptions{})
	if !errors.As(err, new(*client.OutcomeUnknownError)) || !client.IsCode(err, client.CodeIdempotencyMismatch) {
		t.Errorf("got %v, although the call's first attempt was applied", err)
	}
	n.wantValue("k", "one", "")
}

func TestBalanceIsCopiedWithoutItsCommitment(t *testing.T) {
	withEachProof(t, func(t *testing.T, n *caller, o client.Options) {
		c, ctx := n.connect(o, nil), t.Context()
		_, _, err := c.Add(ctx, "t/ann", big.NewInt(100), client.AddOptions{})
		testkit.NoError(t, err)
		v, err := c.Get(ctx, "t/ann", client.GetOptions{})
		if err != nil || !integer.IsCommitted(v.ContentType) {
			t.Fatalf("got %+v, %v", v, err)
		}
		copyTo := func(key string) client.BatchOp {
			return client.BatchOp{Op: client.OpPut, Key: key, Value: v.Data, ContentType: v.ContentType}
		}
		_, putErr := c.Put(ctx, "t/put", v.Data, client.PutOptions{ContentType: v.ContentType, Prove: true})
		_, readerErr := c.PutReader(ctx, "t/reader", bytes.NewReader(v.Data), client.PutOptions{ContentType: v.ContentType, Subject: "ann"})
		_, batchErr := c.BatchProven(ctx, []client.BatchOp{copyTo("t/batch")}, "")
		_, txErr := c.TransactWith(ctx, client.TxOptions{Prove: true}, func(tx *client.Tx) error {
			return tx.PutTyped("t/tx", v.Data, v.ContentType)
		})
		w := c.NewWriter(nil)
		testkit.NoError(t, errors.Join(putErr, readerErr, batchErr, txErr, w.Write(ctx, copyTo("t/writer")), w.Flush(ctx)))
		for _, key := range []string{"put", "reader", "batch", "tx", "writer"} {
			n.want(200, "GET /v1/kv/t/"+key).has("100").hasHeader("Content-Type", integer.ContentType)
		}
	})
}
