package httpapi

import (
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
)

// A sharedBarrier is a read barrier for operations that have all arrived already. They pass it at
// most once, so that many rejections cost one round trip to the leader.
type sharedBarrier struct {
	keys *access.Table // as of the barrier
	err  error
}

// pass returns an access table with every tenant that was created before the first call.
func (b *sharedBarrier) pass(az *authorization) (*access.Table, error) {
	if b.keys == nil && b.err == nil {
		b.keys, b.err = az.awaitCurrentKeys()
	}
	return b.keys, b.err
}

// awaitCurrentKeys catches up with the leader, and returns the access table. Its errors are
// classified as those of a read, because no write has been proposed.
func (az *authorization) awaitCurrentKeys() (*access.Table, error) {
	if err := az.backend.Replica.Barrier(az.req.deadlineContext()); err != nil {
		return nil, classifyError(err, false)
	}
	keys, err := az.backend.Keys.Access()
	if err != nil {
		return nil, classifyError(err, false)
	}
	return keys, nil
}

// newestKeys returns the newest access table that this node knows. It can have tenants that were
// created or closed after the request was authorized.
func (az *authorization) newestKeys() *access.Table {
	if az.keys == nil {
		return nil
	}
	keys, err := az.backend.Keys.Access()
	if err != nil {
		return az.keys
	}
	return keys
}

// checkOpsOpen calls checkOpen for the ops of cmd. A void of a hold also passes under a closed tenant, because
// the payer's money would otherwise stay held permanently.
func (az *authorization) checkOpsOpen(cmd *ledger.Command) error {
	if cmd.IsReconciled {
		return nil // A reconciled write predates the closing.
	}

	voidEnd := 0 // the index after the last op of the latest void
	for i := range cmd.Ops {
		op := &cmd.Ops[i]
		// Only in a batch do the rules of books keep other ops from posing as the adds of a void.
		if cmd.IsBatch && i >= voidEnd {
			voidEnd = i + accounts.CountVoidOps(op.ContentType, op.Value)
		}

		var err error
		if i < voidEnd {
			err = az.checkHasTenant(op.Key, &az.barrier)
		} else {
			err = az.checkOpen(op, &az.barrier)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (az *authorization) isLimitedToOpenTenants() bool {
	return az.principal != nil && az.principal.OpenTenants
}

// checkOpen rejects a put under the prefixes of a closed tenant. If the caller is limited to open
// tenants, it rejects every operation that is not under the prefixes of an open tenant.
func (az *authorization) checkOpen(op *ledger.WriteOp, barrier *sharedBarrier) error {
	if err := az.checkHasTenant(op.Key, barrier); err != nil {
		return err
	}
	if !az.isLimitedToOpenTenants() && !op.IsPut() {
		return nil
	}
	if keys := az.newestKeys(); keys.IsClosed(op.Key) {
		return forbidden("the key belongs to the tenant " + keys.TenantOf(op.Key) + ", which is closed")
	}
	return nil
}

// checkHasTenant returns an error if the caller is limited to open tenants, and key belongs to no tenant.
func (az *authorization) checkHasTenant(key []byte, barrier *sharedBarrier) error {
	if !az.isLimitedToOpenTenants() || az.newestKeys().TenantOf(key) != "" {
		return nil
	}
	// Another node may just have created the tenant, and clients do not retry a 403.
	keys, err := barrier.pass(az)
	if err != nil {
		return err
	}
	if keys.TenantOf(key) == "" {
		return forbidden("the key belongs to no tenant, and your access key is limited to open tenants; create the tenant first")
	}
	return nil
}
