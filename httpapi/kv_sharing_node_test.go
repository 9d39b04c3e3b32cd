package httpapi_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/server/listwire"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A busyClient has stuck requests of every kind, so that the calls which it starts before its
// virtual clock advances share one request.
type busyClient struct {
	*client.Client
	t       *testing.T
	callers sync.WaitGroup

	mu       sync.Mutex
	requests []string // methods and targets, except for proofs
}

var proofParams = regexp.MustCompile(`\?(wait|prove)=.*`)

// whileBusy runs f with a busyClient whose requests go through via.
func (c *caller) whileBusy(o client.Options, via transportFunc, f func(*busyClient)) {
	synctest.Test(c.t, func(t *testing.T) {
		b := &busyClient{t: t}
		o.Key = c.secret
		o.UnprovenWrites = true // Proven writes queue separately, so each call chooses its kind.
		b.Client = c.connect(o, transportFunc(func(r *http.Request) (*http.Response, error) {
			if r.URL.Path == "/v1/kv/stuck" {
				<-r.Context().Done()
				return nil, r.Context().Err()
			}
			if len(o.Verifiers) == 0 || r.Method != http.MethodGet && !strings.HasPrefix(r.URL.Path, "/v1/proof/") {
				b.mu.Lock()
				b.requests = append(b.requests, r.Method+" "+proofParams.ReplaceAllString(r.URL.RequestURI(), ""))
				b.mu.Unlock()
			}
			return via(r)
		}))
		for range 2 {
			go b.Put(t.Context(), "stuck", nil, client.PutOptions{})
			if len(o.Verifiers) == 0 {
				go b.Get(t.Context(), "stuck", client.GetOptions{})
				go b.Get(t.Context(), "stuck", client.GetOptions{Consistency: client.Consistency{Stale: true}})
			}
		}
		synctest.Wait()
		f(b)
	})
}

// start runs a call until it waits.
func (b *busyClient) start(call func()) {
	b.callers.Go(call)
	synctest.Wait()
}

// wantRequests waits for the calls, and checks their requests in any order.
func (b *busyClient) wantRequests(want ...string) {
	b.t.Helper()
	b.callers.Wait()
	if slices.Sort(b.requests); !slices.Equal(b.requests, slices.Sorted(slices.Values(want))) {
		b.t.Errorf("requests %q, want %q", b.requests, want)
	}
	b.requests = nil
}

const (
	sharedGet   = "POST /v1/get?max_value_size=16384"
	sharedWrite = "POST /v1/stream"
)

// withoutRequestID returns the parts of a server's error that do not depend on the request.
func withoutRequestID(err error) any {
	if e, ok := err.(*client.Error); ok {
		return client.Error{Endpoint: e.Endpoint, Status: e.Status, Code: e.Code, Title: e.Title, Detail: e.Detail, Seq: e.Seq, HasSeq: e.HasSeq,
			OpIndex: e.OpIndex, HasOpIndex: e.HasOpIndex, Proven: e.Proven, SubjectID: e.SubjectID, Key: e.Key, Balance: e.Balance, Final: e.Final}
	}
	return err
}

// startGets starts a Get of each key, which must return what it does alone.
func (b *busyClient) startGets(alone *client.Client, o client.GetOptions, keys ...string) {
	for _, key := range keys {
		want, wantErr := alone.Get(b.t.Context(), key, o)
		b.start(func() {
			got, err := b.Get(b.t.Context(), key, o)
			if !reflect.DeepEqual(got, want) || !reflect.DeepEqual(withoutRequestID(err), withoutRequestID(wantErr)) {
				b.t.Errorf("%q: got %.300s, %v, want %.300s, %v", key, fmt.Sprint(got), err, fmt.Sprint(want), wantErr)
			}
		})
	}
}

