//go:build sdk

package sdk

import (
	"bytes"
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/cosig"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// A misleading is a read whose responses are false in one way, so that one check must reject them.
type misleading struct {
	name    string
	options sdkRequest // of a new client
	call    sdkRequest
	lie     detour
	// want matches the error of every client. The clients word a check differently, and can notice
	// a lie at different steps.
	want string
}

// unaffected names the clients that do not use the false part of a row. They must return the truth.
var unaffected = map[string]string{
	// It lists only the span of the proven keys, and the deleted key lies beyond them.
	"deleted key in a reverse range": "typescript",
	// They take the size of a snapshot only from a proof.
	"smaller snapshot": "go typescript",
	// It checks the signature against its own question, and ignores the one in the response.
	"answer with a question": "go",
	// It gets the value with a segment proof instead.
	"unlisted result of a state proof": "typescript",
	// It accepts an older extract of a past state, if a current read has the same index and records.
	"outdated evidence of a past query, proven false": "typescript",
	"outdated evidence of a past query, proven true":  "typescript",
}

// A misledLedger has documents under doc/, with an index and a tenant, and other keys under f/.
type misledLedger struct {
	node              *e2e.Process
	key               *sign.Key
	keys              *e2e.Keyring
	direct            *client.Client
	unlimited, tenant sdkRequest // the options of clients
	dir               string

	// early is a time after the first version of each key, and before all others.
	early time.Time
	// The seqs of both versions of f/large, and of the put that a delete of f/z follows.
	oldLarge, large, deleted uint64
	// outdated has responses from before the first segment was complete, by route.
	outdated map[string][]byte
}

// sdkMisled makes each check of a read fail on its own. In sdkForged and sdkTampered, an earlier
// check usually rejects the response.
func sdkMisled(t *testing.T) {
	l := startMisledLedger(t)
	rows := slices.Concat(l.falseValues(), l.falseLists(), l.falseTiles(), l.falseStates(), l.falseQueries(),
		l.falseAnswers(), l.falseTimes(t), l.falseEvidence(), l.falseAudits(t), l.outdatedProofs(), l.outdatedPages())

	forEachLanguage(t, func(t *testing.T, d *driver) {
		g := startGateway(t, l.node)
		for _, row := range rows {
			t.Run(row.name, func(t *testing.T) { (&misledSession{l, d.in(t), g, row}).checkRow() })
		}
	})
	t.Run("go-only", l.checkGoCalls)
	t.Run("go-dropped-pin", l.checkDroppedPin)
	t.Run("retired-key", l.checkRetiredKey)
}

func startMisledLedger(t *testing.T) *misledLedger {
	file, verifier := e2e.Keygen(t, "example.com/ledger")
	secret, err := os.ReadFile(file)
	testkit.NoError(t, err)
	key, err := sign.ParseKey(string(secret))
	testkit.NoError(t, err)

	node := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_SIGNING_KEY_FILE=" + file}})
	keys := e2e.Protect(t, node)
	keys.MustRun("index", "add", "by-kind", "--prefix", "doc/", "--field", "kind")
	// Some cases need a client that knows of a write only from its receipt.
	options := sdkRequest{"verify": []string{verifier}, "attempts": 1, "unproven_writes": true}
	l := &misledLedger{node: node, key: key, keys: keys, dir: t.TempDir(),
		unlimited: options.with("access_key", keys.Secret("alice")),
		tenant:    options.with("access_key", keys.Add("tenant", "--role", "writer", "--prefix", "doc/"))}

	padding := strings.Repeat(".", 64<<10) // too large to be part of a proof
	put := func(key, value string) uint64 { return node.Put(key, value, "Content-Type", "application/json").Seq }
	for _, key := range []string{"doc/a", "doc/b", "doc/c"} {
		put(key, `{"kind":"x","n":1}`)
	}
	l.outdated = map[string][]byte{}
	for route, rest := range map[string]string{"/v1/proof/history/": "doc/a", "/v1/proof/index/": "by-kind?eq=x&values=1&supplement=1",
		"/v1/proof/range": "?prefix=f/&start=f/a&end=f/large&compact=1", "/checkpoint": ""} {
		l.outdated[route] = node.Get(route + rest).WantStatus(http.StatusOK).Body
	}
	put("doc/large", `{"kind":"large","text":"`+padding+`"}`)
	put("f/a", "1")
	l.oldLarge = put("f/large", "old"+padding)
	node.Seal()
	l.early = time.Now().Truncate(time.Microsecond)

	put("doc/a", `{"kind":"x","n":2}`)
	l.large = put("f/large", "new"+padding)
	l.deleted = put("f/z", "1")
	node.Del("f/z")
	l.direct = newLedgerReader(t, client.Options{Key: keys.Secret("alice")}, node.URL("")).Client
	_, err = (&goDriver{t: t, c: l.direct}).bulk(t.Context(), "pad/", 300, 0) // more than one tile
	testkit.NoError(t, err)
	node.Seal()
	return l
}

// A misledSession is the client of one row.
type misledSession struct {
	*misledLedger
	*driver
	g   *gateway
	row misleading
}

func (s *misledSession) checkRow() {
	s.g.use(http.DefaultTransport)
	s.open(s.row.options, s.g.url)
	s.g.use(s.row.lie(s, http.DefaultTransport))
	got, a := s.read(s.row.call)

	if !slices.Contains(strings.Fields(unaffected[s.row.name]), s.name) {
		if !regexp.MustCompile(s.row.want).MatchString(a.String()) {
			s.t.Errorf("%v: got %v, want %s", s.row.call, a, s.row.want)
		}
		return
	}
	s.g.use(http.DefaultTransport)
	if truth, _ := s.read(s.row.call); len(got) == 0 || !slices.Equal(got, truth) {
		s.t.Errorf("%v: got %v, want %q", s.row.call, a, truth)
	}
}

// verification returns the pattern of a rejection with one of several messages.
func verification(messages string) string { return "^verification .*(" + messages + ")" }

// inconclusive is like verification, for a response that an honest server could have sent.
func inconclusive(messages string) string { return "^inconclusive .*(" + messages + ")" }

var (
	kindQuery  = sdkRequest{"op": "query", "index": "by-kind", "eq": []string{"x"}}
	boundedGet = keyRequest("get", "f/a").with("stale", true).with("max_staleness_ms", 3600_000)
	getMany    = sdkRequest{"op": "get_many", "keys": [][]byte{[]byte("f/a"), []byte("f/z")}}
)

// falseValues has genuine proofs, and false responses for the values that the proofs lack.
func (l *misledLedger) falseValues() []misleading {
	get := keyRequest("get", "f/large")
	download := keyRequest("get_file", "f/large").with("path", filepath.Join(l.dir, "value"))
	oldVersion := fmt.Sprint("seq=", l.oldLarge)
	const otherHeaders = "does not match its record|headers of a value differ"
	return []misleading{
		{"withheld value", l.unlimited, get, rejecting("/v1/kv/", 404, client.CodeVersionNotFound),
			verification("is proven to be a put|withholds the value")},
		{"value of another version", l.unlimited, get, asking("/v1/kv/", oldVersion),
			verification("but the proven version is|value")},
		{"false time of a value", l.unlimited, get, settingHeader("/v1/kv/", "X-Scribe-Time", "2020-01-01T00:00:00.000000Z"),
			verification("record has time|" + otherHeaders)},
		{"false type of a value", l.unlimited, get, settingHeader("/v1/kv/", "Content-Type", "text/html"),
			verification("record has content type|" + otherHeaders)},
		{"longer value", l.unlimited, download, editing("/v1/kv/", appendByte), verification("value")},
		{"withheld proof of an exact version", l.unlimited, get.with("seq", l.large), rejecting("/verify/", 404, client.CodeVersionNotFound),
			verification("proving the version|withholds")},
		{"another version than the exact one", l.unlimited, get.with("seq", l.large),
			all(asking("/v1/kv/", oldVersion), asking("/verify/", oldVersion)),
			verification("not the requested version|another version")},
	}
}

// falseLists has genuine proofs, and false lists of the values that the proofs lack.
func (l *misledLedger) falseLists() []misleading {
	forward := prefixRequest("range", "f/")
	backward := forward.with("reverse", true)
	largeQuery := kindQuery.with("eq", []string{"large"})
	// The SDKs list a result only if they cannot get its value because its encryption key is missing.
	unlisted := all(rejecting("/v1/kv/", 409, client.CodeSubjectKeyMissing), emptying("/v1/entries"))
	const omits = "list omits"
	return []misleading{
		{"empty range", l.unlimited, forward, all(decliningStates, emptying("/v1/range")), verification(omits)},
		{"empty reverse range", l.unlimited, backward, all(decliningStates, emptying("/v1/range")), verification(omits)},
		{"smaller snapshot", l.unlimited, getMany, all(decliningStates, asking("/v1/get", "as_of_seq=1")),
			verification("lacks entries")},
		{"deleted key in a reverse range", l.unlimited, backward,
			all(decliningStates, asking("/v1/range", fmt.Sprint("as_of_seq=", l.deleted))),
			verification("proven to have no value|listed entry")},
		{"key outside a reverse range", l.unlimited, backward,
			all(decliningStates, asking("/v1/range", "prefix=doc/&start=&end=")),
			"is not in the range|were not requested|" + verification("outside the range")},
		{"older version in a range", l.unlimited, forward,
			all(decliningStates, asking("/v1/range", fmt.Sprint("as_of_seq=", l.oldLarge))), verification("listed entry")},
		{"empty history", l.unlimited, keyRequest("history", "f/large"), emptying("/v1/history/"), verification(omits)},
		{"withheld result of an answer", l.tenant, largeQuery,
			all(rejecting("/v1/kv/", 404, client.CodeVersionNotFound), emptying("/v1/entries")), verification(omits + "|withholds the value")},
		{"unlisted result of an answer", l.tenant, largeQuery, unlisted, verification(omits)},
		{"unlisted result of a state proof", l.unlimited, largeQuery, unlisted, verification(omits)},
	}
}

func (l *misledLedger) falseTiles() []misleading {
	entries := prefixRequest("entries", "f/")
	const firstBundle = "/tile/entries/000"
	swapFirstRecords := func(bundle []byte) []byte {
		endOfRecord := func(start int) int { return start + 2 + int(bundle[start])<<8 + int(bundle[start+1]) }
		second := endOfRecord(0)
		third := endOfRecord(second)
		return slices.Concat(bundle[second:third], bundle[:second], bundle[third:])
	}
	// The search for a time reads single bundles, and takes the other hashes from tiles.
	byTime := prefixRequest("range", "f/").with("as_of_time", l.early)
	return []misleading{
		{"misplaced record in a bundle", l.unlimited, entries, editing(firstBundle, swapFirstRecords),
			verification("got entry 1, want 0|misplaced|wrong seq")},
		{"altered record in a bundle", l.unlimited, entries, editing(firstBundle, replacing("f/large", "g/large")),
			verification("ledger: |not in the ledger|do not lead to")},
		{"longer bundle", l.unlimited, entries, editing(firstBundle, appendByte),
			"not a bundle of|" + verification("bundle is malformed|bundle has the wrong length")},
		// The level that a client needs depends on the ledger's size, which other rows increase.
		{"longer tile", l.unlimited, byTime, all(editing("/tile/0/", appendByte), editing("/tile/1/", appendByte)),
			verification(`want \d+ hashes|tile is malformed|tile has the wrong length`)},
	}
}

// falseStates has state proofs that are malformed, or are genuine but for another request.
func (l *misledLedger) falseStates() []misleading {
	const route = "/v1/proof/state"
	get := keyRequest("get", "f/a")
	const omits = "may omit a version|newest version"
	askOtherKey := askingState(func(r *stateproof.Request) {
		r.Keys, r.Ranges, r.Histories = [][]byte{[]byte("pad/00000200")}, nil, nil
	})
	return []misleading{
		{"longer state proof", l.unlimited, get, editing(route, appendByte), verification("malformed|trailing bytes")},
		{"malformed checkpoint of a state", l.unlimited, get, editing(route, replacing("ledger\n", "ledger ")), verification("checkpoint")},
		{"older state", l.unlimited, get, askingState(func(r *stateproof.Request) { r.AsOf = l.large }),
			verification("proof is as of|another state")},
		{"state of another key", l.unlimited, get, askOtherKey, verification(omits)},
		{"state without the history", l.unlimited, keyRequest("history", "f/a"), askOtherKey, verification(omits)},
		{"state without the range", l.unlimited, prefixRequest("range", "f/"), askOtherKey, verification("were requested|one span")},
		{"absence instead of a state", l.unlimited, get, rejecting(route, 404, client.CodeKeyNotFound),
			verification("does not answer the request|withholds")},
	}
}

// falseQueries has index proofs that are genuine, but for another request.
func (l *misledLedger) falseQueries() []misleading {
	const route = "/v1/proof/index/"
	paged := kindQuery.with("page_size", 1)
	asked := func(parameters string) detour { return all(decliningStates, asking(route, parameters)) }
	return []misleading{
		{"another query", l.unlimited, kindQuery, asked("eq=y"), verification("requested query|another query")},
		{"query of an older state", l.unlimited, kindQuery, asked(fmt.Sprint("as_of_seq=", l.oldLarge)),
			verification("requested query|another state")},
		{"repeated page of a query", l.unlimited, paged, asked("start="), verification("requested page|does not continue")},
		{"extract instead of an index proof", l.unlimited, kindQuery, asked("extract=1&limit="), verification("requested query|format")},
	}
}

// falseAnswers has false responses for a tenant.
func (l *misledLedger) falseAnswers() []misleading {
	const route, accessRoute = "/v1/proof/answer", "/v1/proof/access"
	get := keyRequest("get", "doc/a")
	addQuestion := func(body []byte) []byte {
		a, err := stateproof.DecodeAnswer(body)
		if err != nil {
			return body
		}
		a.Question = &stateproof.Question{Kind: stateproof.AskKeys, Keys: []stateproof.KeyAt{{Key: "doc/b"}}}
		return a.Append(nil)
	}
	ownProof := regexp.MustCompile(`"proof":("[^"]*")`)
	firstProof := regexp.MustCompile(`"first_proof":"[^"]*"`)
	useOwnProofAsFirst := func(body []byte) []byte {
		return firstProof.ReplaceAllLiteral(body, append([]byte(`"first_proof":`), ownProof.FindSubmatch(body)[1]...))
	}
	return []misleading{
		{"longer answer", l.tenant, get, editing(route, appendByte), verification("malformed|trailing bytes")},
		{"answer with a question", l.tenant, get, editing(route, addQuestion), verification("another question")},
		{"missing index instead of an answer", l.tenant, get, rejecting(route, 404, client.CodeIndexNotFound),
			verification("does not answer the request|withholds")},
		{"malformed index in an answer", l.tenant, kindQuery, signing(func(f *e2e.Forgery) { f.Definition = []byte("{") }),
			verification("no ready definition|invalid JSON")},
		{"backdated answer", l.tenant.with("max_age_ms", 3600_000), get,
			signing(func(f *e2e.Forgery) { f.Time -= (2 * time.Hour).Microseconds() }), inconclusive("older than|not within")},
		{"answer from before the client's write", l.tenant, get, answeringAsBeforeWrite, inconclusive("has only|is behind")},
		{"absence after the client's own write", l.tenant, keyRequest("get", "doc/later"),
			all(writing(false), signing(func(f *e2e.Forgery) { f.Show(0) })), verification("client|receipt")},
		{"malformed access key", l.tenant, get, editing(accessRoute, replacing(`"value_b64":"`, `"value_b64":"AAAA`)),
			verification("invalid definition|its record")},
		{"access key without an anonymous predecessor", l.tenant, get, editing(accessRoute, useOwnProofAsFirst),
			verification("does not define an access key")},
	}
}

// falseTimes adds a signed time to the checkpoint with which a bounded read begins.
func (l *misledLedger) falseTimes(t *testing.T) []misleading {
	const route, header = "/checkpoint", signedTimeHeader
	get := boundedGet
	signed := func(origin string, size uint64, key *sign.Key) detour { return signingTime(t, origin, size, key) }
	newKey := func(origin string) *sign.Key {
		key, err := sign.NewKey(origin, rand.Reader)
		testkit.NoError(t, err)
		return key
	}
	const origin, otherOrigin = "example.com/ledger", "other.example/ledger"
	otherKey := newKey(otherOrigin)
	otherNote, err := sign.Checkpoint(&tlog.Checkpoint{Origin: otherOrigin, Size: 1}, otherKey)
	testkit.NoError(t, err)
	trustingBoth := l.unlimited.with("verify", []string{l.key.Verifier(), otherKey.Verifier()})
	return []misleading{
		{"signed time without base64", l.unlimited, get, settingHeader(route, header, "?"), verification("time|base64")},
		{"malformed signed time", l.unlimited, get, settingHeader(route, header, "AAAA"), verification("time")},
		{"time by another key", l.unlimited, get, signed(origin, 1, newKey(origin)), verification("trusted key")},
		{"time of another ledger", l.unlimited, get, signed(otherOrigin, 1, otherKey), verification("trusted key|not within")},
		{"checkpoint of another trusted ledger", trustingBoth, get,
			all(writing(true), signed(otherOrigin, 1, otherKey), editing(route, func([]byte) []byte { return []byte(otherNote) })),
			verification("origins differ|the origin is")},
		{"time beyond the checkpoint", l.unlimited, get, signed(origin, 1<<40, l.key),
			verification("signed time covers|not within|does not cover")},
		{"malformed checkpoint of a time", l.unlimited, get,
			all(signed(origin, 1, l.key), editing(route, replacing("ledger\n", "ledger "))), verification("checkpoint")},
	}
}

// falseEvidence has files that are genuine, but not the requested ones or not what a read returns.
func (l *misledLedger) falseEvidence() []misleading {
	const route, indexRoute = "/v1/proof/evidence", "/v1/proof/index/"
	path := filepath.Join(l.dir, "evidence.html")
	file := prefixRequest("evidence", "doc/").with("path", path)
	indexFile := kindQuery.with("op", "evidence").with("path", path)
	early := url.QueryEscape(l.early.UTC().Format(time.RFC3339Nano))
	showAllKinds := func(f *e2e.Forgery) {
		f.Ask(func(q *stateproof.Question) { q.Eq = nil })
		f.Show(f.Results...)
	}
	const differs = "differs from a verified read"
	return []misleading{
		{"evidence of other keys", l.unlimited, file, asking(route, "prefix=f/"), verification("requested keys|another prefix")},
		{"evidence of a longer period", l.unlimited, file.with("as_of_time", l.early), asking(route, "as_of_time="),
			verification("requested keys and period|ends later")},
		{"evidence with other totals", l.unlimited, file, asking(route, "total=n"), verification("totals")},
		{"evidence that ends before its bound", l.unlimited, file.with("neighbors", true), asking(route, "as_of_time="+early),
			inconclusive("ends earlier") + "|" + verification("ends earlier")},
		{"evidence of a query instead of keys", l.unlimited, file, redirecting(route, indexRoute+"by-kind?eq=x&extract=1"),
			verification("has the format|that of a query|is unexpected")},
		{"evidence with a record that a read lacks", l.unlimited, file, signing(func(f *e2e.Forgery) { f.Show(f.Results[1:]...) }),
			verification(differs)},
		{"evidence without a record of a read", l.unlimited, indexFile.with("eq", []string{"large"}),
			signing(showAllKinds),
			verification("but a verified read has|" + differs)},
		{"evidence with another coverage", l.unlimited, indexFile, signing(func(f *e2e.Forgery) { f.Uncovered++ }),
			verification("uncovered documents|coverage is false")},
		{"evidence of another query", l.unlimited, indexFile, asking(indexRoute, "eq=y"), verification("requested query|another query")},
		{"evidence of an older state", l.unlimited, indexFile, asking(indexRoute, fmt.Sprint("as_of_seq=", l.oldLarge)),
			verification("entries|another state")},
		{"delayed evidence", l.unlimited.with("max_age_ms", 1), indexFile, delaying(indexRoute, 2*time.Millisecond),
			inconclusive("older than|not within")},
		{"evidence of one page", l.unlimited, indexFile.with("neighbors", true), asking(indexRoute, "limit=1"),
			verification("requested page|only a part")},
	}
}

// outdatedProofs replays proofs from before a write that the client knows of.
func (l *misledLedger) outdatedProofs() []misleading {
	path := filepath.Join(l.dir, "evidence.html")
	indexFile := kindQuery.with("op", "evidence").with("path", path)
	// With bundles, a client would extend an older proof itself.
	withoutTiles := rejecting("/tile/", 403, client.CodeForbidden)
	segmentsOnly := all(decliningStates, withoutTiles)
	want := verification("entries|client's write|omits a write|newest known checkpoint|another state") + "|" + inconclusive("ends earlier")
	var rows []misleading
	for _, read := range []struct {
		name, route string
		call        sdkRequest
		prepare     detour
	}{
		{"state", "/v1/proof/state", keyRequest("get", "doc/a"), all()},
		{"newest version", "/v1/proof/latest/", keyRequest("get", "doc/a"), segmentsOnly},
		{"history", "/v1/proof/history/", keyRequest("history", "doc/a"), segmentsOnly},
		{"range", "/v1/proof/range", prefixRequest("range", "doc/"), segmentsOnly},
		{"query", "/v1/proof/index/", kindQuery, segmentsOnly},
		{"state of a query", "/v1/proof/index/", kindQuery, withoutTiles},
		{"evidence", "/v1/proof/evidence", prefixRequest("evidence", "doc/").with("path", path), all()},
		{"evidence of a query", "/v1/proof/index/", indexFile, all()},
		{"evidence of a past query", "/v1/proof/index/", indexFile.with("as_of_time", l.early), all()},
		{"neighbors of a query", "/v1/proof/index/", indexFile.with("neighbors", true), all()},
	} {
		for _, isProven := range []bool{false, true} {
			rows = append(rows, misleading{fmt.Sprintf("outdated %s, proven %t", read.name, isProven), l.unlimited, read.call,
				all(read.prepare, replaying(read.route, read.prepare, isProven)), want})
		}
	}

	unverified := sdkRequest{"access_key": l.unlimited["access_key"]}
	return append(rows,
		misleading{"outdated evidence without verifier keys", unverified, indexFile.with("neighbors", true),
			replaying("/v1/proof/index/", all(), false), want},
		misleading{"checkpoint without the client's write", l.unlimited, keyRequest("history", "doc/a"),
			all(writing(false), decliningStates, rejecting("/v1/proof/history/", 400, client.CodeBadRequest), outdating("/checkpoint")),
			"client has a receipt|bad_request"},
		misleading{"snapshot without the client's write", l.unlimited, getMany,
			all(writing(false), decliningStates, outdating("/checkpoint")), "client has a receipt|" + verification("entries")})
}

// outdatedPages continues a list with a genuine proof of another part, or of a smaller ledger.
func (l *misledLedger) outdatedPages() []misleading {
	const historyRoute, indexRoute = "/v1/proof/history/", "/v1/proof/index/"
	history := keyRequest("history", "doc/a").with("page_size", 1)
	return []misleading{
		{"outdated page of a history", l.unlimited, history, all(decliningStates, exceptFirst(historyRoute, outdating(historyRoute))),
			verification("entries|does not continue")},
		{"outdated page of a query", l.unlimited, kindQuery.with("page_size", 1),
			all(decliningStates, exceptFirst(indexRoute, outdating(indexRoute))), verification("entries")},
	}
}

// falseAudits has false confirmations of an evidence file.
func (l *misledLedger) falseAudits(t *testing.T) []misleading {
	const route = "/v1/proof/audit"
	newAuditor := func() (cosig.Key, ed25519.PrivateKey) {
		_, private, err := ed25519.GenerateKey(rand.Reader)
		testkit.NoError(t, err)
		return cosig.KeyOf("auditor/example", private), private
	}
	auditor, private := newAuditor()
	otherAuditor, _ := newAuditor()

	// The auditor confirms the ledger when the client asks, and its confirmation answers every request.
	confirming := serving(route, func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		note := auditor.Cosign(string(l.node.Get("/checkpoint").Body), time.Now(), private)
		publishErr := l.direct.PublishAudit(r.Context(), auditor.String(), note)
		body, err := io.ReadAll(r.Body)
		if err := cmp.Or(publishErr, err); err != nil {
			t.Error(err)
		}
		r.Body = io.NopCloser(bytes.NewReader(replacing(otherAuditor.String(), auditor.String())(body)))
		return next.RoundTrip(r)
	})
	cosignatureTime := regexp.MustCompile(`( auditor/example .{6})A`) // Its first bytes are zero.
	alterTime := func(body []byte) []byte { return cosignatureTime.ReplaceAll(body, []byte("${1}B")) }

	file := prefixRequest("evidence", "doc/").with("path", filepath.Join(l.dir, "evidence.html")).with("auditor", auditor.String())
	return []misleading{
		{"confirmation by another auditor", l.unlimited, file.with("auditor", otherAuditor.String()), confirming,
			"not confirmed by this auditor|" + verification("auditor has not signed")},
		{"altered confirmation", l.unlimited, file, all(editing(route, alterTime), confirming), verification("audit|signature")},
		{"confirmation with further fields", l.unlimited, file,
			all(editing(route, func(body []byte) []byte { return append(body, `,"totals":["n"]`...) }), confirming), verification("JSON")},
	}
}

