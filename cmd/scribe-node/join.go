package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// Backoff between join attempts, and the interval at which failures are logged.
const (
	joinMinWait     = 200 * time.Millisecond
	joinMaxWait     = 5 * time.Second
	joinTimeout     = 40 * time.Second // per attempt; longer than the member's own timeout
	joinLogInterval = 10 * time.Second
)

// A joiner asks a member to add this node to its cluster.
type joiner struct {
	endpoint  string     // the member currently in use
	contacts  []*contact // all candidates
	tries     int
	tls       client.CredentialSource // for an https endpoint
	key       string                  // access key; empty for an unprotected ledger
	inClear   bool                    // the key may be sent without TLS
	needsKeys bool                    // the node may join only a ledger that has access keys
	member    client.NewMember
	instance  uint64 // instance ID of the new data directory
	logger    *slog.Logger
	sleep     func(context.Context, time.Duration) error // backoff.Sleep, except in tests
}

// joinKey returns the access key for the join request, or "". Its file may be missing once the node
// has joined, because removing that key from the machine is good practice.
func joinKey(c config.Config) (string, error) {
	file := c.Cluster.JoinKeyFile
	if file == "" {
		return c.Cluster.JoinKey.Reveal(), nil
	}
	if isMissing(file) && hasCluster(c.Node.DataDir) {
		return "", nil
	}

	key, err := client.ReadKey(file)
	if err != nil {
		return "", &config.Error{Source: "configuration", Key: "cluster.join_key_file", Problem: err.Error()}
	}
	return key, nil
}

// hasCluster reports whether a data directory belongs to a cluster.
func hasCluster(dir string) bool {
	cluster, err := identity.ClusterOf(vfs.NewOS(), dir)
	return err == nil && cluster != ""
}

func newJoiner(c config.Config, a *addresses, logger *slog.Logger) (*joiner, error) {
	contacts, err := joinContacts(c, a.advertiseHTTP, a.http.Addr().String())
	if err != nil {
		return nil, err
	}
	if len(contacts) == 0 {
		return nil, selfJoinError()
	}
	endpoint := contacts[0].endpoint
	if config.Loopback(a.advertiseRaft) && !config.Loopback(hostOf(endpoint)) {
		logger.Warn("advertising a loopback raft address; if the members are on other machines, set "+
			"network.raft_addr (--raft-listen)", "raft_addr", a.advertiseRaft)
	}
	secure, err := joinTLS(c)
	if err != nil {
		return nil, err
	}
	key, err := joinKey(c)
	if err != nil {
		return nil, err
	}
	return &joiner{endpoint: endpoint, contacts: contacts, tls: secure, key: key, inClear: c.Cluster.JoinKeyClear, logger: logger, sleep: backoff.Sleep,
		instance: randomInstance(), member: client.NewMember{NodeID: c.Node.ID, RaftAddr: a.advertiseRaft, HTTPAddr: a.advertiseHTTP, Learner: c.Cluster.Learner,
			Region: c.Node.Region}}, nil
}

// explainJoin converts an error from creating the join client into a configuration error.
func explainJoin(err error) error {
	if errors.Is(err, client.ErrKeyInClear) {
		return &config.Error{Source: "configuration", Key: "cluster.join",
			Problem: err.Error() + "; use https://, or set cluster.join_key_in_clear"}
	}
	return &config.Error{Source: "configuration", Key: "cluster.join", Problem: err.Error()}
}

// hostOf returns the host and port of a URL.
func hostOf(endpoint string) string {
	u, err := url.Parse(endpoint)
	if err != nil {
		return ""
	}
	return u.Host
}

