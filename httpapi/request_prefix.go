package httpapi

import (
	"net/http"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/keyprefix"
	"github.com/scribe-ledger/scribe/internal/cluster/bookplan"
	"github.com/scribe-ledger/scribe/internal/security/access"
)

// checkNewPrefixes checks the prefixes of a new tenant, or of a new access key, whose tenant may be "".
// access.Key.Validate cannot do that, because it also decides whether a stored access key works.
func (h keysHandler) checkNewPrefixes(keys *access.Table, tenant string, prefixes []string, isConfirmed bool) error {
	existing := keys.Tenant(tenant)
	for _, prefix := range prefixes {
		isInherited := existing != nil && slices.Contains(existing.Prefixes, prefix)
		if isInherited {
			continue
		}
		if err := keyprefix.Check(prefix, keyprefix.Grant, isConfirmed); err != nil {
			return err
		}
	}

	if tenant == "" {
		return nil
	}
	return bookplan.CheckTenantPrefixes(h.backend.Reads.Books(), keys, tenant, prefixes)
}

// prefixProblem returns the problem of err, which wraps cause.
func prefixProblem(err error, cause *keyprefix.Error) *problem {
	detail := access.Redact(err.Error())
	if cause.CanConfirm {
		detail += ", or confirm it with partial_prefix (--partial-prefix in scribe); " +
			"a client of 0.10.0 or older must be upgraded to confirm it"
	}
	return &problem{status: http.StatusBadRequest, code: codeUnsafePrefix, detail: detail}
}
