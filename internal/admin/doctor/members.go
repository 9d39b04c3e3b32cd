package doctor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/dial"
)

// memberTimeout limits the wait for all other members.
const memberTimeout = 3 * time.Second

// A Relay returns the body of a member's response to a GET of path.
type Relay = func(ctx context.Context, member uint64, path string) ([]byte, error)

// AskMembers gathers the facts inside node self, which reaches itself and the other members through
// relay. The nodes' URLs have the given scheme, and appear only in the findings.
func AskMembers(ctx context.Context, relay Relay, self uint64, scheme string) Facts {
	own := askMember(ctx, relay, self)
	own.URL = "URL"
	if addr := own.memberByID(self).HTTPAddr; addr != "" {
		own.URL = scheme + "://" + addr
	}
	if own.Status == nil {
		return Facts{Nodes: []Node{own}, IsInMember: true}
	}
	ctx, cancel := dial.WithTimeout(ctx, memberTimeout)
	defer cancel()
	others := slices.DeleteFunc(slices.Clone(own.Status.Members), func(m client.Member) bool { return m.NodeID == self })
	nodes := make([]Node, len(others))
	var asked sync.WaitGroup
	for i, m := range others {
		asked.Go(func() {
			nodes[i] = askMember(ctx, relay, m.NodeID)
			nodes[i].URL = scheme + "://" + m.HTTPAddr
		})
	}
	asked.Wait()
	return Facts{Nodes: append([]Node{own}, nodes...), IsInMember: true}
}

// askMember returns a member's facts, or only the reason why they are incomplete.
func askMember(ctx context.Context, relay Relay, id uint64) Node {
	var n Node
	var metrics struct {
		Disk struct {
			Free    uint64 `json:"free_bytes"`
			Reserve uint64 `json:"reserve_bytes"`
		}
	}
	for path, into := range map[string]any{"/health": &n.Health, "/cluster/status": &n.Status, "/metrics": &metrics} {
		body, err := relay(ctx, id, path)
		if err == nil {
			err = json.Unmarshal(body, into)
		}
		switch {
		case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
			return Node{Failure: fmt.Sprintf("no response within %v", memberTimeout)}
		case err != nil:
			causes := strings.Split(err.Error(), ": ") // the outer ones repeat the member's ID
			return Node{Failure: causes[len(causes)-1]}
		}
	}
	n.FreeBytes, n.ReserveBytes = metrics.Disk.Free, metrics.Disk.Reserve
	return n
}
