package command

import (
	"errors"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

func TestSignedRoundTrip(t *testing.T) {
	for _, s := range []Signed{{Note: "a"}, {Shown: true, Note: strings.Repeat("b", tlog.MaxIssuedCheckpointBytes)}} {
		data, err := EncodeSigned(s)
		if err != nil {
			t.Fatal(err)
		}
		if c, err := Decode(data); err != nil || c.Kind != KindSigned || c.Signed != s {
			t.Errorf("%+v, %v", c.Signed.Shown, err)
		}
		if _, err := Decode(data[:HeaderBytes+1]); !errors.Is(err, ErrMalformed) {
			t.Errorf("without a note it decodes: %v", err)
		}
	}
	for _, s := range []Signers{{Note: "a"}, {Principal: strings.Repeat("p", MaxPrincipalBytes), Note: strings.Repeat("b", sign.MaxChangeBytes)}} {
		data, err := EncodeSigners(s)
		if err != nil {
			t.Fatal(err)
		}
		if c, err := Decode(data); err != nil || c.Kind != KindSigners || c.Signers != s {
			t.Errorf("%+v, %v", c.Signers, err)
		}
		if _, err := Decode(append(data, make([]byte, sign.MaxChangeBytes)...)); !errors.Is(err, ErrMalformed) {
			t.Errorf("it decodes with too long a note: %v", err)
		}
	}
	if _, err := EncodeSigned(Signed{}); err == nil {
		t.Error("an empty note is encoded")
	}
	if _, err := EncodeSigners(Signers{Note: strings.Repeat("b", sign.MaxChangeBytes+1)}); err == nil {
		t.Error("too long a note is encoded")
	}
}

func TestTreeRoundTrip(t *testing.T) {
	data := EncodeTree(7)
	if c, err := Decode(data); err != nil || c.Kind != KindTree || c.Size != 7 || CheckForwarded(data) != nil {
		t.Errorf("%+v, %v", c, err)
	}
	if _, err := Decode(data[:len(data)-1]); !errors.Is(err, ErrMalformed) {
		t.Errorf("a truncated command decodes: %v", err)
	}
}