// checkDroppedPin continues a reverse range with the proof of a smaller ledger. Until its caller drops
// the pin, the client would extend that proof.
func (l *misledLedger) checkDroppedPin(t *testing.T) {
	g, s := startGateway(t, l.node), &misledSession{misledLedger: l}
	c := newMisledClient(t, l.unlimited, g)
	g.use(decliningStates(s, http.DefaultTransport))

	var keys []string
	var listErr error
	for e, err := range c.Range(t.Context(), client.RangeOptions{Prefix: "f/", Reverse: true, PageSize: 1}) {
		if listErr = err; err != nil {
			break
		}
		keys = append(keys, e.Key)
		c.SetPin(tlog.Checkpoint{})
		g.use(outdating("/v1/proof/range")(s, http.DefaultTransport))
	}
	if !errors.Is(listErr, client.ErrInconclusive) || !slices.Equal(keys, []string{"f/large"}) {
		t.Errorf("got %q and %v, want only the first key, and an inconclusive error", keys, listErr)
	}
}

func newMisledClient(t *testing.T, options sdkRequest, g *gateway) *client.Client {
	o := client.Options{Key: fieldOf[string](options, "access_key"), Verifiers: fieldOf[[]string](options, "verify")}
	return newLedgerReader(t, o, g.url).Client
}

