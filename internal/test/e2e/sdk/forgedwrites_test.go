//go:build sdk

package sdk

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A forgery is a lie about a write, a feed or an erasure, which one check of each client rejects.
type forgery struct {
	name string
	// prepare sets up the ledger and the gateway, and returns the request that must fail.
	prepare func(f *forger) sdkRequest
	kind    string // as for wantError
	// says is a regular expression for the message, with an alternative for each client's wording.
	says string
	// ignoredBy has the languages whose calls succeed, because their results do not rest on the lie.
	ignoredBy []string
}

// The kinds of the errors of forgeries. A write whose response is false may have been applied.
const (
	unknownOutcome = "outcome_unknown"
	violation      = "verification"
)

// sdkForgedWrites runs each forgery with every client.
func sdkForgedWrites(t *testing.T) {
	node := e2e.Start(t, e2e.Options{Env: []string{e2e.NewMasterKeyFile(t).Env()}})
	// These cases set prove themselves, because a client must also check an unproven receipt.
	verify := sdkRequest{"verify": []string{node.VerifierKey()}, "attempts": 1, "unproven_writes": true}
	adminKey := newLedgerReader(t, client.Options{}, node.URL("")).addKey(t, client.AccessKey{Name: "admin", Role: "admin"})
	node.Key.Store(&adminKey)
	admin := newLedgerReader(t, client.Options{Key: adminKey}, node.URL(""))
	limitedKey := admin.addKey(t, client.AccessKey{Name: "limited", Role: "writer", Prefixes: []string{t.Name()}})
	g := startGateway(t, node)

	forEachLanguage(t, func(t *testing.T, d *driver) {
		newForger := func(t *testing.T, d *driver) *forger {
			f := &forger{session: newSession(t, d, node, admin), g: g, verify: verify, limitedKey: limitedKey}
			f.tell()
			return f
		}
		t.Run("honest erasures", func(t *testing.T) { newForger(t, d).checkHonestErasures() })
		t.Run("honest erasures with only receipts", func(t *testing.T) {
			f := newForger(t, d)
			f.tell(reject(statusesRoute, 404, client.CodeNoRoute, nil))
			f.checkHonestErasures()
		})

		for _, row := range slices.Concat(receiptForgeries, conditionForgeries, paymentForgeries, feedForgeries, erasureForgeries) {
			t.Run(row.name, func(t *testing.T) { newForger(t, d).checkForgery(row) })
		}

		for _, row := range writerForgeries {
			t.Run(row.name, func(t *testing.T) {
				// A writer keeps the operations of a false response, and would send them in the next test.
				own := d.newDriver(t)
				defer own.exit()
				newForger(t, own).checkForgery(row)
			})
		}
	})
}

// A forger is a session whose client is behind a gateway that lies. Its ledger has the admin's key.
type forger struct {
	*session
	g          *gateway
	verify     sdkRequest // the options of a verifying client
	limitedKey string     // has a prefix, so its reads are signed answers
}

func (f *forger) openWith(accessKey string) {
	f.open(f.verify.with("access_key", accessKey), f.g.url)
}

// checkForgery tells a lie to a new client of the admin, and checks the client's verdict.
func (f *forger) checkForgery(row forgery) {
	f.openWith(*f.node.Key.Load())
	r := row.prepare(f)
	if slices.Contains(row.ignoredBy, f.name) {
		f.decode(r, new(any))
		return
	}

	a := f.wantError(r, row.kind)
	if !regexp.MustCompile(row.says).MatchString(a.Message) {
		f.t.Errorf("%v: got %v, want a message that matches %q", r, a, row.says)
	}
}

// checkHonestErasures verifies that a watch with signed answers delivers every erasure and expiry
// of a subject, whichever status is its newest. One client repeats the watch after each change, so
// it also remembers outdated statuses.
func (f *forger) checkHonestErasures() {
	first := f.newSubject("ann")
	id := first.SubjectID
	f.openWith(f.limitedKey)

	hold := func(id string) {
		_, err := f.ledger.Hold(f.t.Context(), client.Subject{ID: id})
		testkit.NoError(f.t, err)
	}
	release := func(id string) {
		_, err := f.ledger.Release(f.t.Context(), client.Subject{ID: id})
		testkit.NoError(f.t, err)
	}
	var want []uint64
	for i, step := range []struct {
		change   func(id string)
		hasEvent bool
	}{{f.erase, true}, {hold, false}, {release, false}, {f.erase, true}, {f.expire, true}, {f.erase, true}, {hold, false}} {
		size := f.node.Status().TreeSize
		step.change(id)
		if step.hasEvent {
			// The event is the change's first status. Another one follows when the keys are destroyed.
			want = append(want, f.findStatusFrom(size, id))
		}
		f.newSubject("ann")

		var got []uint64
		f.decode(f.list("watch_erasures").with("from", first.Seq).with("count", i+2), &got)
		if !slices.Equal(got, want) {
			f.t.Fatalf("after change %d: got erasures in the entries %v, want %v", i, got, want)
		}
	}
}

