package calljson

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"math"
	"math/big"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// allocatedPerByte bounds the allocations for each byte of a text. The densest input is a file of empty
// transfers, where two bytes take a JSON decoder and a struct.
const allocatedPerByte = 1024

// FuzzParseBatch checks that an accepted batch has the meaning that package json gives its fields, in
// each of its forms, and that an error names a line of the text.
func FuzzParseBatch(f *testing.F) {
	const put, del = `{"op":"put","key_b64":"/w==","value":"v","if_none_match":"*","subject":"s"}`, `{"op":"delete","key":"k","if_match":0}`
	for _, seed := range []string{
		put + "\n\n" + del, " [" + put + ",\n" + del + "]", `{"OPS":[` + del + `]}`,
		`{"op":"put","key":"\ud83d\ude00","json":{"]":[null]},"no_subject":true,"if_match":"7-erased","min":null}`,
		`{"op":"put","key":"k","value_b64":"","content_type":"text/plain","if_match":"*","Key":"\u006b"}`,
		`{"op":"add","key":"k","amount":"-5","min":0,"max":170141183460469231731687303715884105727}`,
		`{"op":"check","key":"k","if_match":7}{"op":"check","prefix":"","unchanged_since":18446744073709551615}`,
		`{"op":"check","start":"a","end_b64":"/w==","if_unchanged_since":7}{"op":"check","key":"k","unchanged_since":0}`,
		"", "[]", `{"ops":null}`, "[" + put, "[" + put + "]\n" + del, put + "\n" + del[:9],
		`{"op":"add","key":"k","amount":1,"min":null}`, `{"op":"add","key":"k","amount":1e3}`,
		`{"op":"delete","key":"\ud800"}`, `{"op":"delete","key":"a","key":"b"}`, `{"op":"delete","key":"k","ifmatch":1}`,
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var ops []client.BatchOp
		var err error
		testkit.CheckAllocBound(t, allocatedPerByte*len(text), func() { ops, err = ParseBatch(text) })
		if err != nil {
			isAboutCount := err.Error() == "the batch has no operations" || strings.HasPrefix(err.Error(), "a batch can have at most")
			if !isAboutCount {
				checkNamesLine(t, text, err)
			}
			return
		}
		objects := splitOperations(t, text)
		if len(objects) != len(ops) {
			t.Fatalf("%d objects yield %d operations", len(objects), len(ops))
		}
		for i, object := range objects {
			var plain plainOperation
			testkit.NoError(t, json.Unmarshal([]byte(object), &plain))
			if want := plain.toOp(t); !reflect.DeepEqual(ops[i], want) {
				t.Errorf("%s: got %+v, want %+v", object, ops[i], want)
			}
			if alone, err := ParseOperation([]byte(object)); err != nil || !reflect.DeepEqual(alone, ops[i]) {
				t.Errorf("%s alone: got %+v, %v, want %+v", object, alone, err, ops[i])
			}
		}
		array := "[" + strings.Join(objects, ",") + "]"
		for _, form := range []string{strings.Join(objects, "\n"), array, `{"ops":` + array + "}"} {
			if again, err := ParseBatch(form); err != nil || !reflect.DeepEqual(again, ops) {
				t.Errorf("%s: got %+v, %v, want %+v", form, again, err, ops)
			}
		}
	})
}

// splitOperations returns the objects of an accepted batch.
func splitOperations(t *testing.T, text string) []string {
	values, _ := splitValues(t, text)
	var wrapper struct{ Ops json.RawMessage }
	list := json.RawMessage(values[0])
	if json.Unmarshal(list, &wrapper) == nil && wrapper.Ops != nil {
		list = wrapper.Ops
	}
	var elements []json.RawMessage
	if json.Unmarshal(list, &elements) != nil {
		return values
	}
	if len(values) > 1 {
		t.Fatalf("%q follows the list and is ignored", values[1])
	}
	var objects []string
	for _, element := range elements {
		objects = append(objects, string(element))
	}
	return objects
}

