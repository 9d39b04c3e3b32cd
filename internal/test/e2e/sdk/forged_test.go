//go:build sdk

package sdk

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// The current value of the key that the forgeries of sdkForged concern, and its replacement.
const genuineValue, forgedValue = "genuine-value", "invented-text"

// sdkForged tries each kind of lie on every read and write. A verifying client must fail or return
// the truth. To show that a lie works, it must deceive a client that does not verify.
func sdkForged(t *testing.T, jsonOnly bool) {
	node := e2e.Start(t, e2e.Options{})
	// These cases set prove themselves, because a client must also check an unproven receipt.
	verify := sdkRequest{"verify": []string{node.VerifierKey()}, "attempts": 1, "unproven_writes": true}
	large := strings.Repeat(genuineValue, 4000) // too large to be part of a proof
	node.Put("f/a", "first")
	node.Put("f/large", "old"+large)
	old := node.Put("f/k", "old").Seq
	node.Seal()
	node.Stop()
	behind, forked := e2e.Start(t, e2e.Options{Dir: e2e.CopyDir(t, node.Dir)}), e2e.Start(t, e2e.Options{Dir: e2e.CopyDir(t, node.Dir)})
	node = e2e.Start(t, e2e.Options{Dir: node.Dir})
	node.Put("f/k", genuineValue)
	node.Put("f/large", large)
	node.Put("f/z", "last")
	forked.Put("f/k", forgedValue)
	forked.Put("f/large", forgedValue)
	ledger, g := newLedgerReader(t, client.Options{}, node.URL("")), startGateway(t, node)
	g.jsonOnly = jsonOnly
	pad := func(s *e2e.Process, count int) {
		if _, err := (&goDriver{t: t, c: newLedgerReader(t, client.Options{}, s.URL("")).Client}).bulk(t.Context(), "pad/", count, 0); err != nil {
			t.Fatal(err)
		}
	}
	pad(node, 30)
	pad(forked, 500) // The fork stays longer than the original.

	forEachLanguage(t, func(t *testing.T, d *driver) {
		reads := []sdkRequest{keyRequest("get", "f/k"), keyRequest("get", "f/large"), keyRequest("history", "f/k"),
			{"op": "get_many", "keys": [][]byte{[]byte("f/a"), []byte("f/k")}},
			keyRequest("get_file", "f/large").with("path", filepath.Join(t.TempDir(), "value")),
			prefixRequest("range", "f/"), prefixRequest("range", "f/").with("reverse", true),
			prefixRequest("entries", "f/"), prefixRequest("watch", "f/").with("count", 4)}
		stateful := verify.with("state_file", filepath.Join(t.TempDir(), "ledger.trust"))
		g.use(http.DefaultTransport)
		d.open(stateful, g.url)
		d.wantRead(ledger.entries(t), reads...)

		notFound := &e2e.Meddler{}
		notFound.Reject(404, client.CodeKeyNotFound, "GET /v1/kv/", "GET /v1/history/", "GET /verify/", "GET /v1/proof/latest/", "GET /v1/proof/history/")
		for name, lie := range map[string]http.RoundTripper{"altered value": editBodies(alterValue), "omitted entry": editBodies(omitEntry),
			"older version": readAsOf(old), "false not found": notFound, "rollback": redirectTo(behind), "fork": redirectTo(forked)} {
			t.Run(name, func(t *testing.T) {
				s, reads := newSession(t, d, node, ledger), reads
				if name == "rollback" || name == "fork" {
					reads = reads[:len(reads)-1] // A watch may wait for a node that lags.
				}
				g.use(lie)
				s.open(nil, g.url)
				if !slices.ContainsFunc(reads, s.isDeceived) {
					t.Error("the lie has no effect on a client that does not verify")
				}
				s.open(stateful, g.url)
				for _, r := range reads {
					if name == "altered value" || name == "fork" {
						s.wantError(r, "verification")
					} else if s.isDeceived(r) {
						t.Errorf("%v: the client accepted a forged answer", r)
					}
				}
			})
		}
		t.Run("fork in a shared trust file", func(t *testing.T) {
			s, file := newSession(t, d, node, ledger), filepath.Join(t.TempDir(), "ledger.trust")
			s.open(verify.with("state_file", file), forked.URL(""))
			node.CLI(0, "verify", "f/k", "--state", file) // after the client has found no file
			before := loadTrust(t, file).Pin
			if s.wantError(reads[0], "verification"); loadTrust(t, file).Pin != before {
				t.Error("the client replaced the checkpoint of another process with that of a fork")
			}
		})
		for name, check := range map[string]func(*session, *gateway){"replay": (*session).checkReplayedReads, "receipts": (*session).checkReceipts} {
			t.Run(name, func(t *testing.T) {
				s := newSession(t, d, node, ledger)
				g.use(http.DefaultTransport)
				s.open(verify, g.url)
				check(s, g)
			})
		}
	})
}

// isDeceived reports whether a read succeeds with an incorrect result.
func (s *session) isDeceived(r sdkRequest) bool {
	got, a := s.read(r)
	return a.Kind == "" && !slices.Equal(got, r.correctResult(s.ledger.entries(s.t)))
}

