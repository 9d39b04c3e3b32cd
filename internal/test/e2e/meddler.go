package e2e

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
)

// A Meddler is a transport that lets a test answer in place of the node. A nil response forwards
// the request, which the function may have changed.
type Meddler struct {
	Answer func(*http.Request) *http.Response
	// hidesStateProofs makes the client use the JSON proofs. DishonestProxy tampers with both kinds.
	hidesStateProofs bool
}

func (m *Meddler) RoundTrip(r *http.Request) (*http.Response, error) {
	if m.hidesStateProofs && r.URL.Path == "/v1/proof/state" {
		return &http.Response{StatusCode: http.StatusNotFound, Body: http.NoBody}, nil
	}
	r = r.Clone(r.Context())
	if m.Answer != nil {
		if resp := m.Answer(r); resp != nil {
			return resp, nil
		}
	}
	return http.DefaultTransport.RoundTrip(r)
}

// Reject answers the requests whose method and path start with one of routes.
func (m *Meddler) Reject(status int, code client.Code, routes ...string) {
	m.Answer = func(r *http.Request) *http.Response {
		for _, route := range routes {
			if strings.HasPrefix(r.Method+" "+r.URL.Path, route) {
				return &http.Response{StatusCode: status, Header: http.Header{"Content-Type": {"application/problem+json"}},
					Body: io.NopCloser(strings.NewReader(fmt.Sprintf(`{"type":"urn:scribe:problem:%s","code":%[1]q}`, code)))}
			}
		}
		return nil
	}
}

// ReplayWrites forwards the next write, and answers all later ones with its response.
func (m *Meddler) ReplayWrites(t *testing.T) {
	var first *http.Response
	var body []byte
	m.Answer = func(r *http.Request) *http.Response {
		if r.Method == http.MethodGet || strings.HasPrefix(r.URL.Path, "/v1/proof/") {
			return nil
		}
		if first == nil {
			var err error
			if first, err = http.DefaultTransport.RoundTrip(r); err != nil {
				t.Fatal(err)
			}
			defer first.Body.Close()
			body, _ = io.ReadAll(first.Body)
		}
		io.Copy(io.Discard, r.Body)
		return &http.Response{StatusCode: first.StatusCode, Header: first.Header, Body: io.NopCloser(bytes.NewReader(body))}
	}
}

func MeddledClient(t *testing.T, s *Process, o client.Options) (*client.Client, *Meddler) {
	t.Helper()
	m := &Meddler{hidesStateProofs: true}
	o.HTTPClient = &http.Client{Transport: m}
	c, err := client.New([]string{s.URL("")}, o)
	if err != nil {
		t.Fatal(err)
	}
	keys, err := c.FetchVerifiers(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := c.SetVerifiers(keys...); err != nil {
		t.Fatal(err)
	}
	return c, m
}
