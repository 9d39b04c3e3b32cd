package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/config"
	"github.com/scribe-ledger/scribe/identity"
	"github.com/scribe-ledger/scribe/member"
	"github.com/scribe-ledger/scribe/node"
	"github.com/scribe-ledger/scribe/raft"
)

// The waits between two tries to join, and how often a wait is logged.
const (
	joinMinWait = 200 * time.Millisecond
	joinMaxWait = 5 * time.Second
	joinTimeout = 40 * time.Second // of one try: longer than a member takes to give up
	joinLogs    = 10 * time.Second
	// joinedTimeout is how long a member has to say of which cluster it is to a node that has joined one already.
	joinedTimeout = time.Second
)

// joiner asks a member to take this node in.
type joiner struct {
	endpoint string
	tls      *tls.Config // for an https endpoint
	key      string      // of the ledger; empty where it takes none
	inClear  bool        // the key may go there without TLS
	as       client.NewMember
	instance uint64 // of the directory that is to be made
	logger   *slog.Logger
	sleep    func(context.Context, time.Duration) error // pause, but in tests
}

// joinKey is the key that the member to join is shown; empty for none.
func joinKey(c config.Cluster) (string, error) {
	if c.JoinKeyFile == "" {
		return c.JoinKey.Reveal(), nil
	}
	key, err := client.ReadKey(c.JoinKeyFile)
	if err != nil {
		return "", &config.Error{Source: "configuration", Key: "cluster.join_key_file", Problem: err.Error()}
	}
	return key, nil
}

// joinEndpoint is the URL of whom a node is told to join. An address alone is that of a member which serves as this node does.
func joinEndpoint(c config.Config) string {
	if endpoint := c.Cluster.Join; strings.Contains(endpoint, "://") {
		return endpoint
	}
	if c.TLS.On() {
		return "https://" + c.Cluster.Join
	}
	return "http://" + c.Cluster.Join
}

// checkJoined refuses a data directory of one cluster where a member of another is named to be joined. A start must not
// depend on others, so one that does not say of which cluster it is passes.
func checkJoined(of config.Config, cluster string) error {
	endpoint := joinEndpoint(of)
	secure, err := joinTLS(of)
	if err != nil {
		return err
	}
	var key string
	if file := of.Cluster.JoinKeyFile; file == "" || !isGone(file) { // a member needs it no more
		if key, err = joinKey(of.Cluster); err != nil {
			return err
		}
	}
	c, err := client.New([]string{endpoint}, client.Options{Rounds: 1, AttemptTimeout: joinedTimeout, TLS: secure, Key: key,
		KeyInClear: of.Cluster.JoinKeyClear})
	if err != nil {
		return explainJoin(err)
	}
	defer c.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(context.Background(), joinedTimeout)
	defer cancel()
	st, err := c.Status(ctx)
	if err != nil || st.ClusterID == "" || st.ClusterID == cluster {
		return nil //nolint:nilerr // a member that is down is no reason not to start
	}
	return &config.Error{Source: "configuration", Key: "cluster.join", Problem: fmt.Sprintf("%s is of cluster %s, and the data "+
		"directory %s belongs to a node of cluster %s; use a directory of its own to join, or leave cluster.join out",
		endpoint, st.ClusterID, of.Node.DataDir, cluster)}
}

func newJoiner(c config.Config, a *addresses, logger *slog.Logger) (*joiner, error) {
	endpoint := joinEndpoint(c)
	if at := hostOf(endpoint); at == a.tellHTTP || at == a.http.Addr().String() {
		return nil, joinsItself()
	}
	if ownOnly(a.tellRaft) && !ownOnly(hostOf(endpoint)) {
		logger.Warn("the members are told a raft address that only this machine reaches; if they are elsewhere, set network.raft_addr "+
			"(--raft-listen)", "raft_addr", a.tellRaft)
	}
	secure, err := joinTLS(c)
	if err != nil {
		return nil, err
	}
	key, err := joinKey(c.Cluster)
	if err != nil {
		return nil, err
	}
	return &joiner{endpoint: endpoint, tls: secure, key: key, inClear: c.Cluster.JoinKeyClear, logger: logger, sleep: pause,
		instance: uint64(identity.DrawInstance(identity.SystemRand())), as: client.NewMember{NodeID: c.Node.ID, RaftAddr: a.tellRaft, HTTPAddr: a.tellHTTP, Learner: c.Cluster.Learner}}, nil
}

