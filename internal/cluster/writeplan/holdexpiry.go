package writeplan

import (
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/ledger"
)

// checkExpiries returns a violation if cmd expires a hold while the ledger may have lost its capture. The
// void would take the key that the capture needs when it is delivered again.
func (p *Plan) checkExpiries(cmd *ledger.Command) *accounts.Violation {
	// A reconciled expiry was decided while the ledger had every capture.
	if cmd.IsReconciled || p.books.Revision() == 0 || !p.PausesHolds() {
		return nil
	}

	for i := range cmd.Ops {
		op := &cmd.Ops[i]
		record := accounts.ParseHoldRecord(op.ContentType, op.Value)
		if record == nil || !record.IsExpiry() || p.books.Find(string(op.Key)) == nil {
			continue
		}

		v := accounts.Violate(accounts.RuleExpiryPaused, string(op.Key), "holds do not expire after a restore, a recovery or a failover; "+
			"once the lost captures were reconciled or delivered again, an admin must run scribe disaster done holds")
		v.OpIndex = i
		return v
	}
	return nil
}
