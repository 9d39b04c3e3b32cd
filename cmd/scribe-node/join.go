package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// The waits between two tries to join, and how often a wait is logged.
const (
	joinMinWait = 200 * time.Millisecond
	joinMaxWait = 5 * time.Second
	joinTimeout = 40 * time.Second // of one try: longer than a member takes to give up
	joinLogs    = 10 * time.Second
)

// joiner asks a member to take this node in.
type joiner struct {
	endpoint string     // the one that is asked
	contacts []*contact // all that may be
	tries    int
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

func newJoiner(c config.Config, a *addresses, logger *slog.Logger) (*joiner, error) {
	contacts, err := joinContacts(c, a.tellHTTP, a.http.Addr().String())
	if err != nil {
		return nil, err
	}
	if len(contacts) == 0 {
		return nil, joinsItself()
	}
	endpoint := contacts[0].endpoint
	if config.Loopback(a.tellRaft) && !config.Loopback(hostOf(endpoint)) {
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
	return &joiner{endpoint: endpoint, contacts: contacts, tls: secure, key: key, inClear: c.Cluster.JoinKeyClear, logger: logger, sleep: pause,
		instance: drawInstance(), as: client.NewMember{NodeID: c.Node.ID, RaftAddr: a.tellRaft, HTTPAddr: a.tellHTTP, Learner: c.Cluster.Learner,
			Region: c.Node.Region}}, nil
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

// join asks until the cluster has taken this node in, has refused it, or ctx ends. What may pass is tried again: a
// member that does not answer, a cluster without a leader. To be a member already is no refusal.
func (j *joiner) join(ctx context.Context) (*node.JoinInfo, error) {
	j.logger.Info("joining", "at", j.where(), "as", j.as.NodeID, "raft_addr", j.as.RaftAddr, "http_addr", j.as.HTTPAddr,
		"learner", j.as.Learner)
	as := j.as
	as.Instance = fmt.Sprintf("%016x", j.instance)
	var logged time.Time
	for wait := joinMinWait; ; wait = min(2*wait, joinMaxWait) {
		m, err := j.ask(ctx, as)
		if err == nil {
			j.as.NodeID = cmp.Or(as.NodeID, m.NodeID)
			return j.accepted(m)
		}
		var answer *client.Error
		if errors.As(err, &answer) && answer.Status == http.StatusBadRequest && as.Region != "" {
			as.Region = "" // a member of an earlier version knows no regions
			continue
		}
		if errors.As(err, &answer) && answer.Status == http.StatusBadRequest && as.NodeID == 0 {
			as.NodeID = config.Default().Node.ID // a member of an earlier version chooses no id
			continue
		}
		if errors.As(err, &answer) && answer.Status == http.StatusBadRequest && as.Instance != "" {
			as.Instance = "" // a member of an earlier version refuses a join that names one
			continue
		}
		if errors.As(err, &answer) && answer.Status < 500 && answer.Status != 429 {
			advice := ""
			if answer.Code == client.CodeUnauthenticated || answer.Code == client.CodeForbidden {
				advice = "; name a file with the key of an operator or admin by --join-key-file"
			}
			if answer.Status == http.StatusConflict && as.NodeID != j.as.NodeID {
				advice = "; members of an older version give out no ids, so set node.id to a free one"
			}
			if as.NodeID == 0 {
				return nil, fmt.Errorf("%s refuses to let this node join: %w%s", j.endpoint, err, advice)
			}
			return nil, fmt.Errorf("%s refuses to let this node join as node %d: %w%s", j.endpoint, as.NodeID, err, advice)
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
			j.logger.Warn("cannot join yet, trying again", "at", j.where(), "error", err)
		}
		if err := j.sleep(ctx, wait); err != nil {
			return nil, err
		}
	}
}

// where names all that may be asked.
func (j *joiner) where() string {
	var all []string
	for _, c := range j.contacts {
		all = append(all, c.endpoint)
	}
	return strings.Join(all, ", ")
}

// ask asks one member once.
func (j *joiner) ask(ctx context.Context, as client.NewMember) (client.Membership, error) {
	if len(j.contacts) > 1 {
		if err := j.choose(ctx); err != nil {
			return client.Membership{}, err
		}
	}
	// The client follows no redirects. One round: the waits between tries are made by join, and logged.
	c, err := client.New([]string{j.endpoint}, client.Options{Rounds: 1, AttemptTimeout: joinTimeout, TLS: j.tls, Key: j.key,
		KeyInClear: j.inClear})
	if err != nil {
		return client.Membership{}, err
	}
	defer c.CloseIdleConnections()
	return c.Join(ctx, as)
}

// choose takes the members of the list in turn. A join may take long, so it is not asked of a node that is down or empty.
func (j *joiner) choose(ctx context.Context) error {
	askAll(ctx, j.contacts)
	var members, others []string
	for _, c := range j.contacts {
		var refusal *client.Error
		switch {
		case c.err == nil && c.status.ClusterID != "", errors.As(c.err, &refusal) && refusal.Status != http.StatusNotFound:
			members = append(members, c.endpoint)
		case c.err == nil:
			others = append(others, c.endpoint+" belongs to no cluster yet")
		default:
			others = append(others, c.err.Error())
		}
	}
	if len(members) == 0 {
		return fmt.Errorf("no member answers (%s); nodes that are all new found a ledger with cluster.expect", strings.Join(others, "; "))
	}
	j.endpoint = members[j.tries%len(members)]
	j.tries++
	return nil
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
		info.Members = append(info.Members, nodeapi.View{NodeID: x.NodeID, RaftAddr: x.RaftAddr, HTTPAddr: x.HTTPAddr})
	}
	j.logger.Info("the cluster has taken this node in", "cluster", m.ClusterID, "members", len(m.Members))
	return info, nil
}
