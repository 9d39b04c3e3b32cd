package doctor

import (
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
)

const (
	maxNodes       = 128
	maxAnswerBytes = 16 << 20
)

// Options say how nodes are asked.
type Options struct {
	Client client.Options
	// Timeout bounds all of Ask, and in Pack the parts of each node beside its CPU profile. It has no default.
	Timeout time.Duration
	// TLSAdvice is appended to a failure of TLS, and returns "" for other errors. Default: none.
	TLSAdvice func(error) string
	// CPUSeconds is the length of Pack's CPU profiles; 0 for none.
	CPUSeconds int
}

// dial makes a client of one node. Where the key must not go, the client has none, and withheld says so.
func (o Options) dial(url string) (c *client.Client, withheld bool, err error) {
	opts := o.Client
	opts.Rounds, opts.MaxResponseBytes = 1, maxAnswerBytes
	if c, err = client.New([]string{url}, opts); errors.Is(err, client.ErrKeyInClear) {
		opts.Key, withheld = "", true
		c, err = client.New([]string{url}, opts)
	}
	return c, withheld, err
}

// Ask asks all endpoints at once, and each member as soon as an answer names it, so that a node which hangs holds up no other.
func Ask(ctx context.Context, endpoints []string, o Options) []Node {
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	var (
		mu    sync.Mutex // guards the list, and not its nodes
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
				nodes = append(nodes, n)
				asked.Go(func() { o.ask(ctx, n, visit) })
			}
		}
	}
	visit(endpoints)
	asked.Wait()
	out := make([]Node, len(nodes))
	for i, n := range nodes {
		out[i] = *n
	}
	return out
}

// ask fills in one node, and passes on where it has the other members.
func (o Options) ask(ctx context.Context, n *Node, visit func([]string)) {
	c, withheld, err := o.dial(n.URL)
	if err != nil {
		n.Failure = err.Error()
		return
	}
	defer c.CloseIdleConnections()
	body, err := c.Document(ctx, "/health")
	if err != nil {
		n.Failure, n.Barred = o.explain(err, withheld)
		return
	}
	if json.Unmarshal(body, &n.Health) != nil || n.Health == nil || n.Health.Status == "" || n.Health.Role == "" {
		n.Health, n.Failure = nil, "its answer is not that of a node"
		return
	}
	if n.Status, err = c.Status(ctx); err != nil {
		n.Failure, n.Barred = o.explain(err, withheld)
		return
	}
	// The node's own address is asked too: the endpoint may be a load balancer, which gives each request to another node.
	scheme, _, _ := strings.Cut(n.URL, "://")
	for _, m := range n.Status.Members {
		if m.HTTPAddr != "" {
			visit([]string{scheme + "://" + m.HTTPAddr})
		}
	}
	if metrics, err := c.Document(ctx, "/metrics/prometheus"); err == nil {
		n.FreeBytes, n.ReserveBytes = gauge(metrics, "scribe_node_disk_free_bytes"), gauge(metrics, "scribe_node_disk_reserve_bytes")
	}
}

// explain says why a request has failed, and whether for its key or TLS.
func (o Options) explain(err error, withheld bool) (text string, barred bool) {
	var answer *client.Error
	switch refused := errors.As(err, &answer); {
	case refused && answer.Status == http.StatusUnauthorized && withheld:
		return "the key would cross the network without TLS, and was not sent; use https://, or --key-in-clear", true
	case refused && answer.Status == http.StatusUnauthorized:
		return "no valid key was given; give an operator's or an admin's with --key-from", true
	case refused && answer.Status == http.StatusForbidden:
		return "the key's role is too small; give an operator's or an admin's with --key-from", true
	case o.TLSAdvice != nil && o.TLSAdvice(err) != "":
		return err.Error() + o.TLSAdvice(err), true
	case errors.Is(err, context.DeadlineExceeded):
		return "no answer within " + o.Timeout.String(), false
	case refused:
		return strings.TrimSpace(fmt.Sprintf("it answers %d %s", answer.Status, answer.Detail)), false
	}
	for errors.Unwrap(err) != nil { // the outer ones repeat the address
		err = errors.Unwrap(err)
	}
	return err.Error(), false
}

// gauge returns the value of a metric without labels; 0 where there is none.
func gauge(metrics []byte, name string) uint64 {
	_, rest, _ := strings.Cut(string(metrics), "\n"+name+" ")
	text, _, _ := strings.Cut(rest, "\n")
	value, _ := strconv.ParseFloat(text, 64)
	return uint64(max(value, 0))
}

// distinct returns the nodes that have answered, each once, with the answer from its own address where there is one.
func distinct(nodes []Node) (out []*Node) {
	for i := range nodes {
		n := &nodes[i]
		if n.Health == nil {
			continue
		}
		at := slices.IndexFunc(out, func(o *Node) bool {
			return n.cluster() != "" && o.cluster() == n.cluster() && o.Health.NodeID == n.Health.NodeID && n.Health.NodeID != 0
		})
		if at < 0 {
			out = append(out, n)
		} else if n.isAt(n.member(n.Health.NodeID).HTTPAddr) {
			out[at] = n
		}
	}
	return out
}

func (n *Node) isAt(addr string) bool { return strings.HasSuffix(n.URL, "://"+addr) }

// member returns a member as this node sees it; the zero one where it does not.
func (n *Node) member(id uint64) client.Member {
	if n.Status != nil {
		for _, m := range n.Status.Members {
			if m.NodeID == id {
				return m
			}
		}
	}
	return client.Member{}
}
