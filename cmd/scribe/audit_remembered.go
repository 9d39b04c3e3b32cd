package main

import (
	"context"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/sign"
)

// A rememberedLedger is the audited server among the known ledgers, for one audit step. An audit
// without --state shares that memory with scribe verify, so that neither passes a history that the
// other has seen contradicted.
type rememberedLedger struct {
	trust *ledgerTrust
	// client verifies checkpoints. The audit's own client must not, because the audit reports what
	// such a client would only reject.
	client *client.Client
}

// recallLedger finds the server's ledger among the known ones. keys are those that the user has
// given, whose files may have been pipes that cannot be read again. The caller closes the result.
func (ac *auditCmd) recallLedger(ctx context.Context, keys []string) (*rememberedLedger, error) {
	c, err := ac.conn.newClient(client.Options{})
	if err != nil {
		return nil, err
	}

	t := &ledgerTrust{env: ac.env, exit: ac.exit, conn: ac.conn, cmd: ac.cmd, flags: trustFlags{keys: keys}}
	if err := t.establish(ctx, c); err != nil {
		c.CloseIdleConnections()
		return nil, err
	}
	return &rememberedLedger{trust: t, client: c}, nil
}

// initialState returns the state of an auditor that has seen only the remembered checkpoint.
func (l *rememberedLedger) initialState() *audit.State {
	return &audit.State{Pin: sign.Signed{Checkpoint: l.client.Pin(), Note: l.client.PinNote()}}
}

// update remembers an audited checkpoint. It returns an error if that checkpoint contradicts the
// remembered keys, or a checkpoint that another command has remembered since the audit began.
func (l *rememberedLedger) update(ctx context.Context, note string) error {
	if _, err := l.client.Accept(ctx, note); err != nil {
		return err
	}
	_, err := l.trust.remember(ctx, l.client)
	return err
}

func (l *rememberedLedger) close() { l.client.CloseIdleConnections() }
