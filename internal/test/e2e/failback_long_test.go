//go:build regions

package e2e

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/admin/reconcile"
)

func TestRegionsFailback(t *testing.T) {
	for _, choice := range []reconcile.Choice{reconcile.All, reconcile.Unchanged, reconcile.None} {
		t.Run(string(choice), func(t *testing.T) { failBackUnderLoad(t, choice, 40, 5000, wanLink(80*time.Millisecond)) })
	}
}
