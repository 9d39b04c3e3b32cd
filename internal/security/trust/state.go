package trust

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/plaintext"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// State is the content of a state file. The zero value represents a ledger that was never seen.
type State struct {
	Keys Keys
	Pin  sign.Signed // the newest accepted checkpoint; its note may be unsigned
	// Audit is the auditor's progress, which other writers preserve. It is nil before the first
	// audit.
	Audit json.RawMessage
	// Accepted has the origins up to which the user has accepted the loss of entries, sorted. Only an
	// origin with a change in Keys is stored.
	Accepted []string
}

const (
	// MaxBytes is the maximum size of a state file.
	MaxBytes = 8 << 20

	auditFormat = 1 // written by scribe audit before there was one state for all verifiers
	format      = 2
	timeLayout  = "2006-01-02T15:04:05.000000Z"
)

// ErrInvalid indicates that a state file cannot be parsed.
var ErrInvalid = errors.New("invalid trust state")

type stateText struct {
	Format     int             `json:"format"`
	Checkpoint string          `json:"checkpoint"`
	Keys       []keyText       `json:"keys,omitempty"`
	Given      []string        `json:"given_keys,omitempty"`
	Changes    []string        `json:"key_changes,omitempty"`
	Audit      json.RawMessage `json:"audit,omitempty"`
}

type keyText struct {
	Key   string `json:"key"`
	Until string `json:"until,omitempty"`
}

// Encode returns the state in the current format. The state must have a pin.
func (s State) Encode() []byte {
	t := stateText{Format: format, Checkpoint: s.Pin.Note, Given: s.Keys.Given, Audit: s.Audit}
	t.Changes = markAccepted(s.Keys.Changes, s.Accepted)
	for _, k := range s.Keys.Current {
		key := keyText{Key: k.Verifier}
		if k.Until != 0 {
			key.Until = time.UnixMicro(k.Until).UTC().Format(timeLayout)
		}
		t.Keys = append(t.Keys, key)
	}
	var b bytes.Buffer
	encode := json.NewEncoder(&b)
	encode.SetEscapeHTML(false)
	encode.SetIndent("", "  ")
	if err := encode.Encode(t); err != nil {
		panic("trust: " + err.Error()) // Audit is valid JSON, and strings always encode
	}
	return b.Bytes()
}

// Parse parses the output of Encode, an audit state of format 1, or a bare checkpoint. Every error
// wraps ErrInvalid.
func Parse(b []byte) (State, error) {
	s, err := parse(b)
	if err != nil {
		return State{}, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	return s, nil
}

func parse(b []byte) (State, error) {
	if len(b) > MaxBytes {
		return State{}, fmt.Errorf("more than %d bytes", MaxBytes)
	}
	text := plaintext.DecodeLines(b)
	c, _, err := tlog.ParseCheckpoint(text)
	if err == nil || !strings.HasPrefix(strings.TrimSpace(text), "{") {
		return State{Pin: sign.Signed{Checkpoint: c, Note: text}}, err
	}
	var head struct{ Format int }
	if err := json.Unmarshal([]byte(text), &head); err != nil {
		return State{}, err
	}
	var t stateText
	switch head.Format {
	case format:
		err = DecodeStrictly([]byte(text), &t)
	case auditFormat:
		t, err = convertAuditFormat([]byte(text))
	default:
		err = fmt.Errorf("format %d is unknown to this version, which supports up to %d", head.Format, format)
		if head.Format > format {
			err = fmt.Errorf("%w; %w", err, ErrLaterVersion)
		}
	}
	if err != nil {
		return State{}, err
	}
	return t.toState()
}

// DecodeStrictly decodes one JSON value and rejects unknown fields, because a field that a later
// version adds may restrict trust.
func DecodeStrictly(b []byte, to any) error {
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(to); err != nil {
		return err
	}
	if _, err := d.Token(); err != io.EOF {
		return errors.New("unexpected trailing data")
	}
	return nil
}

// convertAuditFormat converts format 1, which has the auditor's progress at the top level.
func convertAuditFormat(b []byte) (t stateText, err error) {
	var old struct {
		Keys       []string `json:"keys"`
		Given      []string `json:"given_keys"`
		Checkpoint string   `json:"checkpoint"`
	}
	var rest map[string]json.RawMessage
	if err := errors.Join(json.Unmarshal(b, &old), json.Unmarshal(b, &rest)); err != nil {
		return t, err
	}
	if _, err := sign.Open(old.Checkpoint, old.Keys...); err != nil {
		return t, err
	}
	t.Checkpoint, t.Given = old.Checkpoint, old.Given
	for _, k := range old.Keys {
		t.Keys = append(t.Keys, keyText{Key: k})
	}
	for _, name := range []string{"format", "keys", "given_keys"} {
		delete(rest, name)
	}
	t.Audit, err = json.Marshal(rest)
	return t, err
}

func (t *stateText) toState() (State, error) {
	c, _, err := tlog.ParseCheckpoint(t.Checkpoint)
	if err != nil {
		return State{}, err
	}
	s := State{Keys: Keys{Given: t.Given}, Pin: sign.Signed{Checkpoint: c, Note: t.Checkpoint}, Audit: t.Audit}
	for _, k := range t.Keys {
		key := sign.Public{Verifier: k.Key}
		if k.Until != "" {
			until, err := time.Parse(timeLayout, k.Until)
			key.Until = until.UnixMicro()
			if err != nil || key.Until <= 0 {
				return State{}, fmt.Errorf("invalid expiry %.40q", k.Until)
			}
		}
		s.Keys.Current = append(s.Keys.Current, key)
	}
	switch {
	case slices.ContainsFunc(slices.Concat(t.Given, sign.VerifiersOf(s.Keys.Current)), func(v string) bool { return !sign.IsVerifier(v) }):
		return State{}, errors.New("a key is not a verifier key") // It may be a private key, so do not quote it.
	case len(t.Keys) == 0 && len(t.Given) > 0:
		return State{}, errors.New("given_keys without keys")
	case len(t.Changes) > MaxChanges:
		return State{}, fmt.Errorf("%d key changes, want at most %d", len(t.Changes), MaxChanges)
	}
	for _, stored := range t.Changes {
		text := unmark(stored)
		change, _, err := sign.ParseChange(text)
		if err != nil {
			return State{}, err
		}
		s.Keys.Changes = append(s.Keys.Changes, text)
		if text != stored {
			s.Accepted = JoinOrigins(s.Accepted, []string{change.Origin})
		}
		if at, ok := change.End(); ok {
			s.Keys.setEnd(End{Checkpoint: at, Next: change.Origin, Statement: text})
		}
	}
	return s, nil
}