// checkRetiredKey replaces the ledger's key, and serves a time that the former key has signed. That is
// no lie, because the time can predate the rotation.
func (l *misledLedger) checkRetiredKey(t *testing.T) {
	l.keys.MustRun("signing", "rotate", "--overlap", "0s")
	row := misleading{"time by a retired key", l.unlimited, boundedGet, signingTime(t, l.key.Origin(), 1, l.key), inconclusive("retired")}
	forEachLanguage(t, func(t *testing.T, d *driver) { (&misledSession{l, d, startGateway(t, l.node), row}).checkRow() })
}

// checkGoCalls misleads the calls that only the Go client has.
func (l *misledLedger) checkGoCalls(t *testing.T) {
	g := startGateway(t, l.node)
	var c *client.Client
	verifyNewest := func() error {
		_, err := c.Verify(t.Context(), "doc/a", client.VerifyOptions{})
		return err
	}
	fetchConsistency := func() error {
		_, _, err := c.ConsistencyProof(t.Context(), 3, 5)
		return err
	}

	for _, row := range []struct {
		name    string
		options sdkRequest
		call    func() error
		lie     detour
		want    string
	}{
		{"absence of a proven version", l.tenant, verifyNewest, signing(func(f *e2e.Forgery) { f.Show(0) }), "newest version omits"},
		{"older version than a proven one", l.tenant, verifyNewest, signing(showOlderVersion), "newest version omits"},
		{"malformed first root", l.unlimited, fetchConsistency,
			editing("/v1/proof/consistency", replacing(`"from_root":"`, `"from_root":"0`)), "from_root"},
	} {
		c = newMisledClient(t, row.options, g)
		g.use(row.lie(&misledSession{misledLedger: l}, http.DefaultTransport))
		if err := row.call(); !client.Refused(err) || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s: got %v, want %s", row.name, err, row.want)
		}
	}
}