// explainJoin says what to do where there can be no client of the member to join.
func explainJoin(err error) error {
	if errors.Is(err, client.ErrKeyInClear) {
		return &config.Error{Source: "configuration", Key: "cluster.join",
			Problem: err.Error() + "; use https://, or set cluster.join_key_in_clear"}
	}
	return &config.Error{Source: "configuration", Key: "cluster.join", Problem: err.Error()}
}

// hostOf is host and port of a URL.
func hostOf(endpoint string) string {
	u, err := url.Parse(endpoint)
	if err != nil {
		return ""
	}
	return u.Host
}

// ownOnly says of host:port that only the machine itself reaches it.
func ownOnly(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return false
	}
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

// join asks until the cluster has taken this node in, has refused it, or ctx ends. What may pass is tried again: a
// member that does not answer, a cluster without a leader. To be a member already is no refusal.
func (j *joiner) join(ctx context.Context) (*node.JoinInfo, error) {
	// The client follows no redirects. One round: the waits between tries are made here, and logged.
	c, err := client.New([]string{j.endpoint}, client.Options{Rounds: 1, AttemptTimeout: joinTimeout, TLS: j.tls, Key: j.key,
		KeyInClear: j.inClear})
	if err != nil {
		return nil, explainJoin(err)
	}
	defer c.CloseIdleConnections()
	j.logger.Info("joining", "at", j.endpoint, "as", j.as.NodeID, "raft_addr", j.as.RaftAddr, "http_addr", j.as.HTTPAddr,
		"learner", j.as.Learner)
	as := j.as
	as.Instance = fmt.Sprintf("%016x", j.instance)
	var logged time.Time
	for wait := joinMinWait; ; wait = min(2*wait, joinMaxWait) {
		m, err := c.Join(ctx, as)
		if err == nil {
			return j.accepted(m)
		}
		var answer *client.Error
		if errors.As(err, &answer) && answer.Status == http.StatusBadRequest && as.Instance != "" {
			as.Instance = "" // a member of an earlier version refuses a join that names one
			continue
		}
		if errors.As(err, &answer) && answer.Status < 500 && answer.Status != 429 {
			advice := ""
			if answer.Code == client.CodeUnauthenticated || answer.Code == client.CodeForbidden {
				advice = "; name a file with the key of an operator or admin by --join-key-file"
			}
			return nil, fmt.Errorf("%s refuses to let this node join as node %d: %w%s", j.endpoint, j.as.NodeID, err, advice)
		}
		var protocol *client.ProtocolError
		if errors.As(err, &protocol) {
			return nil, fmt.Errorf("%s is no member of a ledger's cluster: %w", j.endpoint, err)
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if time.Since(logged) >= joinLogs {
			logged = time.Now()
			j.logger.Warn("cannot join yet, trying again", "at", j.endpoint, "error", err)
		}
		if err := j.sleep(ctx, wait); err != nil {
			return nil, err
		}
	}
}

// pause waits for d or the end of ctx, whose cause it returns.
func pause(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (j *joiner) accepted(m client.Membership) (*node.JoinInfo, error) {
	if _, err := raft.ParseClusterID(m.ClusterID); err != nil {
		return nil, fmt.Errorf("%s answers with cluster id %q: %w", j.endpoint, m.ClusterID, err)
	}
	info := &node.JoinInfo{ClusterID: m.ClusterID, LedgerID: m.LedgerID, Instance: j.instance}
	for _, x := range m.Members {
		info.Members = append(info.Members, member.View{NodeID: x.NodeID, RaftAddr: x.RaftAddr, HTTPAddr: x.HTTPAddr})
	}
	j.logger.Info("the cluster has taken this node in", "cluster", m.ClusterID, "members", len(m.Members))
	return info, nil
}
