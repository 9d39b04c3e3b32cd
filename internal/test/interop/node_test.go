package interop

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// node is a scribe-node process.
type node struct {
	process
	id  int
	url string
}

// send makes one request. headers holds name and value pairs.
func (n *node) send(method, path, body string, headers ...string) (*http.Response, []byte, error) {
	request, err := http.NewRequest(method, n.url+path, strings.NewReader(body))
	if err != nil {
		return nil, nil, err
	}
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	response, err := (&http.Client{Timeout: timeout}).Do(request)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	b, err := io.ReadAll(response.Body)
	return response, b, err
}

// do retries a request while the node is starting or has no leader.
func (n *node) do(t *testing.T, method, path, body string, headers ...string) (response *http.Response, b []byte) {
	t.Helper()
	testkit.AwaitSuccess(t, func() (err error) {
		response, b, err = n.send(method, path, body, headers...)
		if err == nil && response.StatusCode >= http.StatusServiceUnavailable {
			return fmt.Errorf("node %d: %s %s: %s", n.id, method, path, b)
		}
		return err
	})
	return response, b
}

// call makes a request that must succeed, and decodes the response into out unless out is nil.
func (n *node) call(t *testing.T, out any, method, path, body string, headers ...string) []byte {
	t.Helper()
	response, b := n.do(t, method, path, body, headers...)
	if response.StatusCode/100 != 2 {
		t.Fatalf("node %d: %s %s: %s", n.id, method, path, b)
	}
	if out != nil {
		testkit.NoError(t, json.Unmarshal(b, out))
	}
	return b
}

func (n *node) get(t *testing.T, out any, path string) []byte {
	t.Helper()
	return n.call(t, out, "GET", path, "")
}

type receipt struct {
	Seq     int64
	Proof   string
	Missing string `json:"proof_missing"`
}

// put writes a value. The key may end with a query.
func (n *node) put(t *testing.T, key, value string) (r receipt) {
	t.Helper()
	n.call(t, &r, "PUT", "/v1/kv/"+key, value, "Idempotency-Key", rand.Text())
	return r
}

// putProven writes a value once, and retries until the receipt has a proof, because a node waits
// only briefly for a signature.
func (n *node) putProven(t *testing.T, key, value string) (r receipt) {
	t.Helper()
	once := rand.Text()
	testkit.AwaitSuccess(t, func() error {
		if n.call(t, &r, "PUT", "/v1/kv/"+key+"?wait=checkpoint", value, "Idempotency-Key", once); r.Proof == "" {
			return fmt.Errorf("no proof: %s", r.Missing)
		}
		return nil
	})
	return r
}

// awaitHealth waits until /health contains all the texts.
func (n *node) awaitHealth(t *testing.T, texts ...string) {
	t.Helper()
	testkit.AwaitSuccess(t, func() error {
		health := string(n.get(t, nil, "/health"))
		for _, text := range texts {
			if !strings.Contains(health, text) {
				return fmt.Errorf("the health of node %d lacks %q: %s", n.id, text, health)
			}
		}
		return nil
	})
}

// metric returns the value of a Prometheus series.
func (n *node) metric(t *testing.T, series string) float64 {
	t.Helper()
	_, rest, _ := strings.Cut(string(n.get(t, nil, "/metrics/prometheus")), "\n"+series+" ")
	text, _, _ := strings.Cut(rest, "\n")
	value, err := strconv.ParseFloat(text, 64)
	if err != nil {
		t.Fatalf("%s: %v", series, err)
	}
	return value
}