// A plainOperation is an operation as package json reads it, without any validation.
type plainOperation struct {
	Op                              client.Op
	Key, Subject, Start, End, Value string
	Prefix                          *string
	JSON, Amount, Min, Max          json.RawMessage

	KeyB64           []byte          `json:"key_b64"`
	ValueB64         []byte          `json:"value_b64"`
	StartB64         []byte          `json:"start_b64"`
	EndB64           []byte          `json:"end_b64"`
	PrefixB64        []byte          `json:"prefix_b64"`
	ContentType      string          `json:"content_type"`
	NoSubject        bool            `json:"no_subject"`
	IfMatch          json.RawMessage `json:"if_match"`
	IfNoneMatch      string          `json:"if_none_match"`
	UnchangedSince   *uint64         `json:"unchanged_since"`
	IfUnchangedSince *uint64         `json:"if_unchanged_since"`
}

func (p *plainOperation) toOp(t *testing.T) client.BatchOp {
	op := client.BatchOp{Op: p.Op, Key: p.Key + string(p.KeyB64), If: p.toCondition(t),
		ContentType: p.ContentType, Subject: p.Subject, NoSubject: p.NoSubject}
	switch {
	case p.Op == client.OpAdd:
		op.Amount, op.Min, op.Max = parseBig(t, p.Amount), parseBig(t, p.Min), parseBig(t, p.Max)
	case p.Op == client.OpPut && p.JSON != nil:
		op.Value = p.JSON
		op.ContentType = cmp.Or(p.ContentType, "application/json")
	case p.Op == client.OpPut:
		op.Value = []byte(p.Value + string(p.ValueB64))
	case p.Op == client.OpCheck && op.If == (client.Condition{}):
		return p.toUnchangedCheck(op.Key)
	}
	return op
}

func (p *plainOperation) toCondition(t *testing.T) client.Condition {
	if p.IfNoneMatch != "" {
		return client.IfAbsent()
	}
	if p.IfMatch == nil || string(p.IfMatch) == "null" {
		return client.Condition{}
	}
	tag := unquotePlain(p.IfMatch)
	condition, ok := ParseVersionTag(tag)
	if !ok {
		t.Fatalf("if_match %s is accepted", p.IfMatch)
	}
	return condition
}

func (p *plainOperation) toUnchangedCheck(key string) client.BatchOp {
	var size uint64
	switch {
	case p.IfUnchangedSince != nil:
		size = *p.IfUnchangedSince
	case *p.UnchangedSince == math.MaxUint64:
		size = math.MaxUint64
	default:
		size = *p.UnchangedSince + 1
	}
	switch {
	case key != "":
		return client.CheckKey(key, client.IfUnchangedSince(size))
	case p.Prefix != nil:
		return client.CheckPrefix(*p.Prefix, size)
	case p.PrefixB64 != nil:
		return client.CheckPrefix(string(p.PrefixB64), size)
	}
	return client.CheckRange(p.Start+string(p.StartB64), p.End+string(p.EndB64), size)
}