// A detour wraps the transport from the gateway to the node.
type detour func(s *misledSession, next http.RoundTripper) http.RoundTripper

// all combines detours. The first one gets a request first.
func all(detours ...detour) detour {
	return func(s *misledSession, next http.RoundTripper) http.RoundTripper {
		for _, d := range slices.Backward(detours) {
			next = d(s, next)
		}
		return next
	}
}

// serving returns a detour for the requests of a route, which is a prefix if it ends with a slash.
func serving(route string, serve func(r *http.Request, next http.RoundTripper) (*http.Response, error)) detour {
	return func(_ *misledSession, next http.RoundTripper) http.RoundTripper {
		return roundTripFunc(func(r *http.Request) (*http.Response, error) {
			isUnderRoute := strings.HasSuffix(route, "/") && strings.HasPrefix(r.URL.Path, route)
			if r.URL.Path != route && !isUnderRoute {
				return next.RoundTrip(r)
			}
			return serve(r.Clone(r.Context()), next)
		})
	}
}

// decliningStates makes a client use the JSON proofs.
var decliningStates = serving("/v1/proof/", func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
	if r.URL.Path == "/v1/proof/state" || r.URL.Query().Has("view") {
		return &http.Response{StatusCode: http.StatusConflict, Header: http.Header{}, Body: http.NoBody}, nil
	}
	return next.RoundTrip(r)
})

