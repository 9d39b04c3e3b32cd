package httpapi_test

import (
	"bufio"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A caller sends requests to a server.
type caller struct {
	*server
	t      *testing.T
	secret string
}

// as creates an access key and returns its caller. rest has further fields of the access key.
func (c *caller) as(name, role, rest string) *caller {
	created := decode[struct{ Key string }](c, c.want(201, `POST /v1/admin/keys {"name":"`+name+`","role":"`+role+`"`+rest+`}`).body)
	return &caller{c.server, c.t, created.Key}
}

// open sends "METHOD target [body]" with headers of the form "Name: value".
func (c *caller) open(request string, headers ...string) *http.Response {
	c.t.Helper()
	response, err := c.http.Do(nodetest.NewServerRequest(c.t, c.url, c.secret, request, headers...))
	testkit.NoError(c.t, err)
	c.t.Cleanup(func() { response.Body.Close() })
	return response
}

type reply struct {
	http.Header
	t             *testing.T
	request, body string
}

// want is like open, but reads the response and checks its status.
func (c *caller) want(status int, request string, headers ...string) reply {
	c.t.Helper()
	response := c.open(request, headers...)
	body, err := io.ReadAll(response.Body)
	if testkit.NoError(c.t, err); response.StatusCode != status {
		c.t.Fatalf("%.200s: got %d %.600s, want %d", request, response.StatusCode, body, status)
	}
	return reply{response.Header, c.t, request, string(body)}
}

func (r reply) has(parts ...string) reply {
	r.t.Helper()
	for _, part := range parts {
		if !strings.Contains(r.body, part) {
			r.t.Fatalf("%.200s: %.900s lacks %.200q", r.request, r.body, part)
		}
	}
	return r
}

func (r reply) lacks(parts ...string) reply {
	r.t.Helper()
	for _, part := range parts {
		if strings.Contains(r.body, part) {
			r.t.Fatalf("%.200s: %.900s has %.200q", r.request, r.body, part)
		}
	}
	return r
}

func (r reply) hasHeader(name, want string) reply {
	r.t.Helper()
	if got := r.Get(name); got != want {
		r.t.Fatalf("%.200s: %s is %q, want %q", r.request, name, got, want)
	}
	return r
}

func decode[T any](c *caller, text string) (v T) {
	c.t.Helper()
	testkit.NoError(c.t, json.Unmarshal([]byte(text), &v))
	return v
}

func of(name string) string { return "X-Scribe-Subject: " + name }

const (
	acceptsLines = "Accept: application/x-ndjson"
	sendsLines   = "Content-Type: application/x-ndjson"
	sendsBinary  = "Content-Type: application/x-scribe-batch"
)

// put writes a value for a subject, and returns the subject's id.
func (c *caller) put(key, value, name string) string {
	c.t.Helper()
	c.want(201, "PUT /v1/erasable/"+key+" "+value, of(name))
	return c.want(200, "HEAD /v1/kv/"+key).Get("X-Scribe-Subject-Id")
}

// wantValue checks a key's value and its subject, which is empty for a plain value.
func (c *caller) wantValue(key, value, name string) reply {
	c.t.Helper()
	r := c.want(200, "GET /v1/kv/"+key).hasHeader("X-Scribe-Subject", name)
	if r.body != value {
		c.t.Fatalf("%s: got %.200q, want %.200q", key, r.body, value)
	}
	return r
}

// admin calls a route under /v1/admin/subjects/ for a named subject.
func (c *caller) admin(status int, action, name string) reply {
	c.t.Helper()
	return c.want(status, "POST /v1/admin/subjects/"+action+` {"subject":"`+name+`"}`)
}

type entry struct {
	Key, Value, Subject string
	ValueB64            []byte `json:"value_b64"`
	JSON                json.RawMessage
	ContentType         string `json:"content_type"`
	SubjectID           string `json:"subject_id"`
	Salt                []byte
	Erased              bool
	Size                int
}

func (e entry) value() string { return e.Value + string(e.ValueB64) + string(e.JSON) }

// String returns "key=value@subject" without the parts that e lacks, and "key!" if e is erased.
func (e entry) String() string {
	text := e.Key
	if e.value() != "" {
		text += "=" + e.value()
	}
	if e.SubjectID != "" && !e.Erased || e.Subject != "" {
		text += "@" + e.Subject
	}
	if e.Erased {
		text += "!"
	}
	return text
}

// list returns the entries of all pages of a list.
func (c *caller) list(request string) (entries []entry) {
	c.t.Helper()
	for next := request; ; {
		page := decode[struct {
			Entries []entry
			Next    string
		}](c, c.want(200, next).body)
		if entries, next = append(entries, page.Entries...), request+"&cursor="+page.Next; page.Next == "" {
			return entries
		}
	}
}

// wantList checks a list against the strings of its entries, separated by spaces.
func (c *caller) wantList(request, want string) {
	c.t.Helper()
	var got []string
	for _, e := range c.list(request) {
		got = append(got, e.String())
	}
	if got := strings.Join(got, " "); got != want {
		c.t.Fatalf("%s: got %.900q, want %.900q", request, got, want)
	}
}

// lines opens a response in NDJSON, and returns a function that waits for its next line.
func (c *caller) lines(target string) (next func() reply) {
	body := bufio.NewReader(c.open("GET "+target, acceptsLines).Body)
	return func() reply {
		c.t.Helper()
		for {
			line, err := body.ReadString('\n')
			if testkit.NoError(c.t, err); line != "\n" {
				return reply{t: c.t, request: target, body: line}
			}
		}
	}
}
