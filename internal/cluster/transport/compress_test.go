package transport

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func randomBytes(n int, seed byte) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(b)
	return b
}

func order(i int) []byte {
	return fmt.Appendf(nil, `{"order":%d,"customer":"customer-%d","status":"shipped","currency":"EUR","amount":%d,`+
		`"address":{"street":"Harbour Road","city":"Lisbon"},"carrier":"overnight express"}`, i, i*7919%1000, i*104729%100000)
}

func chunked(t testing.TB, c *compressor, plain []byte, verbatim bool) (wire []byte) {
	for part := range slices.Chunk(plain, chunkBytes) {
		chunk, err := c.encodeChunk(part, verbatim)
		if err != nil {
			t.Fatal(err)
		}
		wire = append(wire, chunk...)
	}
	return wire
}

func unchunked(wire io.Reader) *decompressor {
	return &decompressor{wire: reader{r: bufio.NewReader(wire), arm: func(bool) error { return nil }, moved: func(int) {}}}
}

// TestChunksRoundTrip checks that each written chunk can be read before more data arrives.
func TestChunksRoundTrip(t *testing.T) {
	sources := [][]byte{randomBytes(3*chunkBytes, 1), bytes.Repeat(order(1), 2000), make([]byte, 3*chunkBytes)}
	rapid.Check(t, func(rt *rapid.T) {
		var c compressor
		var wire bytes.Buffer
		d := unchunked(&wire)
		for range 12 {
			plain := sources[rapid.IntRange(0, 2).Draw(rt, "source")][:rapid.IntRange(1, 3*chunkBytes).Draw(rt, "bytes")]
			wire.Write(chunked(t, &c, plain, rapid.Bool().Draw(rt, "verbatim")))
			got := make([]byte, len(plain))
			if _, err := io.ReadFull(d, got); err != nil || !bytes.Equal(got, plain) {
				rt.Fatalf("%d bytes come back changed: %v", len(plain), err)
			}
		}
	})
}

func TestNoiseCostsLittle(t *testing.T) {
	var c compressor
	noise := randomBytes(17*chunkBytes, 1)
	if wire := chunked(t, &c, noise, false); len(wire) > len(noise)+len(noise)/5000 || c.skip != skipChunks {
		t.Errorf("%d bytes of noise take %d, and %d chunks will pass untried", len(noise), len(wire), c.skip)
	}
	if wire := chunked(t, &c, make([]byte, 30*chunkBytes), false); len(wire)/chunkBytes != skipChunks {
		t.Errorf("30 chunks of zeros after noise take %d bytes", len(wire))
	}
}

// Chunks containing a single-block zstd frame that repeats "x" five times.
const (
	goodChunk = "\x00\x05\x00\x0a\x28\xb5\x2f\xfd\x00\x40\x2a\x00\x00x"
	wideChunk = "\x00\x05\x00\x0a\x28\xb5\x2f\xfd\x00\x88\x2a\x00\x00x" // with a window of 128 MiB
)

func TestBadChunks(t *testing.T) {
	if got, err := io.ReadAll(unchunked(bytes.NewBufferString(goodChunk + "\x00\x01\x00\x00y"))); string(got) != "xxxxxy" || err != nil {
		t.Fatalf("good chunks give %q, %v", got, err)
	}
	for name, wire := range map[string]string{
		"empty": "\x00\x00\x00\x00", "no zstd": "\x00\x05\x00\x05hello", "wide window": wideChunk,
		"too few": "\x00\x06" + goodChunk[2:], "left over": "\x00\x05\x00\x0b" + goodChunk[4:] + "!",
	} {
		var bad *frameError
		if _, err := io.ReadAll(unchunked(bytes.NewBufferString(wire))); !errors.As(err, &bad) || bad.reason != badChunk {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func FuzzChunks(f *testing.F) {
	var c compressor
	f.Add(append(chunked(f, &c, order(1), false), chunked(f, &c, order(2), false)...))
	f.Add([]byte(goodChunk))
	f.Add([]byte(wideChunk))
	f.Add([]byte("\x00\x05\x00\x0d\x28\xb5\x2f\xfd\xa0\x00\x00\x00\x10\x2a\x00\x00x")) // a single segment of 256 MiB
	f.Fuzz(func(t *testing.T, wire []byte) {
		var err error
		took := testkit.Allocated(func() { _, err = io.Copy(io.Discard, unchunked(bytes.NewReader(wire))) })
		if took > 16<<20 || err != nil && !errors.As(err, new(*frameError)) {
			t.Fatalf("%d bytes were allocated: %v", took, err)
		}
	})
}

func BenchmarkCompress(b *testing.B) {
	var text []byte
	for i := 0; len(text) < 64*chunkBytes; i++ {
		text = append(text, order(i)...)
	}
	for name, plain := range map[string][]byte{"json": text, "noise": randomBytes(len(text), 1)} {
		b.Run(name, func(b *testing.B) {
			var c compressor
			b.SetBytes(chunkBytes)
			for i := 0; b.Loop(); i++ {
				if _, err := c.encodeChunk(plain[i%64*chunkBytes:][:chunkBytes], false); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
