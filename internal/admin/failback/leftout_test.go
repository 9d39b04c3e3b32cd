package failback

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/raft"
)

func TestLeaderSearch(t *testing.T) {
	const leading = `{"status":"ok","role":"leader","leader":2}`
	mutual := &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	for name, tc := range map[string]struct {
		cluster, health string
		tls             *tls.Config
		hasCertificate  bool
		want            *Objection
	}{
		"leader":                {"ours", leading, nil, false, &Objection{Leader: 2}},
		"no leader":             {"ours", `{"status":"not_ready","role":"follower"}`, nil, false, nil},
		"another ledger":        {"theirs", leading, nil, false, nil},
		"TLS":                   {"ours", leading, &tls.Config{}, false, &Objection{Leader: 2}},
		"client certificate":    {"ours", leading, mutual, true, &Objection{Leader: 2}},
		"no client certificate": {"ours", leading, mutual, false, &Objection{}},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set(identity.ClusterTagHeader, identity.ClusterTag(tc.cluster))
				_, _ = io.WriteString(w, tc.health)
			}))
			defer server.Close()
			server.TLS = tc.tls
			if tc.tls == nil {
				server.Start()
			} else {
				server.StartTLS()
			}
			members := []raft.Member{{ID: 1, Role: raft.Voter}, {ID: 2, Role: raft.Voter, HTTPAddr: server.Listener.Addr().String()}}
			search := LeaderSearch{ClusterID: "ours", Members: raft.Membership{Members: members}, LeftOut: members[1:]}
			if tc.hasCertificate {
				search.Certificate = server.TLS.Certificates[0]
			}
			got, err := search.Run(t.Context())
			testkit.NoError(t, err)
			if (got == nil) != (tc.want == nil) || (got != nil && got.Leader != tc.want.Leader) {
				t.Errorf("got %+v, want %+v", got, tc.want)
			}
		})
	}
}

func TestOnlySecureRaftPortResponds(t *testing.T) {
	raftPort := httptest.NewTLSServer(nil)
	defer raftPort.Close()
	for health, wantsObjection := range map[string]bool{"Bad Gateway": true, `{"status":"not_ready","role":"none"}`: false} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, health) }))
		defer server.Close()
		members := []raft.Member{{ID: 1, Role: raft.Voter},
			{ID: 2, Role: raft.Voter, HTTPAddr: server.Listener.Addr().String(), RaftAddr: raftPort.Listener.Addr().String()}}
		search := LeaderSearch{ClusterID: "ours", Members: raft.Membership{Members: members}, LeftOut: members[1:]}
		if got, err := search.Run(t.Context()); err != nil || (got != nil) != wantsObjection {
			t.Errorf("with the response %q: got %+v, %v", health, got, err)
		}
	}
}
