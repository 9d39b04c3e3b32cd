package discovery

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/vfs"
)

func wantVerdict(t *testing.T, b *Beacons, data []byte, want Verdict) {
	t.Helper()
	if addr, _, got := b.Receive(data, someKeys); got != want || (addr != "") != (want == Accepted) {
		t.Fatalf("%s with address %q, want %s", got, addr, want)
	}
}

func TestReplays(t *testing.T) {
	a, b := NewBeacons("n", "a:1", rand.Uint64), NewBeacons("n", "b:1", rand.Uint64)
	wantVerdict(t, b, a.Due(0, someKeys), Unconfirmed)
	first, second := b.Due(0, someKeys), b.Due(time.Second, someKeys)
	wantVerdict(t, b, second, Own)
	wantVerdict(t, a, second, Accepted)
	wantVerdict(t, a, second, Replayed)
	wantVerdict(t, a, first, Replayed)
	wantVerdict(t, NewBeacons("n", "a:1", rand.Uint64), second, Unconfirmed) // after a restart
	for range 2 * maxSenders {
		wantVerdict(t, a, NewBeacons("n", "c:1", rand.Uint64).Due(0, someKeys), Unconfirmed)
	}
	wantVerdict(t, a, second, Unconfirmed) // after its sender was evicted
	if len(a.senders) > maxSenders || a.Due(BeaconPause-1, someKeys) != nil {
		t.Fatalf("%d senders are kept, or a beacon is due early", len(a.senders))
	}
}

func TestForeignDatagrams(t *testing.T) {
	a := NewBeacons("n", "a:1", rand.Uint64)
	b := beacon{name: hashName("n"), incarnation: 1, counter: 1, echoes: []uint64{a.own.incarnation}, addr: "b:1"}
	wantVerdict(t, a, b.encode(nil), OtherSecret)
	wantVerdict(t, a, b.encode([][]byte{{1}}), OtherSecret)
	wantVerdict(t, a, NewBeacons("m", "b:1", rand.Uint64).Due(0, someKeys), OtherName)
	wantVerdict(t, a, []byte("SCRD\x02"), OtherVersion)
	wantVerdict(t, a, nil, Malformed)
	good := b.encode(someKeys)
	for i := range good {
		changed := slices.Clone(good)
		changed[i] ^= 1
		a.Receive(changed, someKeys)
		a.Receive(good[:i], someKeys)
	}
	if len(a.senders) > 0 || a.awaited {
		t.Fatal("a foreign datagram has left a trace")
	}
	wantVerdict(t, a, b.encode([][]byte{{1}, someKeys[0]}), Accepted) // during secret rotation
}

func TestBeaconRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.Uint64()
		b := beacon{rapid.Bool().Draw(t, "member"), n.Draw(t, "name"), n.Draw(t, "incarnation"), n.Draw(t, "counter"),
			rapid.SliceOfN(n, 1, maxEchoes).Draw(t, "echoes"), rapid.StringMatching(`[a-z]{1,253}:1`).Draw(t, "addr")}
		keys := slices.Repeat(someKeys, rapid.IntRange(0, maxTags).Draw(t, "keys"))
		data := b.encode(keys)
		if got, v := decode(data, b.name, keys); v != Accepted || !reflect.DeepEqual(got, b) || len(data) > MaxDatagram {
			t.Fatalf("%s: %+v of %d bytes", v, got, len(data))
		}
	})
}

func FuzzDatagram(f *testing.F) {
	b := beacon{name: 1, echoes: []uint64{2}, addr: "a:1"}
	f.Add(b.encode(nil))
	f.Add(b.encode(someKeys))
	f.Fuzz(func(t *testing.T, data []byte) {
		if got, v := decode(data, 1, nil); v == Accepted && !bytes.Equal(got.encode(nil), data) {
			t.Fatalf("%+v has two encodings", got)
		}
		if got, v := decode(data, 1, someKeys); v == Accepted && !reflect.DeepEqual(got, b) {
			t.Fatalf("%+v was made without the key", got)
		}
	})
}

func TestStateFile(t *testing.T) {
	fsys, dir := vfs.NewOS(), t.TempDir()
	want := State{Instance: 1<<64 - 1, Ticket: 3, Backs: 1, Promise: &Proposal{By: 1, Founders: []ProposedMember{{1, "a:1", 1, 0}, {2, "b:1", 1<<64 - 1, 3}}}}
	if err := WriteState(fsys, dir, want); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadState(fsys, dir); err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("%+v, %v", got, err)
	}
	if err := vfs.WriteFileAtomic(fsys, dir, StateName, []byte(`{"format":1,"inst`)); err != nil {
		t.Fatal(err)
	}
	var corrupt *vfs.CorruptError
	if _, err := ReadState(fsys, dir); !errors.As(err, &corrupt) {
		t.Fatalf("corrupt state was not reported: %v", err)
	}
}
