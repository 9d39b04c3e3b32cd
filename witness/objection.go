package witness

import (
	"cmp"
	"context"
	"fmt"
	"sync"

	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/sign"
)

// Objection asks all witnesses whether they have cosigned more entries than the checkpoint last, or
// different ones. It describes one such conflict, or returns "" if no responding witness has one. A
// restored ledger calls it before signing anything under its old origin.
func (c *Cosigner) Objection(ctx context.Context, last sign.Signed) string {
	ctx, cancel := dial.WithTimeout(ctx, c.o.Timeout)
	defer cancel()
	same := &request{old: last.Size, size: last.Size, note: last.Note}
	objections := make([]string, len(c.o.Policy.Witnesses))
	var asking sync.WaitGroup
	for i, w := range c.o.Policy.Witnesses {
		if w.URL != "" {
			asking.Go(func() { objections[i] = describeObjection(w.Name, same, sendRequest(ctx, c.client, w.URL, same, nil)) })
		}
	}
	asking.Wait()
	return cmp.Or(objections...)
}

func describeObjection(name string, to *request, a *response) string {
	size, named := a.conflictSize()
	switch trouble, detail := a.classifyFailure(to); {
	case size > to.size:
		return fmt.Sprintf("the checkpoint covers %d entries, but witness %s reports having cosigned %d", to.size, name, size)
	case trouble == Forked && (!named || size == to.size):
		return "witness " + name + ": " + detail
	}
	return ""
}
