package httpapi

import "github.com/scribe-ledger/scribe/ledger"

// checkOpen rejects a put under the prefixes of a closed tenant, by the newest access table.
func (az *authorization) checkOpen(op *ledger.WriteOp) error {
	if az.keys == nil || !op.IsPut() {
		return nil
	}
	if keys, _ := az.backend.Access(); keys.IsClosed(op.Key) {
		return forbidden("the key belongs to the tenant " + keys.TenantOf(op.Key) + ", which is closed")
	}
	return nil
}
