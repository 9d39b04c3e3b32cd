package calljson

import (
	"errors"
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/client"
)

// MaxBatchOps is the largest batch that any ledger accepts.
const MaxBatchOps = 10_000

// ParseBatch parses operations that are given one after another, in an array, or as {"ops":[…]}. An
// error starts with the line on which the invalid operation starts.
func ParseBatch(text string) ([]client.BatchOp, error) {
	in := input{rest: []byte(text), line: 1}
	if line := findInvalidUTF8(in.rest); line != 0 {
		return nil, fmt.Errorf("line %d: the operations are not valid UTF-8; use key_b64 and value_b64 for binary data", line)
	}
	var ops batchOps
	for in.skipSpace() {
		v, err := in.readValue()
		if err != nil {
			return nil, err
		}
		if len(ops) > 0 || !isOpList(v) {
			err = ops.add(v)
		} else if in.skipSpace() {
			err = fmt.Errorf("line %d: unexpected text after the operations", in.line)
		} else {
			err = ops.addList(v)
		}
		if err != nil {
			return nil, err
		}
	}
	if len(ops) == 0 {
		return nil, errors.New("the batch has no operations")
	}
	return ops, nil
}

// isOpList reports whether v is an array, or an object whose first field is ops.
func isOpList(v value) bool {
	if v.isObject() {
		for name := range v.members() {
			return strings.EqualFold(name, "ops")
		}
	}
	return v.isArray()
}

type batchOps []client.BatchOp

func (ops *batchOps) addList(list value) error {
	if list.isObject() {
		var fields struct {
			Ops value `json:"ops"`
		}
		if err := new(decoder).decode(list, "the batch", &fields); err != nil {
			return locateError(list.line, err)
		}
		list = fields.Ops
	}
	if !list.isArray() {
		return fmt.Errorf("line %d: ops must be an array, not %s", list.line, list.describeKind())
	}
	for object := range list.elements() {
		if err := ops.add(object); err != nil {
			return err
		}
	}
	return nil
}

func (ops *batchOps) add(object value) error {
	if len(*ops) == MaxBatchOps {
		return errors.New("a batch can have at most 10,000 operations")
	}
	op, err := parseOperation(object)
	if err != nil {
		return locateError(object.line, fmt.Errorf("op %d: %w", len(*ops), err))
	}
	*ops = append(*ops, op)
	return nil
}
