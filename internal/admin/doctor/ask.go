package doctor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
)

const (
	maxNodes         = 128
	maxResponseBytes = 16 << 20
)

// Options configures the requests to nodes.
type Options struct {
	Client client.Options
	// CanSendKey reports whether Client.Key may be sent to a URL. It is required if there is a key.
	CanSendKey func(url string) bool
	// Timeout applies separately to the direct requests of Ask and to its relayed requests. In
	// Pack, it limits each node's requests, apart from the CPU profile. It is required.
	Timeout time.Duration
	// TLSAdvice, if set, returns advice to append to a TLS error, or "" for other errors.
	TLSAdvice func(error) string
	// CPUSeconds is the duration of Pack's CPU profiles; 0 disables them.
	CPUSeconds int
}

// withheldText explains why a node has given only the public part of its health.
const withheldText = "the access key was not sent to this address, because it is not among the endpoints and " +
	"--ca-file does not verify it, and no other member relayed the request"

// newClient returns a client for one node. The client has no access key if n.Withheld is set, or if
// the key would cross the network without TLS, in which case withheld is true.
func (o Options) newClient(n *Node) (c *client.Client, withheld bool, err error) {
	opts, url := o.Client, cmp.Or(n.relay, n.URL)
	if n.Withheld {
		opts.Key = ""
	}
	opts.Rounds, opts.MaxResponseBytes = 1, maxResponseBytes
	if c, err = client.New([]string{url}, opts); errors.Is(err, client.ErrKeyInClear) {
		opts.Key, withheld = "", true
		c, err = client.New([]string{url}, opts)
	}
	return c, withheld, err
}

// Ask queries all endpoints concurrently. It also queries each member as soon as a response names
// that member, so a hanging node does not delay the others. Members that must not get the access
// key are then queried through the other members.
func Ask(outer context.Context, endpoints []string, o Options) []Node {
	ctx, cancel := dial.WithTimeout(outer, o.Timeout)
	defer cancel()
	var (
		mu    sync.Mutex // guards the slice, not the nodes in it
		nodes []*Node
		asked sync.WaitGroup
		visit func(urls []string)
	)
	visit = func(urls []string) {
		mu.Lock()
		defer mu.Unlock()
		for _, url := range urls {
			n := &Node{URL: strings.TrimRight(strings.TrimSpace(url), "/")}
			if len(nodes) < maxNodes && !slices.ContainsFunc(nodes, func(other *Node) bool { return other.URL == n.URL }) {
				n.Withheld = o.Client.Key != "" && !o.CanSendKey(n.URL)
				nodes = append(nodes, n)
				asked.Go(func() { o.queryNode(ctx, n, visit) })
			}
		}
	}
	visit(endpoints)
	asked.Wait()
	o.relayWithheld(outer, nodes)
	out := make([]Node, len(nodes))
	for i, n := range nodes {
		out[i] = *n
	}
	return out
}

// queryNode fills in n and passes the members' addresses to visit.
func (o Options) queryNode(ctx context.Context, n *Node, visit func([]string)) {
	c, withheld, err := o.newClient(n)
	if err != nil {
		n.Failure = err.Error()
		return
	}
	defer c.CloseIdleConnections()
	body, err := c.Document(ctx, "/health")
	if err != nil {
		n.Failure, n.Barred = o.explainFailure(err, withheld)
		return
	}
	if json.Unmarshal(body, &n.Health) != nil || n.Health == nil || n.Health.Status == "" || n.Health.Role == "" {
		n.Health, n.Failure = nil, "the response is not from a Scribe node"
		return
	}
	if n.Withheld {
		return
	}
	if n.Status, err = c.Status(ctx); err != nil {
		n.Failure, n.Barred = o.explainFailure(err, withheld)
		return
	}
	// Query the node's own address too: the endpoint may be a load balancer that sends each request
	// to a different node.
	scheme, _, _ := strings.Cut(n.URL, "://")
	for _, m := range n.Status.Members {
		if m.HTTPAddr != "" {
			visit([]string{scheme + "://" + m.HTTPAddr})
		}
	}
	if metrics, err := c.Document(ctx, "/metrics/prometheus"); err == nil {
		n.FreeBytes, n.ReserveBytes = ParseGauge(metrics, "scribe_node_disk_free_bytes"), ParseGauge(metrics, "scribe_node_disk_reserve_bytes")
	}
	if n.Status.Level >= terms.Level {
		n.UndecidedBooks = listUndecidedBooks(ctx, c)
	}
}