// editBodies forwards every request, and applies edit to the body of the response.
func editBodies(edit func([]byte) []byte) roundTripFunc {
	return func(r *http.Request) (*http.Response, error) {
		x, err := (&e2e.DishonestProxy{Transport: http.DefaultTransport}).Forward(r)
		if err != nil {
			return nil, err
		}
		x.Body = edit(x.Body)
		return x.ToResponse(r), nil
	}
}

// alterValue replaces genuineValue, and the second value of a bulk write, as text or base64.
func alterValue(body []byte) []byte {
	b64 := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	return []byte(strings.NewReplacer(genuineValue, forgedValue, b64(genuineValue[:12]), b64(forgedValue[:12]),
		`"v1"`, `"v9"`, strconv.Quote(b64("v1")), strconv.Quote(b64("v9"))).Replace(string(body)))
}

var genuineEntry = regexp.MustCompile(`\{[^{}]*"value":"` + genuineValue + `"[^{}]*\}[,\n]`)

func omitEntry(body []byte) []byte { return genuineEntry.ReplaceAll(body, nil) }

// readAsOf makes every route that can read the past do so.
func readAsOf(seq uint64) *e2e.Meddler {
	return &e2e.Meddler{Answer: func(r *http.Request) *http.Response {
		route, _ := e2e.SplitRoute(r.URL.Path)
		name := map[string]string{"/v1/kv/": "as_of_seq", "/v1/range": "as_of_seq", "/v1/proof/range": "as_of_seq",
			"/v1/proof/history/": "as_of_seq", "/verify/": "seq", "/v1/history/": "before"}[route]
		if query := r.URL.Query(); name != "" {
			query.Del("seq")
			query.Set(name, fmt.Sprint(seq))
			r.URL.RawQuery = query.Encode()
		}
		return nil
	}}
}

func redirectTo(node *e2e.Process) *e2e.Meddler {
	return &e2e.Meddler{Answer: func(r *http.Request) *http.Response {
		r.URL.Host = node.Addr
		return nil
	}}
}

// checkReplayedReads replays the responses from before a client's own write.
func (s *session) checkReplayedReads(g *gateway) {
	proxy := &e2e.DishonestProxy{Rand: rand.New(rand.NewPCG(1, 1)), Transport: http.DefaultTransport}
	g.use(proxy)
	first := s.write(s.put("k", "old")).Seq
	reads := []sdkRequest{s.on("get", "k"), s.on("get", "new"), s.on("history", "k"), s.list("range"), s.list("entries").with("from", first)}
	s.check(reads...)
	s.write(batchRequest(s.put("k", "new"), s.put("new", "new")))
	for _, r := range reads {
		requests := 0
		g.use(roundTripFunc(func(r *http.Request) (*http.Response, error) {
			requests++
			proxy.Frozen = requests <= 4 // A client may poll for a newer checkpoint.
			return proxy.RoundTrip(r)
		}))
		if s.isDeceived(r) {
			s.t.Errorf("%v: the client accepted an answer from before its own write", r)
		}
	}
}

// checkReceipts answers writes with old receipts and false rejections, and alters their values.
func (s *session) checkReceipts(g *gateway) {
	const rejected = "verification outcome_unknown"
	file := filepath.Join(s.t.TempDir(), "value")
	if err := os.WriteFile(file, []byte(genuineValue), 0o600); err != nil {
		s.t.Fatal(err)
	}
	put, upload, bulk := s.put("k", genuineValue), s.on("put_file", "k").with("path", file), s.list("bulk").with("count", 2)
	for _, r := range []sdkRequest{put, put.with("prove", true), upload, bulk, batchRequest(put), s.on("delete", "k")} {
		m := &e2e.Meddler{}
		m.ReplayWrites(s.t)
		g.use(m)
		s.write(r)
		s.wantError(r, rejected)
	}

	g.use(&e2e.Meddler{Answer: func(r *http.Request) *http.Response {
		if isWrite(r) {
			body, _ := io.ReadAll(r.Body) // The write fails if this does.
			r.Body = io.NopCloser(bytes.NewReader(alterValue(body)))
		}
		return nil
	}})
	for _, r := range []sdkRequest{put, put.with("prove", true), upload, bulk} {
		s.wantError(r, rejected)
	}

	// The proxy rejects only the write, and then also the request for the rejection's proof.
	for _, routes := range [][]string{{"PUT", "POST", "DELETE"}, {"PUT", "POST", "DELETE", "GET /v1/proof/"}} {
		m := &e2e.Meddler{}
		m.Reject(412, client.CodePreconditionFailed, routes...)
		g.use(m)
		s.wantError(s.put("absent", "v").with("if_absent", true), rejected)
		s.wantError(batchRequest(s.put("absent", "v").with("if_absent", true)), rejected)
		s.wantError(bulk, rejected)
		m = &e2e.Meddler{}
		m.Reject(404, client.CodeKeyNotFound, routes...)
		g.use(m)
		s.wantError(s.on("delete", "k"), rejected)
		s.wantError(bulk, rejected)
	}

	g.use(&e2e.Meddler{Answer: func(r *http.Request) *http.Response {
		r.Header.Del("If-None-Match")
		return nil
	}})
	s.wantError(put.with("if_absent", true).with("prove", true), rejected)
}
