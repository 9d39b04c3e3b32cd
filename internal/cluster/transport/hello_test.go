package transport

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"
	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/raft"
)

var update = flag.Bool("update", false, "write the golden files")

func genHello(t *rapid.T) hello {
	return hello{
		class:     rapid.SampledFrom(classes[:]).Draw(t, "class"),
		cluster:   raft.ClusterID(rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(t, "cluster")),
		from:      rapid.Uint64Min(1).Draw(t, "from"),
		to:        rapid.Uint64().Draw(t, "to"),
		instance:  rapid.Uint64().Draw(t, "instance"),
		nonce:     rapid.Uint64().Draw(t, "nonce"),
		addr:      rapid.StringN(0, -1, maxAddr).Draw(t, "addr"),
		replyOnly: rapid.Bool().Draw(t, "replyOnly"),
	}
}

func genReply(t *rapid.T) helloReply {
	return helloReply{
		verdict:  verdictCode(rapid.IntRange(0, int(lastVerdict)).Draw(t, "verdict")),
		level:    rapid.Uint16().Draw(t, "level"),
		cluster:  raft.ClusterID(rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(t, "cluster")),
		from:     rapid.Uint64().Draw(t, "from"),
		to:       rapid.Uint64().Draw(t, "to"),
		instance: rapid.Uint64().Draw(t, "instance"),
		nonce:    rapid.Uint64().Draw(t, "nonce"),
		reason:   rapid.StringN(0, -1, maxReason).Draw(t, "reason"),
	}
}

// TestHelloRoundTrip checks that a hello and a reply are read exactly as written, and that a
// flipped bit is detected.
func TestHelloRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h, a := genHello(t), genReply(t)
		hb, ab := h.append(nil), a.append(nil, h.nonce)
		r := bytes.NewReader(append(bytes.Clone(hb), "more"...))
		if got, err := readHello(r); err != nil || got != h || r.Len() != 4 {
			t.Fatalf("read %+v, %v, %d bytes left; wrote %+v", got, err, r.Len(), h)
		}
		r = bytes.NewReader(append(bytes.Clone(ab), "more"...))
		if got, err := readReply(r, h.nonce); err != nil || got != a || r.Len() != 4 {
			t.Fatalf("read %+v, %v, %d bytes left; wrote %+v", got, err, r.Len(), a)
		}
		if _, err := readReply(bytes.NewReader(ab), h.nonce^1); err == nil && a.verdict != rejectedVersion {
			t.Fatal("a reply to a different hello was accepted")
		}
		flip := func(b []byte) []byte {
			b = bytes.Clone(b)
			b[rapid.IntRange(0, len(b)-1).Draw(t, "at")] ^= 1 << rapid.IntRange(0, 7).Draw(t, "bit")
			return b
		}
		if _, err := readHello(bytes.NewReader(flip(hb))); err == nil {
			t.Fatal("a changed hello passed")
		}
		if _, err := readReply(bytes.NewReader(flip(ab)), h.nonce); err == nil {
			t.Fatal("a modified reply was accepted")
		}
	})
}

func TestLongReasonIsCut(t *testing.T) {
	a := helloReply{verdict: rejectedAdmit, reason: strings.Repeat("x", 3*maxReason)}
	got, err := readReply(bytes.NewReader(a.append(nil, 5)), 5)
	if err != nil || got.reason != a.reason[:maxReason] {
		t.Fatalf("reason of %d bytes, %v", len(got.reason), err)
	}
}

func verdictOf(err error) verdictCode {
	var no *rejectedError
	if errors.As(err, &no) {
		return no.reason
	}
	return accepted
}

// resum recomputes the checksum of a modified hello.
func resum(b []byte) []byte {
	n := len(b) - 8
	binary.BigEndian.PutUint64(b[n:], xxhash.Sum64(b[:n]))
	return b
}

func TestHostileHellos(t *testing.T) {
	good := hello{class: Messages, cluster: testCluster, from: 1, to: 2, addr: "127.0.0.1:9001"}.append(nil)
	change := func(f func(b []byte)) []byte {
		b := bytes.Clone(good)
		f(b)
		return resum(b)
	}
	for _, tc := range []struct {
		name  string
		bytes []byte
		want  verdictCode
	}{
		{"nothing", nil, accepted},
		{"a little", good[:7], accepted},
		{"half", good[:40], accepted},
		{"no checksum", good[:len(good)-8], accepted},
		{"HTTP", []byte("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"), rejectedMagic},
		{"TLS", append([]byte{0x16, 3, 1, 2, 0}, make([]byte, 600)...), rejectedTLS},
		{"version 0", change(func(b []byte) { b[9] = 0 }), rejectedVersion},
		{"version 2", change(func(b []byte) { b[9] = 2 }), rejectedVersion},
		{"no class", change(func(b []byte) { b[10] = 0 }), rejectedMagic},
		{"class 4", change(func(b []byte) { b[10] = 4 }), rejectedMagic},
		{"reserved", change(func(b []byte) { b[13] = 1 }), rejectedMagic},
		{"unknown flag", change(func(b []byte) { b[12] = 2 }), rejectedMagic},
		{"node 0", change(func(b []byte) { b[39] = 0 }), rejectedMagic},
		{"shorter address", change(func(b []byte) { b[11]-- }), rejectedMagic},
		{"longer address", change(func(b []byte) { b[11]++ }), accepted}, // cut off
	} {
		_, err := readHello(bytes.NewReader(tc.bytes))
		if err == nil || verdictOf(err) != tc.want {
			t.Errorf("%s: %v, want %v", tc.name, err, tc.want)
		}
	}
}