// findStatusFrom returns the seq of a subject's first status at or after seq.
func (f *forger) findStatusFrom(seq uint64, subjectID string) uint64 {
	id, err := erasure.ParseSubjectID(subjectID)
	testkit.NoError(f.t, err)
	for f.entryAt(seq).Key != string(erasure.StatusKey(id)) {
		seq++
	}
	return seq
}

// A middleware wraps the transport to the node, to tell one lie.
type middleware func(next http.RoundTripper) roundTripFunc

// tell replaces the gateway's lies. The first one is nearest to the client.
func (f *forger) tell(lies ...middleware) {
	transport := http.DefaultTransport
	for _, l := range slices.Backward(lies) {
		transport = l(transport)
	}

	// The node can respond before a streamed body has ended, which would abort the gateway's response.
	buffer := editRequest("", func(_ *http.Request, body []byte) []byte { return body })
	f.g.use(buffer(transport))
}

// Routes, each of which is a prefix of a request's method and path.
const (
	putRoute      = "PUT /v1/kv/"
	subjectRoute  = "PUT /v1/erasable/"
	valueRoute    = "GET /v1/kv/"
	batchRoute    = "POST /v1/batch"
	transferRoute = "POST /v1/transfers"
	streamRoute   = "POST /v1/stream"
	lookupRoute   = "GET /v1/idempotency/"
	answerRoute   = "POST /v1/proof/answer"
	eraseRoute    = "POST /v1/admin/subjects/erase"
	receiptRoute  = "GET /v1/proof/erasure/"
	statusesRoute = "POST /v1/proof/erasure"
	watchRoute    = "GET /v1/watch"
)

// onRoute returns a middleware that concerns only the requests of one route.
func onRoute(route string, serve func(r *http.Request, next http.RoundTripper) (*http.Response, error)) middleware {
	return func(next http.RoundTripper) roundTripFunc {
		return func(r *http.Request) (*http.Response, error) {
			if !strings.HasPrefix(r.Method+" "+r.URL.Path, route) {
				return next.RoundTrip(r)
			}
			return serve(r.Clone(r.Context()), next)
		}
	}
}

// editRequest lets edit change a request, and return its new body.
func editRequest(route string, edit func(r *http.Request, body []byte) []byte) middleware {
	return onRoute(route, func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		body = edit(r, body)
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		if len(body) == 0 {
			r.Body = http.NoBody
		}
		return next.RoundTrip(r)
	})
}

// setHeader replaces a header of a request, or removes it if value is empty.
func setHeader(route, name, value string) middleware {
	return editRequest(route, func(r *http.Request, body []byte) []byte {
		r.Header.Del(name)
		if value != "" {
			r.Header.Set(name, value)
		}
		return body
	})
}

func setBody(route, body string) middleware {
	return editRequest(route, func(*http.Request, []byte) []byte { return []byte(body) })
}

// An object is a JSON object. As a patch, it has the fields to replace, and nil for those to remove.
type object = map[string]any

// editObject applies edit to a JSON object. It returns any other text unchanged.
func editObject(text []byte, edit func(object)) []byte {
	var o object
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if decoder.Decode(&o) != nil {
		return text
	}
	edit(o)
	edited, _ := json.Marshal(o) // It has only plain fields.
	return append(edited, '\n')
}

func applyPatch(o, patch object) {
	for name, value := range patch {
		o[name] = value
		if value == nil {
			delete(o, name)
		}
	}
}

// editOps replaces the operations of a batch.
func editOps(edit func(ops []any) []any) middleware {
	return editRequest(batchRoute, func(_ *http.Request, body []byte) []byte {
		return editObject(body, func(batch object) { batch["ops"] = edit(batch["ops"].([]any)) })
	})
}

// patchOp changes operation i of a batch.
func patchOp(i int, patch object) middleware {
	return editOps(func(ops []any) []any {
		applyPatch(ops[i].(object), patch)
		return ops
	})
}

