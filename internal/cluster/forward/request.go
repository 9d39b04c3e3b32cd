package forward

import (
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/wire"
)

// The first byte of a request between members.
const (
	KindBatch   = 1
	KindAnswers = 2
	KindChanged = 6
)

// end says whether a request was well-formed and is used up.
func end(r *wire.Decoder, kind byte) error {
	if !r.Done() {
		return fmt.Errorf("forward: malformed request of kind %d", kind)
	}
	return nil
}
