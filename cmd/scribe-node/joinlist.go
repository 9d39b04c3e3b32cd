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
	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/internal/cluster/discovery"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/vfs"
)

// statusTimeout limits status requests to the nodes in cluster.join.
const statusTimeout = time.Second

// joinEndpoints returns the URLs in cluster.join, excluding this node's configured addresses and
// those in own. An address without a scheme gets the scheme that this node serves.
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

// A contact is a node in cluster.join and its last status response.
type contact struct {
	endpoint string
	client   *client.Client
	status   *client.Status
	err      error
}

func joinContacts(c config.Config, own ...string) (contacts []*contact, err error) {
	o := client.Options{Rounds: 1, AttemptTimeout: statusTimeout, KeyInClear: c.Cluster.JoinKeyClear}
	if o.Credentials, err = joinTLS(c); err != nil {
		return nil, err
	}
	if o.Key, err = joinKey(c); err != nil {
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

// refreshContacts fetches the status of all contacts concurrently.
func refreshContacts(ctx context.Context, contacts []*contact) {
	ctx, cancel := dial.WithTimeout(ctx, statusTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for _, c := range contacts {
		wg.Go(func() {
			c.status, c.err = c.fetchStatus(ctx)
			c.client.CloseIdleConnections()
		})
	}
	wg.Wait()
}

// fetchStatus returns the contact's status. A node that awaits access keys rejects the request, but
// its health report names its raft address during discovery.
func (c *contact) fetchStatus(ctx context.Context) (*client.Status, error) {
	status, err := c.client.Status(ctx)
	if _, rejected := errors.AsType[*client.Error](err); rejected {
		if health, err := c.client.Health(ctx); err == nil && health.RaftAddr != "" {
			return &client.Status{Members: []client.Member{{RaftAddr: health.RaftAddr}}}, nil
		}
	}
	return status, err
}

// checkJoined checks that the data directory belongs to the cluster in cluster.join. It returns an
// error only if every listed node reports a different cluster. Startup must not depend on other
// nodes, so the check passes if any contact does not report its cluster.
func checkJoined(of config.Config, cluster string, own ...string) (refusal error) {
	contacts, err := joinContacts(of, own...)
	if err != nil {
		return err
	}
	refreshContacts(context.Background(), contacts)
	for _, c := range contacts {
		if c.err != nil || c.status.ClusterID == "" || c.status.ClusterID == cluster || hasKnownMember(of.Node.DataDir, c.status.Members) {
			return nil // an unreachable member must not prevent startup
		}
		refusal = &config.Error{Source: "configuration", Key: "cluster.join", Problem: fmt.Sprintf("%s belongs to cluster %s, but the data directory %s belongs to a node of cluster %s; "+
			"use a new directory to join, or unset cluster.join",
			c.endpoint, c.status.ClusterID, of.Node.DataDir, cluster)}
	}
	return refusal
}

// hasKnownMember reports whether another cluster has a member with the ID and address of one that the
// data directory knows. That member may have lost its data and started an empty ledger. This node must
// then start, because it may have the only copy of the ledger, and its call stops the empty one.
func hasKnownMember(dir string, members []client.Member) bool {
	id, err := identity.Read(vfs.NewOS(), dir)
	return err == nil && id != nil && slices.ContainsFunc(slices.Concat(id.Contacts, id.Founding), func(known identity.Member) bool {
		return known.NodeID != id.NodeID && slices.ContainsFunc(members, func(m client.Member) bool {
			return m.NodeID == known.NodeID && m.RaftAddr == known.RaftAddr
		})
	})
}

// joinListing returns a discovery seed source that queries the nodes in cluster.join for their raft
// addresses.
func joinListing(of config.Config, raftPort uint16) (func(context.Context, *discovery.Listing), error) {
	contacts, err := joinContacts(of)
	return func(ctx context.Context, l *discovery.Listing) {
		refreshContacts(ctx, contacts)
		for _, c := range contacts {
			c.addToListing(l, raftPort)
		}
	}, err
}

// addToListing adds the contact's response to l. A contact that requires an access key is a member,
// and most likely uses the same raft port as this node.
func (c *contact) addToListing(l *discovery.Listing, raftPort uint16) {
	if errors.As(c.err, new(*client.Error)) {
		l.Blind = fmt.Sprintf("%s in cluster.join did not report its raft address (%v); add that address to "+
			"discovery.seeds, or set cluster.join_key_file", c.endpoint, c.err)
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
		l.Blind = fmt.Sprintf("%s in cluster.join belongs to cluster %s, but no member with this cluster.name "+
			"responded on its raft port; compare cluster.name and the secret", c.endpoint, c.status.ClusterID)
	}
	for _, m := range c.status.Members {
		l.Addrs = append(l.Addrs, m.RaftAddr)
	}
}
