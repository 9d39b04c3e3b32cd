package calljson

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/client"
)

// maxBatchOps is the largest batch that any ledger accepts.
const maxBatchOps = 10_000

// ParseBatch parses operations in any of the three forms. It rejects unknown fields, which could be
// mistyped conditions.
func ParseBatch(text string) (ops []client.BatchOp, err error) {
	if !utf8.ValidString(text) {
		return nil, errors.New("the operations are not valid UTF-8; use key_b64 and value_b64 for binary data")
	}
	d := json.NewDecoder(strings.NewReader(text))
	opening, closing := 0, "" // the tokens that enclose the operations
	if regexp.MustCompile(`^\s*\{\s*"ops"\s*:\s*\[`).MatchString(text) {
		opening, closing = 3, "]}"
	} else if strings.HasPrefix(strings.TrimSpace(text), "[") {
		opening, closing = 1, "]"
	}
	for range opening {
		if _, err := d.Token(); err != nil {
			return nil, err
		}
	}
	for d.More() {
		if len(ops) == maxBatchOps {
			return nil, errors.New("a batch can have at most 10,000 operations")
		}
		op, err := nextBatchOp(d)
		if err != nil {
			return nil, fmt.Errorf("op %d: %w", len(ops), err)
		}
		ops = append(ops, op)
	}
	for _, want := range closing {
		if got, _ := d.Token(); got != json.Delim(want) {
			return nil, fmt.Errorf("expected %c after the operations", want)
		}
	}
	if _, err := d.Token(); err != io.EOF {
		return nil, errors.New("unexpected text after the operations")
	}
	if len(ops) == 0 {
		return nil, errors.New("the batch has no operations")
	}
	return ops, nil
}
