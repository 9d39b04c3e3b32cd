//go:build regions

package regions

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/admin/reconcile"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestRegionsFailback(t *testing.T) {
	for _, choice := range []reconcile.Choice{reconcile.All, reconcile.Unchanged, reconcile.None} {
		t.Run(string(choice), func(t *testing.T) { failBackUnderLoad(t, choice, 40, 5000, e2e.WanLink(80*time.Millisecond)) })
	}
}