// patchAdd changes add i of a transfer.
func patchAdd(i int, patch object) middleware {
	return editRequest(transferRoute, func(_ *http.Request, body []byte) []byte {
		return editObject(body, func(transfer object) { applyPatch(transfer["adds"].([]any)[i].(object), patch) })
	})
}

// editResponse replaces the body of a response.
func editResponse(route string, edit func(body []byte) []byte) middleware {
	return onRoute(route, func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		x, err := (&e2e.DishonestProxy{Transport: next}).Forward(r)
		if err != nil {
			return nil, err
		}
		x.Body = edit(x.Body)
		return x.ToResponse(r), nil
	})
}

func editFields(route string, edit func(object)) middleware {
	return editResponse(route, func(body []byte) []byte { return editObject(body, edit) })
}

func patchResponse(route string, patch object) middleware {
	return editFields(route, func(o object) { applyPatch(o, patch) })
}

// respond answers in place of the node.
func respond(route string, status int, header http.Header, body []byte) middleware {
	return onRoute(route, func(*http.Request, http.RoundTripper) (*http.Response, error) {
		return &http.Response{StatusCode: status, Header: header.Clone(), Body: io.NopCloser(bytes.NewReader(body))}, nil
	})
}

// reject answers with a problem. Its field seq becomes a header.
func reject(route string, status int, code client.Code, fields object) middleware {
	problem := object{"type": "urn:scribe:problem:" + code, "code": code, "status": status}
	applyPatch(problem, fields)
	header := http.Header{"Content-Type": {"application/problem+json"}}
	if seq := fields["seq"]; seq != nil {
		header.Set("X-Scribe-Seq", fmt.Sprint(seq))
	}
	body, _ := json.Marshal(problem) // It has only plain fields.
	return respond(route, status, header, body)
}

// withholdEntries makes the node prove entry 0 instead of the requested entries.
func withholdEntries() middleware {
	return editRequest(answerRoute, func(_ *http.Request, body []byte) []byte {
		request, err := stateproof.ParseAnswerRequest(body)
		if err != nil || len(request.Included) == 0 {
			return body
		}
		request.Included = stateproof.AppendSeq(nil, 0)
		return request.Append(nil)
	})
}

// editAnswer changes each response that has the proofs of entries.
func editAnswer(edit func(*stateproof.Answer)) middleware {
	return editResponse(answerRoute, func(body []byte) []byte {
		a, err := stateproof.DecodeAnswer(body)
		if err != nil {
			return body
		}
		edit(a)
		return a.Append(nil)
	})
}

// editWatch replaces the lines of a watch, which ends at the ledger's current size. The node also
// sends expiries.
func (f *forger) editWatch(edit func(lines [][]byte) [][]byte) middleware {
	size := f.node.Status().TreeSize
	return onRoute(watchRoute, func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		query := r.URL.Query()
		query.Set("until", fmt.Sprint(size))
		query.Set("expiries", cmp.Or(query.Get("erasures"), "false"))
		r.URL.RawQuery = query.Encode()
		resp, err := next.RoundTrip(r)
		if err != nil {
			return nil, err
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if err != nil {
			return nil, err
		}

		edited := *resp
		body = bytes.Join(edit(slices.Collect(bytes.Lines(body))), nil)
		edited.Body, edited.ContentLength = io.NopCloser(bytes.NewReader(body)), -1
		edited.Header.Del("Content-Length")
		return &edited, nil
	})
}

// store writes a value as the admin, without the client under test.
func (f *forger) store(key, value string, headers ...string) uint64 {
	return f.node.Put(f.prefix+key, value, headers...).Seq
}

// pin makes the client accept a checkpoint of the whole ledger.
func (f *forger) pin() {
	f.store("pinned", "v")
	f.decode(f.on("get", "pinned"), new(any))
}

func (f *forger) add(key, amount string) sdkRequest { return f.on("add", key).with("amount", amount) }

// idempotencyKey returns a key that no other forgery uses.
func (f *forger) idempotencyKey() string { return fmt.Sprint("key-", f.store("unique", "v")) }

// entryAt returns an entry of the ledger, which may be a system entry.
func (f *forger) entryAt(seq uint64) *client.Entry {
	for e, err := range f.ledger.Entries(f.t.Context(), client.EntriesOptions{From: seq, Limit: 1, IndexRows: true}) {
		testkit.NoError(f.t, err)
		return e
	}
	f.t.Fatalf("the ledger lacks entry %d", seq)
	return nil
}