// joinCluster retries until the cluster accepts or rejects this node, or ctx is done. Transient
// failures, such as an unresponsive member or a missing leader, are retried. Already being a member
// is not an error.
func (j *joiner) joinCluster(ctx context.Context) (*datadir.JoinInfo, error) {
	j.logger.Info("joining", "at", j.contactList(), "as", j.member.NodeID, "raft_addr", j.member.RaftAddr, "http_addr", j.member.HTTPAddr,
		"learner", j.member.Learner)
	as := j.member
	as.Instance = fmt.Sprintf("%016x", j.instance)
	var logged time.Time
	for wait := joinMinWait; ; wait = min(2*wait, joinMaxWait) {
		m, err := j.requestJoin(ctx, as)
		if err == nil {
			j.member.NodeID = cmp.Or(as.NodeID, m.NodeID)
			return j.buildJoinInfo(m)
		}
		if errors.Is(err, errJoinsUnprotected) {
			return nil, err
		}
		var answer *client.Error
		if errors.As(err, &answer) && answer.Status < 500 && answer.Status != 429 {
			advice := ""
			if answer.Code == client.CodeUnauthenticated || answer.Code == client.CodeForbidden {
				advice = "; pass a file with an operator or admin key with --join-key-file"
			}
			if as.NodeID == 0 {
				return nil, fmt.Errorf("%s rejected this node's join request: %w%s", j.endpoint, err, advice)
			}
			return nil, fmt.Errorf("%s rejected the request to join as node %d: %w%s", j.endpoint, as.NodeID, err, advice)
		}
		if errors.As(err, new(*client.ProtocolError)) {
			return nil, fmt.Errorf("%s is not a member of a ledger cluster: %w", j.endpoint, err)
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if time.Since(logged) >= joinLogInterval {
			logged = time.Now()
			j.logger.Warn("cannot join yet; retrying", "at", j.contactList(), "error", err,
				"advice", "check that cluster.join names the HTTP port of a running member, not its Raft port")
		}
		if err := j.sleep(ctx, wait); err != nil {
			return nil, err
		}
	}
}

// contactList returns the candidates' endpoints, for messages.
func (j *joiner) contactList() string {
	var all []string
	for _, c := range j.contacts {
		all = append(all, c.endpoint)
	}
	return strings.Join(all, ", ")
}

// requestJoin sends one join request.
func (j *joiner) requestJoin(ctx context.Context, as client.NewMember) (client.Membership, error) {
	if len(j.contacts) > 1 {
		if err := j.chooseMember(ctx); err != nil {
			return client.Membership{}, err
		}
	}
	if j.needsKeys {
		if err := j.checkMemberHasKeys(ctx); err != nil {
			return client.Membership{}, err
		}
	}
	// The client follows no redirects. It makes one round, because joinCluster does the backoff and
	// logging.
	c, err := client.New([]string{j.endpoint}, client.Options{Rounds: 1, AttemptTimeout: joinTimeout, Credentials: j.tls, Key: j.key,
		KeyInClear: j.inClear})
	if err != nil {
		return client.Membership{}, err
	}
	defer c.CloseIdleConnections()
	return c.Join(ctx, as)
}

// chooseMember rotates through the contacts that are cluster members. A join request can take long
// to time out, so it skips nodes that are down or have no cluster.
func (j *joiner) chooseMember(ctx context.Context) error {
	refreshContacts(ctx, j.contacts)
	var members, others []string
	for _, c := range j.contacts {
		var refusal *client.Error
		switch {
		case c.err == nil && c.status.ClusterID != "", errors.As(c.err, &refusal) && refusal.Status != http.StatusNotFound:
			members = append(members, c.endpoint)
		case c.err == nil:
			others = append(others, c.endpoint+" does not belong to a cluster yet")
		default:
			others = append(others, c.err.Error())
		}
	}
	if len(members) == 0 {
		return fmt.Errorf("no member responded (%s); to bootstrap a ledger from new nodes, use cluster.expect", strings.Join(others, "; "))
	}
	j.endpoint = members[j.tries%len(members)]
	j.tries++
	return nil
}

func (j *joiner) buildJoinInfo(m client.Membership) (*datadir.JoinInfo, error) {
	if _, err := raft.ParseClusterID(m.ClusterID); err != nil {
		return nil, fmt.Errorf("%s returned invalid cluster id %q: %w", j.endpoint, m.ClusterID, err)
	}
	info := &datadir.JoinInfo{ClusterID: m.ClusterID, LedgerID: m.LedgerID, Instance: j.instance}
	for _, x := range m.Members {
		info.Members = append(info.Members, nodeapi.View{NodeID: x.NodeID, RaftAddr: x.RaftAddr, HTTPAddr: x.HTTPAddr})
	}
	j.logger.Info("joined cluster", "cluster", m.ClusterID, "members", len(m.Members))
	return info, nil
}
