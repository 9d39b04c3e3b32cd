package httpapi

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/jsonfilter"
	"github.com/scribe-ledger/scribe/internal/security/access"
)

// maxHintBytes limits X-Scribe-Hint, which must fit in the 4 KiB that proxies allow for all headers.
const maxHintBytes = 512

// addHint adds X-Scribe-Hint if the text of a query suggests that its sender meant something else.
// The hint never depends on stored data.
func (c *call) addHint(q *query, conditions jsonfilter.Set) {
	hint := conditions.Hint()
	if i := slices.IndexFunc(q.params, param.isAmbiguous); i >= 0 {
		hint = q.params[i].spellings()
	}
	if hint == "" {
		return
	}
	var text []byte
	for _, r := range access.Redact(hint) {
		if len(text) > maxHintBytes-len(`\U0010ffff...`) {
			text = append(text, "..."...)
			break
		}
		switch { // as in a string of a filter
		case r > 0xffff:
			text = fmt.Appendf(text, `\U%08x`, r)
		case r < ' ' || r > '~':
			text = fmt.Appendf(text, `\u%04x`, r)
		default:
			text = append(text, byte(r))
		}
	}
	c.resp.head.addBytes("X-Scribe-Hint", text)
}
