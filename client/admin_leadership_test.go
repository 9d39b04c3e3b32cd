package client_test

import (
	"context"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/embedded"
)

// TestTransferLeadershipUnderBothNames checks that the deprecated name behaves like the new one.
func TestTransferLeadershipUnderBothNames(t *testing.T) {
	c, err := embedded.OpenMemory()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	status, err := c.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	for name, transfer := range map[string]func(context.Context, uint64) (client.Membership, error){
		"TransferLeadership": c.TransferLeadership,
		"Transfer":           c.Transfer,
	} {
		m, err := transfer(t.Context(), status.NodeID)
		if err != nil || len(m.Members) != 1 || m.Members[0].Role != "leader" {
			t.Errorf("%s to the leader: %+v, %v", name, m, err)
		}
		_, err = transfer(t.Context(), status.NodeID+1)
		if !client.IsCode(err, "member_not_found") {
			t.Errorf("%s to an unknown node: %v", name, err)
		}
	}
}
