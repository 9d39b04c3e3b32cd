package main

import (
	"errors"
	"math"

	"github.com/scribe-ledger/scribe/client"
)

// checkFields are the fields of a batch operation that only a check has.
type checkFields struct {
	Start            *string          `json:"start"`
	StartB64         []byte           `json:"start_b64"`
	End              *string          `json:"end"`
	EndB64           []byte           `json:"end_b64"`
	Prefix           *string          `json:"prefix"`
	PrefixB64        []byte           `json:"prefix_b64"`
	UnchangedSince   nullable[uint64] `json:"unchanged_since"`
	IfUnchangedSince nullable[uint64] `json:"if_unchanged_since"`
}

// eitherForm returns a field that is given as text or as base64, and the number of forms given.
func eitherForm(text *string, decoded []byte) (value string, forms int) {
	if text != nil {
		value, forms = *text, 1
	}
	if decoded != nil {
		value, forms = string(decoded), forms+1
	}
	return value, forms
}

func (f *checkFields) isSet() bool {
	return f.Start != nil || f.StartB64 != nil || f.End != nil || f.EndB64 != nil || f.Prefix != nil ||
		f.PrefixB64 != nil || f.UnchangedSince.present || f.IfUnchangedSince.present
}

// toCheck returns the check that consists of f and the key and condition of op, if it has them.
func (f *checkFields) toCheck(op client.BatchOp) (client.BatchOp, error) {
	start, starts := eitherForm(f.Start, f.StartB64)
	end, ends := eitherForm(f.End, f.EndB64)
	prefix, prefixes := eitherForm(f.Prefix, f.PrefixB64)
	size := f.IfUnchangedSince.value
	if f.UnchangedSince.value != nil {
		size = new(min(*f.UnchangedSince.value, math.MaxUint64-1) + 1)
	}
	switch hasVersion := op.If != (client.Condition{}); {
	case min(len(op.Key), 1)+prefixes+max(starts, ends) != 1:
		return op, errors.New("a check requires exactly one of key, prefix, or a range of start and end")
	case hasVersion == (size != nil), f.UnchangedSince.value != nil && f.IfUnchangedSince.value != nil:
		return op, errors.New("a check requires exactly one of if_match, if_none_match, unchanged_since and if_unchanged_since")
	case hasVersion && op.Key == "":
		return op, errors.New("a check of a range or prefix requires unchanged_since or if_unchanged_since")
	case hasVersion:
		return client.CheckKey(op.Key, op.If), nil
	case op.Key != "":
		return client.CheckKey(op.Key, client.IfUnchangedSince(*size)), nil
	case prefixes > 0:
		return client.CheckPrefix(prefix, *size), nil
	}
	return client.CheckRange(start, end, *size), nil
}
