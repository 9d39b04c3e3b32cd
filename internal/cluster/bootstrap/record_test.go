package bootstrap

import (
	"errors"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/vfs"
)

func TestRecordIsReadBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		fsys := vfs.NewMem()
		if err := fsys.MkdirAll("d"); err != nil {
			t.Fatal(err)
		}
		n := rapid.IntRange(1, MaxInitialMembers).Draw(t, "initial members")
		s := State{Instance: rapid.Uint64Min(1).Draw(t, "instance")}
		cluster := ""
		if rapid.Bool().Draw(t, "agreed") {
			s.Agreed = rapid.SliceOfN(rapid.Uint64Min(1), n, n).Draw(t, "instances")
			cluster = planOf(n).Cluster(s.Agreed).String()
		}
		if err := WriteRecord(fsys, "d", planOf(n), s); err != nil {
			t.Fatal(err)
		}
		got, err := ReadRecord(fsys, "d")
		if err != nil || !reflect.DeepEqual(got, &Record{s, cluster}) {
			t.Fatalf("%+v, %v; want %+v", got, err, s)
		}
		if !got.MatchesPlan(planOf(n)) || s.Agreed != nil && got.MatchesPlan(planOf(n+1)) {
			t.Errorf("%+v is on another plan", got)
		}
	})
}

func TestBadRecords(t *testing.T) {
	fsys := vfs.NewMem()
	if err := fsys.MkdirAll("d"); err != nil {
		t.Fatal(err)
	}
	if r, err := ReadRecord(fsys, "d"); r != nil || err != nil {
		t.Errorf("no file: %v, %v", r, err)
	}
	for _, text := range []string{"", "{", `{"format":1}`, `{"format":1,"instance":"0"}`, `{"format":1,"instance":"1","cluster_id":"x"}`,
		`{"format":1,"instance":"1","cluster_id":"x","agreed":"AAAAAAAAAAA"}`, `{"format":1,"instance":"1","agreed":"AAAAAAAAAAE"}`} {
		if err := vfs.WriteFileAtomic(fsys, "d", RecordName, []byte(text)); err != nil {
			t.Fatal(err)
		}
		if r, err := ReadRecord(fsys, "d"); !errors.As(err, new(*vfs.CorruptError)) {
			t.Errorf("%q: %+v, %v", text, r, err)
		}
	}
}

func FuzzParseAgreed(f *testing.F) {
	f.Add(FormatAgreed([]uint64{1, 1 << 63}))
	f.Add("AAAAAAAAAAA")
	f.Fuzz(func(t *testing.T, text string) {
		agreed, err := ParseAgreed(text)
		if err == nil && FormatAgreed(agreed) != text {
			t.Errorf("%q is read as %v", text, agreed)
		}
		if len(agreed) > MaxInitialMembers {
			t.Errorf("%d initial members", len(agreed))
		}
	})
}
