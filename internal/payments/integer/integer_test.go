package integer

import (
	"errors"
	"math/big"
	"strings"
	"testing"
)

func fits(x *big.Int) bool {
	return x.BitLen() < 128 || x.Sign() < 0 && new(big.Int).Not(x).BitLen() < 128
}

func parseBoth(t *testing.T, text string) (Int, *big.Int) {
	var wantErr error
	want, ok := new(big.Int).SetString(strings.Trim(text, " \t\r\n"), 10)
	if !ok || len(text) > MaxValueBytes {
		want, wantErr = new(big.Int), ErrSyntax
	} else if !fits(want) {
		want, wantErr = new(big.Int), ErrRange
	}
	got, err := ParseValue([]byte(text))
	if !errors.Is(err, wantErr) || got.String() != want.String() || got.Big().Cmp(want) != 0 {
		t.Fatalf("ParseValue(%q) = %v, %v, want %v, %v", text, got, err, want, wantErr)
	}
	return got, want
}

func FuzzAgreesWithBigInt(f *testing.F) {
	seeds := []string{"", "-", "-0", "+-1", " +007\n", "1.0", "1e3", "1_0", strings.Repeat("0", 65)}
	for _, shift := range []uint{0, 63, 64, 127, 128, 200} {
		for d := range int64(3) {
			x := new(big.Int).Lsh(big.NewInt(1), shift)
			text := x.Add(x, big.NewInt(d-1)).String()
			seeds = append(seeds, text, "-"+text)
		}
	}
	for _, seed := range seeds {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		x, bigX := parseBoth(t, text)
		for _, other := range seeds {
			y, bigY := parseBoth(t, other)
			want := new(big.Int).Add(bigX, bigY)
			if sum, ok := x.Add(y); ok != fits(want) || ok && sum.String() != want.String() || x.Cmp(y) != bigX.Cmp(bigY) {
				t.Fatalf("%v and %v have the sum %v (%t) and the order %d, want %v", x, y, sum, ok, x.Cmp(y), want)
			}
		}
	})
}