func rejecting(route string, status int, code client.Code) detour {
	m := &e2e.Meddler{}
	m.Reject(status, code, "")
	return serving(route, func(r *http.Request, _ http.RoundTripper) (*http.Response, error) { return m.RoundTrip(r) })
}

// asking replaces parameters of a request, and removes those that have no value.
func asking(route, parameters string) detour {
	return serving(route, func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		replacements, err := url.ParseQuery(parameters)
		if err != nil {
			return nil, err
		}
		query := r.URL.Query()
		for name, values := range replacements {
			query[name] = slices.DeleteFunc(values, func(value string) bool { return value == "" })
		}
		r.URL.RawQuery = query.Encode()
		return next.RoundTrip(r)
	})
}

func redirecting(route, target string) detour {
	return serving(route, func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		r.URL.Path, r.URL.RawQuery, _ = strings.Cut(target, "?")
		return next.RoundTrip(r)
	})
}

// askingState edits the request for a state proof.
func askingState(edit func(*stateproof.Request)) detour {
	return serving("/v1/proof/state", func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		body, readErr := io.ReadAll(r.Body)
		request, err := stateproof.ParseRequest(body)
		if err := cmp.Or(readErr, err); err != nil {
			return nil, err
		}
		edit(&request)
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(request.Append(nil))), -1
		return next.RoundTrip(r)
	})
}

