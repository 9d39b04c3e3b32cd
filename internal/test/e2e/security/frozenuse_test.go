package security

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestKeyListShowsFrozenUse uses each frozen route on another member, and asks one member who did.
func TestKeyListShowsFrozenUse(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	leader := c.Leader()
	nodes := append([]*e2e.Peer{leader}, c.Except(leader)...)
	keys := e2e.Protect(t, e2e.ProcessesOf(nodes)...)
	keys.MustRun("index", "add", "i", "--prefix", "t/", "--field", "n")
	send := func(p *e2e.Peer, name, method, path string, body []byte) {
		keys.Use(keys.Add(name, "--role", "reader", "--prefix", "t/"))
		defer keys.Use(keys.Secret("alice"))
		for range 2 {
			p.Do(method, path, body, "Content-Type", stateproof.MediaType).WantStatus(200)
		}
	}
	get := stateproof.Request{Keys: [][]byte{[]byte("t/1")}}
	send(nodes[0], "evidence", "GET", "/v1/proof/index/i?extract=1", nil)
	send(nodes[0], "get", "POST", "/v1/proof/extract", get.Append(nil))
	send(nodes[1], "query", "GET", "/v1/proof/index/i?extract=1&view=", nil)
	send(nodes[2], "watch", "GET", "/v1/proof/changes?prefix=t/&at_least=1", nil)
	for i, name := range []string{"get", "query", "watch"} {
		const message = "uses a frozen route"
		line, requests := nodes[i].AwaitLine(message), nodes[i].Process.Metric("scribe_http_frozen_requests_total")
		if !strings.Contains(line, name) || requests != 2 {
			t.Errorf("%s: counted %v requests, and logged %s", name, requests, line)
		}
	}

	awaitList := func(want, note string, unreported ...uint64) {
		e2e.Eventually(t, func() string { // a busy member can miss the timeout
			var list client.KeyList
			err := json.Unmarshal([]byte(keys.MustRun("key", "list", "--json")), &list)
			var names []string
			for _, k := range list.Keys {
				if !k.LastFrozenUse.IsZero() {
					names = append(names, k.Name)
				}
			}
			if strings.Join(names, " ") != want || !slices.Equal(list.UnreportedMembers, unreported) {
				return fmt.Sprintf("got %+v, %v, want uses by %s and no report from %v", list, err, want, unreported)
			}
			return ""
		})
		if !strings.Contains(keys.Output.String(), note) {
			t.Errorf("scribe key list did not print %q", note)
		}
	}
	awaitList("get query watch", "an older client of watch last used")
	nodes[2].Kill()
	awaitList("get query", fmt.Sprintf("node %d did not report", nodes[2].ID), nodes[2].ID)
}