// listUndecidedBooks returns the records prefixes of the books without decided_by, or nil if the node does not
// list its books. Other checks report such a node.
func listUndecidedBooks(ctx context.Context, c *client.Client) (records []string) {
	var list struct {
		Books []accounts.Book `json:"books"`
	}
	// A node without a leader must not delay the diagnosis.
	body, err := c.Document(ctx, "/v1/accounts?consistency=stale")
	if err != nil || json.Unmarshal(body, &list) != nil {
		return nil
	}

	for _, book := range list.Books {
		if !book.IsDecidedByNode() {
			records = append(records, book.Records)
		}
	}
	return records
}

// explainFailure describes a failed request and reports whether the access key or TLS caused it.
func (o Options) explainFailure(err error, withheld bool) (text string, barred bool) {
	var answer *client.Error
	var proxied *dial.ProxyError
	switch refused := errors.As(err, &answer); {
	case refused && answer.Status == http.StatusUnauthorized && withheld:
		return "the access key was not sent because the connection has no TLS; use https://, or --key-in-clear", true
	case refused && answer.Status == http.StatusUnauthorized:
		return "no valid access key was given; pass a maintainer, operator or admin key with --access-key-file", true
	case refused && answer.Code == client.CodeForbidden: // A proxy's 403 has no code.
		return "the access key's role is insufficient; pass a maintainer, operator or admin key with --access-key-file", true
	case o.TLSAdvice != nil && o.TLSAdvice(err) != "":
		return err.Error() + o.TLSAdvice(err), true
	case errors.As(err, &proxied):
		text, barred = o.explainFailure(proxied.Err, withheld)
		return text + " (" + proxied.Proxy + ")", barred
	case errors.Is(err, context.DeadlineExceeded):
		return "no response within " + o.Timeout.String(), false
	case refused:
		return strings.TrimSpace(fmt.Sprintf("it returned %d %s", answer.Status, answer.Detail)), false
	}
	for errors.Unwrap(err) != nil { // the outer errors repeat the address
		err = errors.Unwrap(err)
	}
	return err.Error(), false
}

// ParseGauge returns the value of a metric, whose name includes any labels, or 0 if it is missing.
func ParseGauge(metrics []byte, name string) uint64 {
	_, rest, _ := strings.Cut(string(metrics), "\n"+name+" ")
	text, _, _ := strings.Cut(rest, "\n")
	value, _ := strconv.ParseFloat(text, 64)
	return uint64(max(value, 0))
}

// distinctNodes returns each responding node once, preferring the response from its own address.
func distinctNodes(nodes []Node) (out []*Node) {
	for i := range nodes {
		n := &nodes[i]
		if n.Health == nil || (n.Withheld && slices.ContainsFunc(nodes, func(o Node) bool {
			return o.Health != nil && !o.Withheld && o.Health.NodeID == n.Health.NodeID
		})) {
			continue
		}
		at := slices.IndexFunc(out, func(o *Node) bool {
			return n.cluster() != "" && o.cluster() == n.cluster() && o.Health.NodeID == n.Health.NodeID && n.Health.NodeID != 0
		})
		if at < 0 {
			out = append(out, n)
		} else if n.isAt(n.memberByID(n.Health.NodeID).HTTPAddr) {
			out[at] = n
		}
	}
	return out
}

func (n *Node) isAt(addr string) bool { return strings.HasSuffix(n.URL, "://"+addr) }

// memberByID returns this node's view of a member, or the zero value.
func (n *Node) memberByID(id uint64) client.Member {
	if n.Status != nil {
		for _, m := range n.Status.Members {
			if m.NodeID == id {
				return m
			}
		}
	}
	return client.Member{}
}