func settingHeader(route, name, value string) detour {
	return serving(route, func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		resp, err := next.RoundTrip(r)
		if err == nil {
			resp.Header.Set(name, value)
		}
		return resp, err
	})
}

// editing edits the body of a response. A list is in JSON.
func editing(route string, edit func([]byte) []byte) detour {
	return serving(route, func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		x, err := (&e2e.DishonestProxy{Transport: next}).Forward(r)
		if err != nil {
			return nil, err
		}
		x.Body = edit(x.Body)
		return x.ToResponse(r), nil
	})
}

func appendByte(body []byte) []byte { return append(body, 0) }

func replacing(old, replacement string) func([]byte) []byte {
	return func(body []byte) []byte { return bytes.Replace(body, []byte(old), []byte(replacement), 1) }
}

// emptying removes all entries of a list.
func emptying(route string) detour {
	return editing(route, func([]byte) []byte { return []byte(`{"entries":[]}`) })
}

// signing edits a signed answer, and signs it again with the ledger's key.
func signing(lie func(*e2e.Forgery)) detour {
	return func(s *misledSession, _ http.RoundTripper) http.RoundTripper {
		return &e2e.DishonestMember{Node: s.node, Key: s.key, Lie: lie}
	}
}

const signedTimeHeader = "X-Scribe-Signed-Time"

