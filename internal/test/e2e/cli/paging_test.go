package cli

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestListsContinueFromACursor(t *testing.T) {
	d := e2e.NewWorkspace(t)
	d.WantOutput(`scribe index add n --prefix t/ --field n; for i in 1 2 3; do scribe put t/$i '{"n":1}'; scribe add sum $i; done`)
	for _, list := range []string{"index query n --eq 1", "range t/ --reverse", "history sum", "history sum --reverse"} {
		d.WantOutput(`scribe ` + list + ` > want; scribe ` + list + ` --limit 2 --show-cursor > got 2> cursor
			scribe put t/0 '{"n":1}'; scribe ` + list + ` --after "$(sed 's/.*--after //' cursor)" >> got
			diff want got; scribe del t/0`)
	}
	d.WantOutput(`scribe range t/ --after "$(sed 's/.*--after //' cursor)" 2>&1 || true`, "invalid cursor")
	d.WantOutput(`scribe put t/text hello; scribe index query n --eq 1 --uncovered`, "t/text")
}