func TestSharedGetsEqualLoneOnes(t *testing.T) {
	n, keys := startVariedNode(t)
	limited := n.as("limited", "reader", `,"prefixes":["t/"]`)
	repeated := []string{sharedGet, "GET /v1/kv/t/erased", "GET /v1/kv/t/missing", "GET /v1/kv/t/absent", "GET /v1/kv/t/deleted"}
	limited.whileBusy(client.Options{}, n.http.Transport.RoundTrip, func(b *busyClient) {
		alone := n.connect(client.Options{Key: limited.secret, NoSharing: true}, nil)
		b.startGets(alone, client.GetOptions{}, keys...)
		b.wantRequests(append(repeated, "GET /v1/kv/t/large")...)

		b.startGets(alone, client.GetOptions{}, "t/1", "first")
		b.wantRequests(sharedGet, "GET /v1/kv/t/1", "GET /v1/kv/first")

		b.startGets(alone, client.GetOptions{}, "t/1", "t/2")
		b.startGets(alone, client.GetOptions{Consistency: client.Consistency{Stale: true}}, "t/1", "t/2")
		b.startGets(alone, client.GetOptions{Version: client.AsOfSeq(0)}, "t/1")
		b.wantRequests(sharedGet, "POST /v1/get?consistency=stale&max_value_size=16384", "GET /v1/kv/t/1?as_of_seq=0")
	})
	n.whileBusy(client.Options{}, n.askForJSON, func(b *busyClient) {
		b.startGets(n.connect(client.Options{Key: n.secret}, nil), client.GetOptions{}, keys...)
		b.wantRequests(append(repeated, "GET /v1/kv/t/large")...)
	})
	n.whileBusy(client.Options{}, func(r *http.Request) (*http.Response, error) {
		resp, err := n.http.Transport.RoundTrip(r)
		if err != nil {
			return resp, err
		}
		if r.Method == http.MethodPost {
			err = alterPage(resp, func(e *listwire.Entry) { e.Value[0]++ })
		}
		return resp, err
	}, func(b *busyClient) {
		b.startGets(n.connect(client.Options{Key: n.secret}, nil), client.GetOptions{}, "t/1", "t/2")
		b.wantRequests(sharedGet, "GET /v1/kv/t/1")
	})
}

// A write is a Put or a Delete with an idempotency key.
type write func(c *client.Client, ctx context.Context, idempotencyKey string) (client.Receipt, error)

func putOf(key, value string, o client.PutOptions) write {
	return func(c *client.Client, ctx context.Context, idempotencyKey string) (client.Receipt, error) {
		o.IdempotencyKey = idempotencyKey
		return c.Put(ctx, key, []byte(value), o)
	}
}

func deleteOf(key string, condition client.Condition) write {
	return func(c *client.Client, ctx context.Context, idempotencyKey string) (client.Receipt, error) {
		return c.Delete(ctx, key, client.DeleteOptions{If: condition, IdempotencyKey: idempotencyKey})
	}
}

