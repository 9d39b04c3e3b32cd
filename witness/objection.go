package witness

import (
	"cmp"
	"context"
	"fmt"
	"sync"

	"github.com/scribe-ledger/scribe/sign"
)

// Objection asks all witnesses whether they know of more, or of other, entries than an old checkpoint has, and says what one of them
// knows; empty when none that answers does. A ledger that was restored asks before it signs anything under its old origin.
func (c *Cosigner) Objection(ctx context.Context, last sign.Signed) string {
	ctx, cancel := context.WithTimeout(ctx, c.o.Timeout)
	defer cancel()
	same := &ask{old: last.Size, size: last.Size, note: last.Note}
	objections := make([]string, len(c.o.Policy.Witnesses))
	var asking sync.WaitGroup
	for i, w := range c.o.Policy.Witnesses {
		if w.URL != "" {
			asking.Go(func() { objections[i] = objection(w.Name, same, send(ctx, c.client, w.URL, same, nil)) })
		}
	}
	asking.Wait()
	return cmp.Or(objections...)
}

func objection(name string, to *ask, a *answer) string {
	size, named := a.size()
	switch trouble, detail := a.refusal(to); {
	case size > to.size:
		return fmt.Sprintf("it covers %d entries, and witness %s says that it has cosigned %d", to.size, name, size)
	case trouble == Forked && (!named || size == to.size):
		return "witness " + name + ": " + detail
	}
	return ""
}
