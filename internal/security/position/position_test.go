package position

import (
	"errors"
	"io"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
)

func TestCheck(t *testing.T) {
	leafFor := func(seq uint64) (merkle.Hash, error) {
		if seq == 0 {
			return merkle.Hash{}, io.ErrUnexpectedEOF
		}
		return merkle.Hash{byte(seq)}, nil
	}
	for name, tc := range map[string]struct {
		at     Position
		mayLag bool
		want   error
	}{
		"start":                   {Position{}, false, nil},
		"last entry":              {After(2, merkle.Hash{2}), false, nil},
		"replaced entry":          {After(2, merkle.Hash{9}), false, ErrOtherHistory},
		"replaced, lagging":       {After(2, merkle.Hash{9}), true, ErrOtherHistory},
		"beyond the end":          {After(3, merkle.Hash{3}), false, ErrOtherHistory},
		"beyond the end, lagging": {After(3, merkle.Hash{3}), true, ErrAhead},
		"unreadable entry":        {After(0, merkle.Hash{}), false, io.ErrUnexpectedEOF},
	} {
		if err := tc.at.Check(Ledger{Size: 3, MayLag: tc.mayLag, LeafFor: leafFor}); !errors.Is(err, tc.want) {
			t.Errorf("%s: got %v, want %v", name, err, tc.want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for text, valid := range map[string]bool{
		"start": true, "0-0123456789abcdef": true, "12-0123456789ABCDEF": true,
		"": false, "12": false, "12-": false, "-0123456789abcdef": false, "12-0123456789abcd": false,
		"18446744073709551615-0123456789abcdef": false,
	} {
		if _, ok := Parse(text); ok != valid {
			f.Errorf("Parse(%q) reports %v", text, ok)
		}
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if p, ok := Parse(text); ok {
			if again, ok := Parse(p.String()); !ok || again != p {
				t.Errorf("%q is %v, which parses as %v", text, p, again)
			}
		}
	})
}