// TestSharedWritesEqualLoneOnes repeats each shared write alone, which must return the same receipt
// or rejection.
func TestSharedWritesEqualLoneOnes(t *testing.T) {
	for _, mode := range []string{"plain", "verified", "list rejected"} {
		t.Run(mode, func(t *testing.T) {
			admin := startNode(t, func(_ *node.Options, o *httpapi.Options) { o.MaxValueBytes = 100 }).as("root", "admin", "")
			n := admin.as("writer", "writer", `,"prefixes":["t/"],"neighbor_proofs":true`)
			var o client.Options
			if mode == "verified" {
				o.Verifiers = n.verifiers()
			}
			n.put("t/inherits", "v", "ann")
			n.put("t/opts-out", "v", "ann")
			n.want(201, "PUT /v1/kv/t/old")
			old := decode[struct{ Seq uint64 }](n, n.want(201, "PUT /v1/kv/t/exists").body).Seq
			accepted := []write{putOf("t/a", "", client.PutOptions{}), putOf("t/\xff", "\x00", client.PutOptions{ContentType: "a/b"}),
				putOf("t/b", "v", client.PutOptions{Subject: "ben", If: client.IfAbsent()}), putOf("t/inherits", "w", client.PutOptions{}),
				putOf("t/opts-out", "w", client.PutOptions{NoSubject: true}), deleteOf("t/old", client.IfUnchangedSince(old))}
			rejected := []write{putOf("t/exists", "v", client.PutOptions{If: client.IfAbsent()}), deleteOf("t/absent", client.Condition{}),
				deleteOf("t/exists", client.IfSeq(old+1)), putOf("t/exists", "v", client.PutOptions{If: client.IfUnchangedSince(old)}),
				putOf("forbidden", "v", client.PutOptions{}), putOf("t/long", strings.Repeat("x", 101), client.PutOptions{})}
			via, want := n.http.Transport.RoundTrip, []string{sharedWrite, "PUT /v1/kv/forbidden", "PUT /v1/kv/t/long"}
			if mode == "list rejected" {
				via = func(r *http.Request) (*http.Response, error) {
					if r = r.Clone(r.Context()); r.Header.Get("Content-Type") == listwire.WritesMediaType {
						r.Header.Set("Content-Type", "application/unknown")
					}
					return n.http.Transport.RoundTrip(r)
				}
			}
			n.whileBusy(o, via, func(b *busyClient) {
				alone := n.connect(client.Options{Key: n.secret, NoSharing: true}, nil)
				for i, w := range slices.Concat(rejected, accepted) {
					b.start(func() {
						got, err := w(b.Client, b.t.Context(), fmt.Sprint("key ", i))
						want, wantErr := w(alone, b.t.Context(), fmt.Sprint("key ", i))
						if e, ok := err.(*client.Error); ok {
							e.Proven = client.Proven{}
						}
						if got.Replayed || want.Replayed != (wantErr == nil) {
							b.t.Errorf("write %d: Replayed is %v, and %v in its repetition", i, got.Replayed, want.Replayed)
						}
						want.Replayed = false
						if got != want || !reflect.DeepEqual(withoutRequestID(err), withoutRequestID(wantErr)) || (err != nil) != (i < len(rejected)) {
							b.t.Errorf("write %d: got %+v, %v, want %+v, %v", i, got, err, want, wantErr)
						}
					})
				}
				if b.callers.Wait(); mode != "list rejected" {
					b.wantRequests(want...)
				} else if len(b.requests) != 1+len(rejected)+len(accepted) {
					b.t.Errorf("requests %q", b.requests)
				}
			})
		})
	}
}

func (c *caller) wantVersions(key string, want int) {
	c.t.Helper()
	if want == 0 {
		c.want(404, "GET /v1/history/"+key)
	} else if got := len(c.list("GET /v1/history/" + key)); got != want {
		c.t.Errorf("%s has %d versions, want %d", key, got, want)
	}
}

func TestSharedWriteIsAppliedOnceAfterALostResponse(t *testing.T) {
	n := startNode(t)
	n.whileBusy(client.Options{}, func(r *http.Request) (*http.Response, error) {
		if r.URL.Path == "/v1/kv/b" {
			return nil, client.ErrClosed // certainly not applied, unlike the shared request
		}
		resp, err := n.http.Transport.RoundTrip(r)
		if err == nil && r.Method == http.MethodPost {
			resp.Body.Close()
			return nil, io.ErrUnexpectedEOF
		}
		return resp, err
	}, func(b *busyClient) {
		for _, key := range []string{"a", "b"} {
			b.start(func() {
				_, err := b.Put(b.t.Context(), key, nil, client.PutOptions{If: client.IfAbsent()})
				if unknown, ok := errors.AsType[*client.OutcomeUnknownError](err); ok && key == "b" {
					_, err = putOf(key, "", client.PutOptions{If: client.IfAbsent()})(n.connect(client.Options{}, nil), b.t.Context(), unknown.IdempotencyKey)
				}
				if err != nil {
					b.t.Errorf("%s: %v", key, err)
				}
			})
		}
		b.wantRequests(sharedWrite, "PUT /v1/kv/a", "PUT /v1/kv/b")
	})
	n.wantVersions("a", 1)
	n.wantVersions("b", 1)
}