// TestReplyFromOtherVersion checks that a reply from another protocol version is understood.
func TestReplyFromOtherVersion(t *testing.T) {
	b := helloReply{verdict: rejectedVersion, from: 2, reason: "it speaks version 1, we speak 9"}.append(nil, 0)
	b[9] = 9
	n := len(b) - 8
	binary.BigEndian.PutUint64(b[n:], replySum(0, b[:n]))
	a, err := readReply(bytes.NewReader(b), 12345)
	if err != nil || a.verdict != rejectedVersion || a.from != 2 {
		t.Fatalf("%+v, %v", a, err)
	}
	b[10] = byte(accepted)
	binary.BigEndian.PutUint64(b[n:], replySum(12345, b[:n]))
	if _, err := readReply(bytes.NewReader(b), 12345); verdictOf(err) != rejectedVersion {
		t.Fatalf("accepted by a node of another version: %v", err)
	}
}

func FuzzHello(f *testing.F) {
	f.Add(hello{class: Messages, cluster: testCluster, from: 1, to: 2, addr: "a:1"}.append(nil))
	f.Add(helloReply{verdict: rejectedCluster, from: 2, to: 1, reason: "no"}.append(nil, 7))
	f.Add(bytes.Repeat([]byte{0xff}, 300))
	f.Fuzz(func(t *testing.T, b []byte) {
		if h, err := readHello(bytes.NewReader(b)); err == nil {
			if again := h.append(nil); !bytes.HasPrefix(b, again) {
				t.Fatalf("read %+v, which was not written", h)
			}
		}
		if a, err := readReply(bytes.NewReader(b), 7); err == nil {
			for _, nonce := range []uint64{0, 7} {
				again := a.append(nil, nonce)
				// Reserved bytes and other versions are accepted, so that later versions can use
				// them.
				if len(b) >= len(again) && bytes.Equal(b[16:len(again)-8], again[16:len(again)-8]) {
					return
				}
			}
			t.Fatalf("read %+v, which was not written", a)
		}
	})
}

// TestGoldenBytes pins the format.
func TestGoldenBytes(t *testing.T) {
	h := hello{
		class: Bulk, cluster: testCluster, from: 1, to: 2, instance: 0x1122334455667788, nonce: 17,
		addr: "127.0.0.1:9001",
	}
	a := helloReply{cluster: testCluster, from: 2, to: 1, instance: 0x99aabbccddeeff00, nonce: 4}
	leveled := a
	leveled.level = 0x0102
	no := helloReply{verdict: rejectedTo, cluster: testCluster, from: 3, to: 1, nonce: 4, reason: "this is node 3, not node 2"}
	bootstrap := helloReply{verdict: rejectedBootstrap, cluster: testCluster, from: 2, to: 1, nonce: 4,
		agreement: agreement{present: true, text: "1,2,3"}}
	for name, b := range map[string][]byte{
		"bootstrap": bootstrap.append(nil, h.nonce),
		"hello":     h.append(nil),
		"accepted":  a.append(nil, h.nonce),
		"level":     leveled.append(nil, h.nonce),
		"refused":   no.append(nil, h.nonce),
		"frames":    encode(t, newSalt(17, 4), frame{kindBulk, []byte("a bulk payload")}, frame{kindPing, nil}),
	} {
		file := filepath.Join("testdata", "golden", name+".hex")
		text := hex.Dump(b)
		if *update {
			if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if string(want) != text {
			t.Errorf("%s: the bytes are not those of %s:\n%s", name, file, text)
		}
	}
}

// TestAgreementWireFormat checks that an agreement is encoded and decoded as released nodes do:
// verdict 11, and a reason that consists of a fixed prefix and the text.
func TestAgreementWireFormat(t *testing.T) {
	const prefix = "it belongs to no cluster yet, and founds one: "
	for _, text := range []string{"", "1,2,3", strings.Repeat("x", MaxAgreed)} {
		released := helloReply{verdict: 11, from: 2, reason: prefix + text}.append(nil, 17)
		want := helloReply{verdict: rejectedBootstrap, from: 2, agreement: agreement{present: true, text: text}}
		if got := want.append(nil, 17); !bytes.Equal(got, released) {
			t.Errorf("agreement %q is encoded as %q, want %q", text, got, released)
		}
		if got, err := readReply(bytes.NewReader(released), 17); err != nil || got != want {
			t.Errorf("decoded %+v, %v; want %+v", got, err, want)
		}
	}
	for _, want := range []helloReply{
		{verdict: rejectedAdmit, reason: prefix + "1,2,3"},
		{verdict: rejectedBootstrap, reason: guestReason},
	} {
		if got, err := readReply(bytes.NewReader(want.append(nil, 17)), 17); err != nil || got != want {
			t.Errorf("decoded %+v, %v; want the plain reason %+v", got, err, want)
		}
	}
}
