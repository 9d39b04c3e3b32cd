package main

import (
	"cmp"
	"context"
	"encoding/json"

	"github.com/scribe-ledger/scribe/client"
)

// printMany implements scribe get --many.
func (gc *getCmd) printMany(ctx context.Context, c *client.Client, keys []string, o client.GetOptions) error {
	got, err := c.GetMany(ctx, keys, o)
	if err != nil {
		return err
	}
	doc := struct {
		AsOfSeq *uint64      `json:"as_of_seq"`
		Entries []*valueJSON `json:"entries"`
	}{Entries: make([]*valueJSON, len(keys))}
	if got.AsOf > 0 {
		doc.AsOfSeq = new(got.AsOf - 1)
	}
	noteDowngrade, missing := !gc.inclusion, missingValues(0)
	for i, v := range got.Values {
		if v != nil && noteDowngrade {
			gc.out.noteDowngrade(v.Proven)
			noteDowngrade = false
		}
		if v != nil {
			doc.Entries[i] = toValueJSON(keys[i], v)
			doc.Entries[i].setValue(v.Data)
			missing.add(v.KeyMissing, v.Lost)
		}
	}
	text, err := json.MarshalIndent(doc, "", "  ")
	if err != nil {
		return err
	}
	return cmp.Or(gc.out.printResult(doc, "%s", text), missing.check())
}
