package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/base/plaintext"
)

// maxBatchOps is the largest batch that any ledger accepts.
const maxBatchOps = 10_000

// batchCmd implements scribe batch.
type batchCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	idempotencyKey string
	trust          trustFlags
}

func newBatchCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	bc := &batchCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "batch [FILE | -]",
		Short: "Append several puts, deletes and adds atomically",
		Long: `Batch reads up to 10,000 operations from FILE or standard input and appends
either all of them or none. The operations are JSON objects, given one after
another, in an array, or as {"ops":[…]}. Error messages number them from 0.

Fields: op (put or delete), key or key_b64, value, value_b64 or json (any JSON
value, stored byte for byte), content_type, subject, no_subject (true), if_match
(a seq, or "SEQ-erased" for an erased value), if_none_match ("*"). A condition
that is null is ignored.

An operation with op "add" has a key, an amount, and optionally a min, a max and
a condition; see scribe add. Its numbers are JSON integers or strings.

An operation with op "check" writes nothing, and fails the batch unless its
condition holds. It has a key with if_match or if_none_match; or it has a key, a
prefix, or a start and end, with unchanged_since: the last seq that you read.

` + provenWriteHelp,
		Example: `  echo '{"op":"put","key":"a","value":"1"} {"op":"put","key":"b","value":"2"}' | scribe batch
  scribe batch changes.json --idempotency-key release-42`,
		Args: cobra.MaximumNArgs(1),
	}
	cmd.Flags().StringVar(&bc.idempotencyKey, "idempotency-key", "",
		"idempotency key, for safely retrying a write whose outcome is unknown")
	bc.trust.addFlags(cmd)
	return run.withClient(cmd, bc.run)
}

func (bc *batchCmd) run(ctx context.Context, c *client.Client, args []string) error {
	bc.exit.writes = true
	if len(args) == 0 && bc.env.isTerminal(bc.env.stdin) {
		return &usageError{"batch requires operations: FILE, or - for standard input"}
	}
	data, err := bc.env.awaitFile(args)
	if err != nil {
		return err
	}
	ops, err := parseBatch(plaintext.Decode(data))
	if err != nil {
		return fmt.Errorf("%w; nothing was written", err)
	}
	prove, err := bc.trust.applyToWrite(ctx, bc.env, bc.exit, c)
	if err != nil {
		return err
	}
	send := c.Batch
	if prove {
		send = c.BatchProven
	}
	r, err := send(ctx, ops, bc.idempotencyKey)
	if err != nil {
		return err
	}
	if r.Count == 0 {
		return bc.out.printResult(struct {
			Count    uint64      `json:"count"`
			TreeSize uint64      `json:"tree_size"`
			Proven   *provenJSON `json:"proven,omitempty"`
		}{0, r.FirstSeq, toProvenJSON(r.Proven)}, "all checks hold at %d entries; nothing was written", r.FirstSeq)
	}
	return bc.out.printBatchReceipt(r)
}

// printBatchReceipt prints the receipt of a batch that has appended entries.
func (pr *printer) printBatchReceipt(r client.BatchReceipt) error {
	pr.noteRepeated(r.Repeated, r.Replayed)
	at := r.Time.Format(humanize.TimeLayout)
	return pr.printResult(struct {
		FirstSeq  uint64      `json:"first_seq"`
		LastSeq   uint64      `json:"last_seq"`
		Count     uint64      `json:"count"`
		Time      string      `json:"time"`
		Balances  []string    `json:"balances,omitempty"`
		Proven    *provenJSON `json:"proven,omitempty"`
		Committed bool        `json:"committed,omitempty"`
	}{r.FirstSeq, r.LastSeq, r.Count, at, strings.Fields(string(r.Balances)), toProvenJSON(r.Proven), r.Committed},
		"%s  %s%s", humanize.Indexes(r.FirstSeq, r.LastSeq), at, describeBalances(r.Balances))
}

