package collectortest

import (
	"compress/gzip"
	"encoding/hex"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	commonpb "go.opentelemetry.io/proto/otlp/common/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A Span is a decoded span. IDs are in hexadecimal.
type Span struct {
	TraceID, ID, ParentID string
	Name                  string
	IsServer, IsError     bool
	Start, End            time.Time
	Attributes, Resource  map[string]string
}

// A Post is a request that a Collector has received, with its body decompressed.
type Post struct {
	Target string
	Header http.Header
	Body   []byte
}

// A Collector keeps all that it receives. It is safe for concurrent use.
type Collector struct {
	*httptest.Server
	t       testing.TB
	respond func(n int, w http.ResponseWriter, r *http.Request)

	mu    sync.Mutex
	posts []Post
	spans []Span
}

// Start returns a running Collector, which stops when the test ends. respond sends the response to the
// nth request, counted from 1. If it is nil, every request is accepted.
func Start(t testing.TB, respond func(n int, w http.ResponseWriter, r *http.Request)) *Collector {
	c := New(t, respond)
	c.Start()
	return c
}

// New is like Start, but leaves it to the caller to start the server.
func New(t testing.TB, respond func(n int, w http.ResponseWriter, r *http.Request)) *Collector {
	c := &Collector{t: t, respond: respond}
	c.Server = httptest.NewUnstartedServer(http.HandlerFunc(c.receive))
	t.Cleanup(func() {
		c.CloseClientConnections()
		c.Close()
	})
	return c
}

// Stall is a response that never comes.
func Stall(_ int, _ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

func (c *Collector) receive(w http.ResponseWriter, r *http.Request) {
	body, err := readBody(r)
	if err != nil {
		return // The sender was killed, or has given up.
	}
	var data tracepb.TracesData
	if err := proto.Unmarshal(body, &data); err != nil || r.Header.Get("Content-Type") != "application/x-protobuf" {
		c.t.Errorf("the collector cannot decode a body of type %q: %v", r.Header.Get("Content-Type"), err)
	}

	c.mu.Lock()
	c.posts = append(c.posts, Post{r.RequestURI, r.Header, body})
	c.spans = append(c.spans, spansOf(&data)...)
	n := len(c.posts)
	c.mu.Unlock()

	if c.respond != nil {
		c.respond(n, w, r)
	}
}

func readBody(r *http.Request) ([]byte, error) {
	if r.Header.Get("Content-Encoding") != "gzip" {
		return io.ReadAll(r.Body)
	}
	plain, err := gzip.NewReader(r.Body)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(plain)
}

func spansOf(data *tracepb.TracesData) (spans []Span) {
	for _, resource := range data.ResourceSpans {
		for _, scope := range resource.ScopeSpans {
			for _, s := range scope.Spans {
				spans = append(spans, Span{
					TraceID: hex.EncodeToString(s.TraceId), ID: hex.EncodeToString(s.SpanId), ParentID: hex.EncodeToString(s.ParentSpanId),
					Name: s.Name, IsServer: s.Kind == tracepb.Span_SPAN_KIND_SERVER,
					IsError: s.Status.GetCode() == tracepb.Status_STATUS_CODE_ERROR,
					Start:   time.Unix(0, int64(s.StartTimeUnixNano)), End: time.Unix(0, int64(s.EndTimeUnixNano)),
					Attributes: textsOf(s.Attributes), Resource: textsOf(resource.Resource.GetAttributes()),
				})
			}
		}
	}
	return spans
}

func textsOf(attributes []*commonpb.KeyValue) map[string]string {
	texts := make(map[string]string)
	for _, a := range attributes {
		texts[a.Key] = a.Value.GetStringValue()
		if n, ok := a.Value.Value.(*commonpb.AnyValue_IntValue); ok {
			texts[a.Key] = strconv.FormatInt(n.IntValue, 10)
		}
	}
	return texts
}

// Posts returns the requests so far.
func (c *Collector) Posts() []Post {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.posts)
}

// Spans returns the spans so far, including those of requests that were not accepted.
func (c *Collector) Spans() []Span {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.spans)
}

// AwaitRequest returns the first span of a request in a trace, and its children. A node sends the
// children first.
func (c *Collector) AwaitRequest(traceID string) (request Span, children []Span) {
	c.t.Helper()
	testkit.Await(c.t, "the collector has a request of trace "+traceID, func() bool {
		spans := c.Spans()
		i := slices.IndexFunc(spans, func(s Span) bool { return s.TraceID == traceID && s.IsServer })
		if i < 0 {
			return false
		}
		request = spans[i]
		children = slices.DeleteFunc(spans, func(s Span) bool { return s.ParentID != request.ID })
		return true
	})
	return request, children
}
