package e2e

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/server/listwire"
)

// A DishonestProxy is an http.RoundTripper that tampers with a client's traffic. It remembers every
// exchange, so that it can replay responses that were valid for another request or another time.
type DishonestProxy struct {
	Rand      *rand.Rand
	Transport http.RoundTripper
	keys      []string // the keys that it may substitute

	mu     sync.Mutex // serializes the concurrent requests of one call
	Rate   float64    // the share of requests that it tampers with
	Frozen bool       // it replays an earlier response whenever it has one for the same path
	seen   []exchange
	Log    []string // what it did during the current call
}

// An exchange is a request with the node's response.
type exchange struct {
	method, path   string
	idempotencyKey string
	status         int
	header         http.Header
	Body           []byte
}

func Pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// SplitRoute splits a path into its route and its key, if it has one.
func SplitRoute(path string) (route, key string) {
	for _, route := range []string{"/v1/kv/", "/v1/history/", "/verify/", "/v1/proof/latest/", "/v1/proof/history/", "/tile/"} {
		if key, ok := strings.CutPrefix(path, route); ok {
			return route, key
		}
	}
	return path, ""
}

func (p *DishonestProxy) RoundTrip(r *http.Request) (*http.Response, error) {
	if p.Rate == 0 && !p.Frozen && r.URL.Path == "/v1/watch" {
		return p.Transport.RoundTrip(r)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	r = r.Clone(r.Context())
	p.Log = append(p.Log, fmt.Sprintf("%s %.200s", r.Method, r.URL.RequestURI()))
	x, err := p.respond(r)
	if err != nil {
		return nil, err
	}
	return x.ToResponse(r), nil
}

// ToResponse returns the response, with the length and digest of its current body.
func (x exchange) ToResponse(r *http.Request) *http.Response {
	x.header = x.header.Clone()
	x.header.Set("Content-Length", strconv.Itoa(len(x.Body)))
	if x.header.Get("Repr-Digest") != "" {
		sum := sha256.Sum256(x.Body)
		x.header.Set("Repr-Digest", "sha-256=:"+base64.StdEncoding.EncodeToString(sum[:])+":")
	}
	return &http.Response{StatusCode: x.status, Header: x.header, ContentLength: int64(len(x.Body)), Request: r,
		Body: io.NopCloser(bytes.NewReader(x.Body))}
}

func (p *DishonestProxy) logf(format string, args ...any) {
	p.Log = append(p.Log, "  "+fmt.Sprintf(format, args...))
}

// respond returns the response that the client gets.
func (p *DishonestProxy) respond(r *http.Request) (exchange, error) {
	if p.Frozen {
		if x, ok := p.replay(r, true); ok {
			return x, nil
		}
	}
	if p.Rand.Float64() >= p.Rate {
		return p.Forward(r)
	}
	switch p.Rand.IntN(8) {
	case 0:
		if x, ok := p.replay(r, p.Rand.IntN(2) == 0); ok {
			return x, nil
		}
	case 1:
		return p.inventError(), nil
	case 2, 3:
		p.rewriteRequest(r)
		return p.Forward(r)
	}
	x, err := p.Forward(r)
	if err != nil {
		return x, err
	}
	switch p.Rand.IntN(8) {
	case 0:
		p.logf("dropped the response")
		return x, errors.New("the proxy dropped the response")
	case 1:
		return p.inventError(), nil
	case 2:
		x.header = p.rewriteHeader(x.header)
	default:
		x.Body = p.rewriteBody(x.Body)
	}
	return x, nil
}

// Forward sends a request to the node, and remembers the response.
func (p *DishonestProxy) Forward(r *http.Request) (x exchange, err error) {
	if strings.Contains(r.Header.Get("Accept"), listwire.MediaType) {
		r = r.Clone(r.Context())
		r.Header.Del("Accept") // The lies edit lists in JSON.
	}
	resp, err := p.Transport.RoundTrip(r)
	if err != nil {
		return x, err
	}
	defer resp.Body.Close()
	x = exchange{method: r.Method, path: r.URL.Path, idempotencyKey: r.Header.Get("Idempotency-Key"), status: resp.StatusCode,
		header: resp.Header}
	if r.URL.Path == "/v1/watch" {
		x.Body = readUntilSilent(resp.Body)
	} else if x.Body, err = io.ReadAll(resp.Body); err != nil {
		return x, err
	}
	p.seen = append(p.seen, x)
	return x, nil
}

// readUntilSilent returns the lines of a watch up to its first pause. The client resumes after it.
func readUntilSilent(body io.ReadCloser) (lines []byte) {
	const pause = 20 * time.Millisecond
	timer := time.AfterFunc(pause, func() { body.Close() })
	defer timer.Stop()
	for r := bufio.NewReader(body); ; timer.Reset(pause) {
		line, err := r.ReadBytes('\n')
		if err != nil {
			return lines
		}
		lines = append(lines, line...)
	}
}

// replay returns an earlier response of the same route, or of the same path.
func (p *DishonestProxy) replay(r *http.Request, samePath bool) (exchange, bool) {
	route, _ := SplitRoute(r.URL.Path)
	similar := slices.DeleteFunc(slices.Clone(p.seen), func(x exchange) bool {
		return x.method != r.Method || !strings.HasPrefix(x.path, route) || (samePath && x.path != r.URL.Path)
	})
	if len(similar) == 0 {
		return exchange{}, false
	}
	x := Pick(p.Rand, similar...)
	p.logf("replayed a %d for %.100q", x.status, x.path)
	return x, true
}

func (p *DishonestProxy) inventError() exchange {
	status, code, _ := strings.Cut(Pick(p.Rand, "404 key_not_found", "404 version_not_found", "404 no_route", "404", "403 forbidden",
		"400 bad_request", "412 precondition_failed", "503 not_ready", "503 no_signer", "304", "204", "200"), " ")
	p.logf("invented a %s %s", status, code)
	x := exchange{header: http.Header{}}
	x.status, _ = strconv.Atoi(status)
	if code != "" {
		x.header.Set("Content-Type", "application/problem+json")
		x.Body = fmt.Appendf(nil, `{"status":%s,"code":%q}`, status, code)
	}
	return x
}

// nearNumber returns a number close to the one in text, or a small one if text is no number.
func (p *DishonestProxy) nearNumber(text string) string {
	n, err := strconv.Atoi(text)
	if err != nil {
		n = p.Rand.IntN(len(p.seen)/8 + 1)
	}
	return strconv.Itoa(max(0, n+Pick(p.Rand, -20, -3, -1, 1, 3)))
}

func (p *DishonestProxy) rewriteRequest(r *http.Request) {
	if r.Header.Get("Content-Type") == stateproof.MediaType {
		p.rewriteStateRequest(r)
		return
	}
	query := r.URL.Query()
	name := Pick(p.Rand, append(slices.Sorted(maps.Keys(query)), "consistency", Pick(p.Rand, "seq", "as_of_seq", "before", "limit", "end"))...)
	route, key := SplitRoute(r.URL.Path)
	switch choice := p.Rand.IntN(6); {
	case choice == 0 && key != "":
		r.URL.Path, r.URL.RawPath = route+Pick(p.Rand, p.keys...), ""
	case choice <= 3 && r.Method != http.MethodGet:
		p.rewriteWrite(r)
	case choice == 1:
		query.Del(name)
	case name == "consistency":
		query.Set(name, "stale")
	case name == "start" || name == "end" || name == "prefix":
		query.Set(name, Pick(p.Rand, p.keys...))
	default:
		query.Set(name, p.nearNumber(query.Get(name)))
	}
	r.URL.RawQuery = strings.ReplaceAll(url.Values.Encode(query), "+", "%20")
	p.logf("rewrote it to %s %.200s %v", r.Method, r.URL.RequestURI(), r.Header)
}

func (p *DishonestProxy) rewriteWrite(r *http.Request) {
	switch p.Rand.IntN(4) {
	case 0:
		r.Header.Del("If-Match")
		r.Header.Del("If-None-Match")
	case 1:
		if r.Method == http.MethodPut {
			r.Header.Set("Content-Type", "text/html")
		}
	case 2: // The node answers with the receipt of an earlier, identical write.
		for _, x := range p.seen {
			if x.method == r.Method && x.path == r.URL.Path {
				r.Header.Set("Idempotency-Key", x.idempotencyKey)
			}
		}
	case 3:
		if r.Body != nil && r.Body != http.NoBody {
			body, _ := io.ReadAll(r.Body) // it is in memory
			body = p.rewriteBody(body)
			r.Body, r.GetBody, r.ContentLength = io.NopCloser(bytes.NewReader(body)), nil, -1
		}
	}
}

func (p *DishonestProxy) rewriteHeader(h http.Header) http.Header {
	h = h.Clone()
	name := Pick(p.Rand, "X-Scribe-Seq", "X-Scribe-Time", "X-Scribe-From", "X-Scribe-Filtered", "Content-Type", "Repr-Digest")
	if other := Pick(p.Rand, p.seen...).header.Get(name); p.Rand.IntN(3) > 0 {
		h.Set(name, cmp.Or(other, p.nearNumber(h.Get(name))))
	} else {
		h.Del(name)
	}
	p.logf("set %s to %q", name, h.Get(name))
	return h
}

// rewriteBody changes one part of a JSON document, a line of a longer text, or one byte.
func (p *DishonestProxy) rewriteBody(body []byte) []byte {
	if proof, err := stateproof.Decode(body); err == nil && p.Rand.IntN(4) > 0 {
		return p.rewriteStateProof(proof)
	}
	lines := slices.Collect(bytes.Lines(body))
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber()
	var document map[string]any
	switch {
	case len(lines) > 1:
		body = bytes.Join(rewriteList(p.Rand, lines), nil)
	case decoder.Decode(&document) == nil:
		body, _ = json.Marshal(p.rewriteJSON(document)) // it was decoded from JSON
	case len(body) > 0:
		body = bytes.Clone(body)
		body[p.Rand.IntN(len(body))] ^= 1
	default:
		body = []byte("x")
	}
	p.logf("rewrote the body to %.300q", body)
	return body
}

func (p *DishonestProxy) rewriteJSON(v any) any {
	switch v := v.(type) {
	case map[string]any:
		if len(v) == 0 {
			return v
		}
		if name := Pick(p.Rand, slices.Sorted(maps.Keys(v))...); p.Rand.IntN(4) == 0 {
			delete(v, name)
		} else {
			v[name] = p.rewriteJSON(v[name])
		}
		return v
	case []any:
		if len(v) > 0 && p.Rand.IntN(2) == 0 {
			i := p.Rand.IntN(len(v))
			v[i] = p.rewriteJSON(v[i])
			return v
		}
		return rewriteList(p.Rand, v)
	case json.Number:
		return json.Number(p.nearNumber(v.String()))
	case bool:
		return !v
	case string:
		return Pick(p.Rand, "", "delete", strings.Map(func(r rune) rune { return r ^ 1 }, v[:min(1, len(v))])+v[min(1, len(v)):])
	}
	return v
}

// rewriteList drops, repeats or swaps elements.
func rewriteList[T any](r *rand.Rand, list []T) []T {
	if len(list) == 0 {
		return list
	}
	i, j := r.IntN(len(list)), r.IntN(len(list))
	switch r.IntN(4) {
	case 0:
		return list[:i]
	case 1:
		return slices.Delete(list, i, i+1)
	case 2:
		return slices.Insert(list, i, list[j])
	}
	list[i], list[j] = list[j], list[i]
	return list
}
