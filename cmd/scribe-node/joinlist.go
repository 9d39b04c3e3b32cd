package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/cluster/discovery"
	"github.com/scribe-ledger/scribe/internal/server/config"
)

// statusTimeout is how long the nodes of cluster.join have to say what they are.
const statusTimeout = time.Second

// joinEndpoints are the URLs of cluster.join, but for this node's own addresses: those of the configuration, and more. An address
// alone is that of a member which serves as this node does.
func joinEndpoints(c config.Config, own ...string) (endpoints []string) {
	own = append(own, c.Network.ListenAddr, c.Network.AdvertiseHTTP)
	for _, endpoint := range c.Cluster.JoinList() {
		switch {
		case strings.Contains(endpoint, "://"):
		case c.TLS.On():
			endpoint = "https://" + endpoint
		default:
			endpoint = "http://" + endpoint
		}
		if !slices.Contains(own, hostOf(endpoint)) {
			endpoints = append(endpoints, endpoint)
		}
	}
	return endpoints
}

// contact is a node of cluster.join, with its last answer.
type contact struct {
	endpoint string
	client   *client.Client
	status   *client.Status
	err      error
}

func joinContacts(c config.Config, own ...string) (contacts []*contact, err error) {
	o := client.Options{Rounds: 1, AttemptTimeout: statusTimeout, KeyInClear: c.Cluster.JoinKeyClear}
	if o.TLS, err = joinTLS(c); err != nil {
		return nil, err
	}
	if o.Key, err = joinKey(c.Cluster); err != nil {
		return nil, err
	}
	for _, endpoint := range joinEndpoints(c, own...) {
		to, err := client.New([]string{endpoint}, o)
		if err != nil {
			return nil, explainJoin(err)
		}
		contacts = append(contacts, &contact{endpoint: endpoint, client: to})
	}
	return contacts, nil
}

// askAll asks all contacts for their status at once.
func askAll(ctx context.Context, contacts []*contact) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for _, c := range contacts {
		wg.Go(func() {
			c.status, c.err = c.client.Status(ctx)
			c.client.CloseIdleConnections()
		})
	}
	wg.Wait()
}

// checkJoined refuses a data directory of one cluster where only members of another are named to be joined. A start must not
// depend on others, so one that does not say of which cluster it is passes.
func checkJoined(of config.Config, cluster string, own ...string) (refusal error) {
	if file := of.Cluster.JoinKeyFile; file != "" && isGone(file) { // a member needs it no more
		of.Cluster.JoinKeyFile = ""
	}
	contacts, err := joinContacts(of, own...)
	if err != nil {
		return err
	}
	askAll(context.Background(), contacts)
	for _, c := range contacts {
		if c.err != nil || c.status.ClusterID == "" || c.status.ClusterID == cluster {
			return nil //nolint:nilerr // a member that is down is no reason not to start
		}
		refusal = &config.Error{Source: "configuration", Key: "cluster.join", Problem: fmt.Sprintf("%s is of cluster %s, and the data "+
			"directory %s belongs to a node of cluster %s; use a directory of its own to join, or leave cluster.join out",
			c.endpoint, c.status.ClusterID, of.Node.DataDir, cluster)}
	}
	return refusal
}

// joinListing makes seeds of cluster.join: each node there is asked for its raft address.
func joinListing(of config.Config, raftPort uint16) (func(context.Context, *discovery.Listing), error) {
	contacts, err := joinContacts(of)
	return func(ctx context.Context, l *discovery.Listing) {
		askAll(ctx, contacts)
		for _, c := range contacts {
			c.list(l, raftPort)
		}
	}, err
}

// list adds what a contact has answered. One that asks for a key is a member, and most likely has this node's raft port.
func (c *contact) list(l *discovery.Listing, raftPort uint16) {
	var refusal *client.Error
	if errors.As(c.err, &refusal) {
		l.Blind = fmt.Sprintf("%s of cluster.join does not tell its raft address (%v); name that in discovery.seeds, or set "+
			"cluster.join_key_file", c.endpoint, c.err)
		if u, err := url.Parse(c.endpoint); err == nil {
			l.Addrs = append(l.Addrs, net.JoinHostPort(u.Hostname(), strconv.Itoa(int(raftPort))))
		}
		return
	}
	if c.err != nil || len(c.status.Members) == 0 {
		l.Unknown = append(l.Unknown, c.endpoint)
		return
	}
	if c.status.ClusterID != "" {
		l.Blind = fmt.Sprintf("%s of cluster.join belongs to cluster %s, and no member of this cluster.name has answered on its raft "+
			"port; compare cluster.name and the secret", c.endpoint, c.status.ClusterID)
	}
	for _, m := range c.status.Members {
		l.Addrs = append(l.Addrs, m.RaftAddr)
	}
}