// parseBatch parses operations in any of the three forms. It rejects unknown fields, which could be
// mistyped conditions.
func parseBatch(text string) (ops []client.BatchOp, err error) {
	if !utf8.ValidString(text) {
		return nil, errors.New("the operations are not valid UTF-8; use key_b64 and value_b64 for binary data")
	}
	d := json.NewDecoder(strings.NewReader(text))
	d.DisallowUnknownFields()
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

// nullable is a JSON field that distinguishes null from absence.
type nullable[T any] struct {
	present bool
	value   *T // nil if the field is null or absent
}

// UnmarshalJSON implements json.Unmarshaler.
func (n *nullable[T]) UnmarshalJSON(data []byte) error {
	n.present = true
	return json.Unmarshal(data, &n.value)
}

// A batchIfMatch is a seq, "*", or a string with the tag of an erased value.
type batchIfMatch struct{ client.Condition }

func (m *batchIfMatch) UnmarshalJSON(data []byte) error {
	var tag string
	if json.Unmarshal(data, &tag) == nil && (tag == "*" || strings.HasSuffix(tag, erasedSuffix)) {
		if condition, ok := parseVersionTag(tag); ok {
			m.Condition = condition
			return nil
		}
	}
	var seq uint64
	err := json.Unmarshal(data, &seq)
	m.Condition = client.IfSeq(seq)
	return err
}

func nextBatchOp(d *json.Decoder) (op client.BatchOp, err error) {
	var w struct {
		Op          client.Op           `json:"op"`
		Key         exactText           `json:"key"`
		KeyB64      []byte              `json:"key_b64"`
		Value       *exactText          `json:"value"`
		ValueB64    []byte              `json:"value_b64"`
		ContentType string              `json:"content_type"`
		Subject     nullable[exactText] `json:"subject"`
		NoSubject   bool                `json:"no_subject"`
		JSON        json.RawMessage     `json:"json"`
		IfMatch     *batchIfMatch       `json:"if_match"`
		IfNoneMatch string              `json:"if_none_match"`
		checkFields
		addFields
	}
	var mistyped *json.UnmarshalTypeError
	switch err := d.Decode(&w); {
	case errors.As(err, &mistyped):
		return op, fmt.Errorf("unexpected JSON %s: an operation is an object of strings, except that a seq is an integer", mistyped.Value)
	case err != nil:
		return op, err
	case w.Op != client.OpPut && w.Op != client.OpDelete && w.Op != client.OpAdd && w.Op != client.OpCheck:
		return op, errors.New(`op must be "put", "delete" or "add", or "check" to write nothing`)
	case w.Op != client.OpAdd && w.addFields != (addFields{}):
		return op, errors.New("only an add can have amount, min or max")
	case w.Op == client.OpAdd && (w.Amount.n == nil || w.Value != nil || w.ValueB64 != nil || w.JSON != nil || w.ContentType != ""):
		return op, errors.New("an add requires an amount, and must not have a value or a content type")
	case w.Op != client.OpCheck && w.checkFields.isSet():
		return op, errors.New("only a check can have start, end, prefix, unchanged_since or if_unchanged_since")
	case w.Op == client.OpCheck && (w.Value != nil || w.ValueB64 != nil || w.JSON != nil || w.ContentType != ""):
		return op, errors.New("a check must not have a value or a content type")
	case w.Key != "" && w.KeyB64 != nil, w.Key == "" && w.KeyB64 == nil && w.Op != client.OpCheck:
		return op, errors.New("exactly one of key and key_b64 is required")
	case w.JSON != nil && (w.Value != nil || w.ValueB64 != nil),
		w.JSON == nil && w.Op == client.OpPut && (w.Value == nil) == (w.ValueB64 == nil):
		return op, errors.New("a put requires exactly one of value, value_b64 and json")
	case w.Op == client.OpDelete && (w.Value != nil || w.ValueB64 != nil || w.JSON != nil):
		return op, errors.New("a delete must not have a value")
	case w.Subject.present && w.Op != client.OpPut:
		return op, errors.New("only a put can have a subject")
	case w.Subject.present && (w.Subject.value == nil || *w.Subject.value == ""):
		return op, errors.New("the subject is empty or null; omit it, or set no_subject to store a value that cannot be erased")
	case w.NoSubject && (w.Subject.present || w.Op != client.OpPut):
		return op, errors.New("only a put without a subject can have no_subject")
	case w.IfNoneMatch != "" && (w.IfNoneMatch != "*" || w.IfMatch != nil):
		return op, errors.New(`if_none_match must be "*" and cannot be combined with if_match`)
	}
	op = client.BatchOp{Op: w.Op, Key: string(w.Key) + string(w.KeyB64), Value: w.ValueB64, ContentType: w.ContentType, NoSubject: w.NoSubject,
		Amount: w.Amount.n, Min: w.Min.n, Max: w.Max.n}
	if w.Subject.present {
		op.Subject = string(*w.Subject.value)
	}
	if w.Value != nil {
		op.Value = []byte(*w.Value)
	} else if w.JSON != nil {
		op.Value, op.ContentType = w.JSON, cmp.Or(w.ContentType, "application/json")
	}
	if w.IfMatch != nil {
		op.If = w.IfMatch.Condition
	} else if w.IfNoneMatch != "" {
		op.If = client.IfAbsent()
	}
	if op.Op == client.OpCheck {
		return w.toCheck(op)
	}
	return op, nil
}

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
