package jsonenc

import (
	"bytes"
	"encoding/base64"
	"math/rand/v2"
	"testing"
)

func TestAppendStdBase64MatchesStandardLibrary(t *testing.T) {
	random := rand.NewChaCha8([32]byte{})
	for size := range 600 {
		src := make([]byte, size)
		_, _ = random.Read(src)
		dst := append(make([]byte, 0, size%7*100), "prefix"[:size%5]...)
		want := base64.StdEncoding.AppendEncode(bytes.Clone(dst), src)
		if got := AppendStdBase64(dst, src); !bytes.Equal(got, want) {
			t.Fatalf("%d bytes: got %s, want %s", size, got, want)
		}
	}
}

func BenchmarkAppendStdBase64(b *testing.B) {
	for name, encode := range map[string]func(dst, src []byte) []byte{"standard": base64.StdEncoding.AppendEncode, "pairs": AppendStdBase64} {
		b.Run(name, func(b *testing.B) {
			src, dst := make([]byte, 256), make([]byte, 0, 512)
			_, _ = rand.NewChaCha8([32]byte{}).Read(src)
			for b.Loop() {
				encode(dst, src)
			}
		})
	}
}