// FuzzParseTransfers checks that an accepted file yields each of its transfers, with its line and with
// the meaning that package json gives its fields, and that an error names a line of the text.
func FuzzParseTransfers(f *testing.F) {
	const transfer = `{"key":"t/1","adds":[{"key":"a","amount":-5,"min":"0"},{"key":"b","amount":"5","max":9,"if_exists":true}]}`
	const row = `{"leaf_hash":"00","state":"lost","seq":7`
	for _, seed := range []string{
		"", transfer, "\n" + transfer + "\r\n\n" + transfer,
		`{"KEY":"t/2","adds":[],"data":{"a":["}"]},"subject":"s"}`,
		row + "}\n" + row + `,"transfer":` + transfer + "}\n" + `{"former_cluster":"c"}{"dir":"lost","files":[]}`,
		row + `,"transfer":{"key":"t/3","withheld":"erased"}}`,
		`{"key":"t/3","withheld":"erased"}`, row + `,"transfer":null}`, "[" + transfer + "]", transfer + "\n" + transfer[:30],
		`{"dir":"lost","files":[],` + transfer[1:],
		`{"dir":"lost","files":[],"key":"t/1","add\u017f":[]}`, // The long s folds to s, but is already in lower case.
		`{"key":"t/1","adds":[{"key":"a","amount":1,"min":null}]}`, `{"key":"t/1","subject":""}`, `{"key":"t/1","adds":[],"adds":[{}]}`,
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var got *TransferFile
		var err error
		testkit.CheckAllocBound(t, allocatedPerByte*len(text), func() { got, err = ParseTransfers(text) })
		if err != nil {
			checkNamesLine(t, text, err)
			return
		}
		want := new(TransferFile)
		objects, lines := splitValues(t, text)
		for i, object := range objects {
			plain := findPlainTransfer(t, object)
			switch {
			case plain == nil:
				// The report has nothing to submit in this line.
			case plain.Withheld != "":
				want.Withheld++
				if plain.Withheld != "declined" {
					want.Unsettled++
				}
			default:
				want.Transfers = append(want.Transfers, plain.toTransfer(t))
				want.Lines = append(want.Lines, lines[i])
			}
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

// A plainTransfer is a transfer as package json reads it, without any validation.
type plainTransfer struct {
	Key, Subject, Withheld string
	Data                   json.RawMessage
	Adds                   []struct {
		Key              string
		Amount, Min, Max json.RawMessage
		IfExists         bool `json:"if_exists"`
	}
}

// findPlainTransfer returns the transfer in an accepted object, or nil if it is a report without one.
func findPlainTransfer(t *testing.T, object string) *plainTransfer {
	var fields struct {
		Adds, Transfer, State, Dir json.RawMessage
		FormerCluster              json.RawMessage `json:"former_cluster"`
	}
	testkit.NoError(t, json.Unmarshal([]byte(object), &fields))
	text := []byte(object)
	hasReportField := fields.State != nil || fields.Dir != nil || fields.FormerCluster != nil
	if hasReportField && fields.Adds == nil {
		text = fields.Transfer
	}
	if text == nil {
		return nil
	}
	plain := new(plainTransfer)
	testkit.NoError(t, json.Unmarshal(text, plain))
	return plain
}

func (p *plainTransfer) toTransfer(t *testing.T) client.Transfer {
	transfer := client.Transfer{Key: p.Key, Data: p.Data, Subject: p.Subject}
	for _, add := range p.Adds {
		transfer.Adds = append(transfer.Adds, client.TransferAdd{Key: add.Key, IfExists: add.IfExists,
			Amount: parseBig(t, add.Amount), Min: parseBig(t, add.Min), Max: parseBig(t, add.Max)})
	}
	return transfer
}

// splitValues returns the JSON values of an accepted text, and the line on which each starts.
func splitValues(t *testing.T, text string) (values []string, lines []int) {
	in := json.NewDecoder(strings.NewReader(text))
	for {
		var v json.RawMessage
		err := in.Decode(&v)
		if err == io.EOF {
			return values, lines
		}
		testkit.NoError(t, err)
		start := int(in.InputOffset()) - len(v)
		values = append(values, string(v))
		lines = append(lines, 1+strings.Count(text[:start], "\n"))
	}
}

// unquotePlain returns the content of a JSON string, or the text of any other value.
func unquotePlain(text json.RawMessage) string {
	var content string
	if bytes.HasPrefix(text, []byte(`"`)) && json.Unmarshal(text, &content) == nil {
		return content
	}
	return string(text)
}

// parseBig returns the integer in an accepted field, or nil if the field is absent. A null fails the test,
// because it would remove a bound.
func parseBig(t *testing.T, text json.RawMessage) *big.Int {
	if text == nil {
		return nil
	}
	var n Integer
	if err := n.Set(unquotePlain(text)); err != nil {
		t.Fatalf("%s is accepted as an integer: %v", text, err)
	}
	return n.Int
}

var linePrefix = regexp.MustCompile(`^line ([1-9]\d*): .`)

func checkNamesLine(t *testing.T, text string, err error) {
	t.Helper()
	match := linePrefix.FindStringSubmatch(err.Error())
	if match == nil {
		t.Fatalf("the error names no line: %v", err)
	}
	line, _ := strconv.Atoi(match[1])
	if line > 1+strings.Count(text, "\n") {
		t.Errorf("the error names a line after the end: %v", err)
	}
}
