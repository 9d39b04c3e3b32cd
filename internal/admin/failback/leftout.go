package failback

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/transport"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	// probeTimeout limits one round of questions to the members.
	probeTimeout = 3 * time.Second
	// electionWait is how long members that have just lost their leader get to elect another.
	electionWait   = 8 * time.Second
	electionPause  = 200 * time.Millisecond
	maxHealthBytes = 1 << 20
)

// A LeaderSearch asks the members that a recovery would leave out whether they have a leader. It
// uses the public part of /health, because the operator may have no credentials on that machine.
type LeaderSearch struct {
	ClusterID string
	Members   raft.Membership
	LeftOut   []raft.Member
	// Certificate is presented to members that require a client certificate. It may be empty.
	Certificate tls.Certificate
}

// An Objection names a member whose cluster may still serve.
type Objection struct {
	Member raft.Member
	Leader uint64 // 0 if the member runs, but could not be asked
}

// A sighting is the result of asking one member. It is zero for a member that is down.
type sighting struct {
	Status    string `json:"status"`
	Role      string `json:"role"`
	Leader    uint64 `json:"leader"`
	isUnasked bool   // the member seems to run, but its health could not be read
	isForeign bool   // a node of another cluster has responded
}

// Run returns nil if no member that can be reached has a leader. It fails only if ctx ends.
func (s *LeaderSearch) Run(ctx context.Context) (*Objection, error) {
	deadline := time.Now().Add(electionWait)
	for {
		seen := make([]sighting, len(s.LeftOut))
		var asked sync.WaitGroup
		for i, m := range s.LeftOut {
			asked.Go(func() { seen[i] = s.askMember(ctx, m) })
		}
		asked.Wait()
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		objection, isFinal := s.evaluate(seen)
		if isFinal || time.Now().After(deadline) {
			return objection, nil
		}
		time.Sleep(electionPause)
	}
}

// evaluate interprets one sighting for each of LeftOut. The result is not final while an election
// may change it.
func (s *LeaderSearch) evaluate(seen []sighting) (_ *Objection, isFinal bool) {
	var follower, unasked *Objection
	votes := map[uint64]bool{}
	for i, m := range s.LeftOut {
		switch {
		case seen[i].Role == "leader":
			return &Objection{m, seen[i].Leader}, true
		case seen[i].Leader != 0:
			follower = &Objection{m, seen[i].Leader}
		case seen[i].isUnasked:
			unasked = &Objection{Member: m}
		}
		votes[m.ID] = seen[i].Status != "" && seen[i].Status != "failed"
	}
	if follower != nil {
		// The leader may have died a moment ago, or only be out of this machine's reach.
		return follower, false
	}
	canElect := s.Members.Tally(votes) == raft.VoteWon
	return unasked, !canElect
}

// askMember tries both schemes, because the membership does not record whether a member uses TLS.
// The Raft port reveals a running member whose HTTP address is unknown or out of reach.
func (s *LeaderSearch) askMember(ctx context.Context, m raft.Member) sighting {
	ctx, cancel := dial.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var plain, secure sighting
	var cluster string
	var hasSecureRaft bool
	var asked sync.WaitGroup
	if m.HTTPAddr != "" {
		asked.Go(func() { plain = s.readHealth(ctx, "http://"+m.HTTPAddr) })
		asked.Go(func() { secure = s.readHealth(ctx, "https://"+m.HTTPAddr) })
	}
	asked.Go(func() { cluster = readClusterID(ctx, m.RaftAddr) })
	asked.Go(func() { hasSecureRaft = speaksTLS(ctx, m.RaftAddr) })
	asked.Wait()
	switch {
	case plain.Status != "":
		return plain
	case secure.Status != "":
		return secure
	case cluster != "":
		return sighting{isUnasked: cluster == s.ClusterID}
	case plain.isForeign, secure.isForeign:
		return sighting{}
	}
	// With TLS, a Raft port names its cluster only to a member.
	return sighting{isUnasked: secure.isUnasked || hasSecureRaft}
}

func (s *LeaderSearch) readHealth(ctx context.Context, url string) sighting {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url+"/health", nil)
	if err != nil {
		return sighting{}
	}
	var wantsCertificate atomic.Bool
	direct := &http.Transport{DialContext: dial.Dialer{}.DialContext, DisableKeepAlives: true, TLSClientConfig: &tls.Config{
		// The request carries no secret, and a response can only prevent the recovery. With
		// verification, a missing CA file would make a healthy cluster look lost.
		InsecureSkipVerify: true,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			wantsCertificate.Store(true)
			return &s.Certificate, nil
		},
	}}
	response, err := direct.RoundTrip(request)
	if err != nil {
		return sighting{isUnasked: wantsCertificate.Load()}
	}
	defer response.Body.Close()
	if tag := response.Header.Get(identity.ClusterTagHeader); tag != identity.ClusterTag(s.ClusterID) {
		// A node that has no cluster yet sends no tag, but unlike a proxy's error page it has a role.
		var other sighting
		_ = json.NewDecoder(io.LimitReader(response.Body, maxHealthBytes)).Decode(&other)
		return sighting{isForeign: tag != "" || other.Role != ""}
	}
	var seen sighting
	if err := json.NewDecoder(io.LimitReader(response.Body, maxHealthBytes)).Decode(&seen); err != nil {
		return sighting{isUnasked: true}
	}
	return seen
}

// readClusterID returns the cluster of the node at a Raft address. It returns "" if there is no
// node, or if the port requires TLS.
func readClusterID(ctx context.Context, addr string) string {
	conn, err := dial.TCP(ctx, addr)
	if err != nil {
		return ""
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	host, _, err := transport.Visit(conn)
	if err != nil || host.Cluster == (raft.ClusterID{}) {
		return ""
	}
	return host.Cluster.String()
}

// speaksTLS reports whether a server presents a certificate at addr. Nothing is sent to it.
func speaksTLS(ctx context.Context, addr string) bool {
	errPresented := errors.New("the server has presented a certificate")
	conn, err := dial.TCP(ctx, addr)
	if err != nil {
		return false
	}
	defer conn.Close()
	host, _, _ := net.SplitHostPort(addr) // validated by the dial
	secure := tls.Client(conn, &tls.Config{ServerName: host, InsecureSkipVerify: true,
		VerifyConnection: func(tls.ConnectionState) error { return errPresented }})
	return errors.Is(secure.HandshakeContext(ctx), errPresented)
}