// signingTime adds the current time to a checkpoint, signed for a tree whose root is false.
func signingTime(t *testing.T, origin string, size uint64, key *sign.Key) detour {
	note, err := sign.Time{Checkpoint: tlog.Checkpoint{Origin: origin, Size: size}, At: time.Now()}.Sign(key)
	testkit.NoError(t, err)
	return settingHeader("/checkpoint", signedTimeHeader, base64.StdEncoding.EncodeToString([]byte(note)))
}

// outdating serves the ledger's early response for a route.
func outdating(route string) detour {
	return func(s *misledSession, next http.RoundTripper) http.RoundTripper {
		return editing(route, func([]byte) []byte { return s.outdated[route] })(s, next)
	}
}

// exceptFirst lets the first request of a route bypass a detour.
func exceptFirst(route string, d detour) detour {
	return func(s *misledSession, next http.RoundTripper) http.RoundTripper {
		transport := next
		return serving(route, func(r *http.Request, _ http.RoundTripper) (*http.Response, error) {
			resp, err := transport.RoundTrip(r)
			transport = d(s, next)
			return resp, err
		})(s, next)
	}
}

// delaying makes each response at least that old when it arrives.
func delaying(route string, age time.Duration) detour {
	return editing(route, func(body []byte) []byte {
		time.Sleep(age)
		return body
	})
}

