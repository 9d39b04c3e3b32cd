package client_test

import (
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/embedded"
)

func TestTransferLeadership(t *testing.T) {
	c, err := embedded.OpenMemory()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	status, err := c.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	m, err := c.TransferLeadership(t.Context(), status.NodeID)
	if err != nil || len(m.Members) != 1 || m.Members[0].Role != "leader" {
		t.Errorf("to the leader: %+v, %v", m, err)
	}
	_, err = c.TransferLeadership(t.Context(), status.NodeID+1)
	if !client.IsCode(err, "member_not_found") {
		t.Errorf("to an unknown node: %v", err)
	}
}