func TestSharedWritesHaveTheirOwnDeadlines(t *testing.T) {
	n, retentions := startNode(t), map[string]string{}
	n.whileBusy(client.Options{}, func(r *http.Request) (*http.Response, error) {
		time.Sleep(10 * time.Second)
		if r.Method == http.MethodPut {
			// The list must arrive first. The client cancels it once its last caller has a result,
			// and only the list can apply the write whose caller has given up.
			time.Sleep(time.Second)
		}
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		_ = listwire.DecodeWrites(body, func(w *listwire.Write) error { retentions[string(w.Key)] = w.Headers[1]; return nil })
		return n.http.Transport.RoundTrip(r)
	}, func(b *busyClient) {
		for key, timeout := range map[string]time.Duration{"unsent": time.Millisecond, "unknown": time.Second, "patient": time.Hour} {
			b.start(func() {
				ctx, cancel := context.WithTimeout(b.t.Context(), timeout)
				defer cancel()
				value := []byte("v")
				_, err := b.Put(ctx, key, value, client.PutOptions{})
				value[0] = 'x'
				if errors.Is(err, context.DeadlineExceeded) == (key == "patient") || errors.As(err, new(*client.OutcomeUnknownError)) != (key == "unknown") {
					b.t.Errorf("%s: %v", key, err)
				}
			})
		}
		b.wantRequests(sharedWrite, "PUT /v1/kv/patient", "PUT /v1/kv/unknown") // the list is overdue
	})
	n.wantVersions("unsent", 0)
	n.wantVersions("patient", 1)
	n.wantValue("unknown", "v", "")
	if want := map[string]string{"unknown": "600", "patient": "3660"}; !reflect.DeepEqual(retentions, want) {
		t.Errorf("retentions %v, want %v", retentions, want)
	}
}

func TestSwappedResultsOfSharedWritesAreRejected(t *testing.T) {
	n := startNode(t)
	n.whileBusy(client.Options{Verifiers: n.verifiers()}, func(r *http.Request) (*http.Response, error) {
		resp, err := n.http.Transport.RoundTrip(r)
		if err != nil || r.Method != http.MethodPost {
			return resp, err
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		proofs, body := listwire.CutProofs(body)
		var reversed []byte
		err = listwire.DecodeResults(body, func(r *listwire.Result) error {
			reversed = append(listwire.AppendResult(nil, r), reversed...)
			return nil
		})
		resp.Body = io.NopCloser(bytes.NewReader(append(proofs.Append(nil), reversed...)))
		return resp, err
	}, func(b *busyClient) {
		for _, key := range []string{"a", "b"} {
			b.start(func() {
				if _, err := b.Put(b.t.Context(), key, nil, client.PutOptions{}); !client.Refused(err) {
					b.t.Errorf("%s: %v", key, err)
				}
			})
		}
		b.wantRequests(sharedWrite)
	})
}

func TestWritesThatAreSentAlone(t *testing.T) {
	n := startNode(t)
	n.whileBusy(client.Options{}, n.http.Transport.RoundTrip, func(b *busyClient) {
		for _, w := range []write{putOf("a", "", client.PutOptions{}), putOf("b", "", client.PutOptions{}),
			putOf("proven", "", client.PutOptions{Prove: true}), putOf("large", strings.Repeat("x", 17<<10), client.PutOptions{})} {
			b.start(func() {
				_, err := w(b.Client, b.t.Context(), "")
				testkit.NoError(b.t, err)
			})
		}
		b.wantRequests(sharedWrite, "PUT /v1/kv/proven", "PUT /v1/kv/large")
	})
}