// writing makes the client write before the row's call, and changes no response. If the write is
// proven, the client has a checkpoint that covers it, and otherwise only a receipt.
func writing(isProven bool) detour {
	return func(s *misledSession, next http.RoundTripper) http.RoundTripper {
		s.write(putRequest("doc/later", `{"kind":"z"}`).with("content_type", "application/json").with("prove", isProven))
		return next
	}
}

// answeringAsBeforeWrite makes the client write, and then signs the state that it has read before.
func answeringAsBeforeWrite(s *misledSession, next http.RoundTripper) http.RoundTripper {
	var old e2e.Forgery
	s.g.use(signing(func(f *e2e.Forgery) { old = *f })(s, next))
	s.decode(s.row.call, new(any))
	old.Proof.Consistency = nil // It starts at the client's earlier pin.

	s.g.use(next)
	writing(false)(s, next)
	return signing(func(f *e2e.Forgery) { f.Proof, f.Size = old.Proof, old.Size })(s, next)
}

// replaying makes the row's call, and records the first response of a route. A new client then
// writes, and gets that response for each request of the route.
func replaying(route string, prepare detour, isProven bool) detour {
	return func(s *misledSession, next http.RoundTripper) http.RoundTripper {
		var replay func(*http.Request) *http.Response
		record := serving(route, func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
			x, err := (&e2e.DishonestProxy{Transport: next}).Forward(r)
			if err != nil {
				return nil, err
			}
			if replay == nil {
				replay = x.ToResponse
			}
			return x.ToResponse(r), nil
		})
		s.g.use(all(prepare, record)(s, next))
		s.decode(s.row.call, new(any))

		s.g.use(next)
		s.open(s.row.options, s.g.url)
		writing(isProven)(s, next)
		return serving(route, func(r *http.Request, _ http.RoundTripper) (*http.Response, error) { return replay(r), nil })(s, next)
	}
}
