package command

import (
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
)

// EncodeChecklist returns the command for a change of the checklist, with a zero timestamp.
func EncodeChecklist(c checklist.Change) ([]byte, error) {
	text := c.List.Encode()
	if len(text) > checklist.MaxBytes {
		return nil, fmt.Errorf("ledger: a checklist must have at most %d bytes", checklist.MaxBytes)
	}
	b := make([]byte, HeaderBytes)
	b[0] = byte(KindChecklist)
	var begins byte
	if c.Begins {
		begins = 1
	}
	return append(append(b, begins), text...), nil
}

func decodeChecklist(d *wire.Decoder) *checklist.Change {
	c := &checklist.Change{Begins: d.Bool()}
	list, err := checklist.Decode(decodeNote(d, checklist.MaxBytes))
	if err != nil || list == nil {
		d.Fail()
		return c
	}
	c.List = *list
	return c
}
