package listwire

import (
	"bytes"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
)

// recoders decode each kind of list and encode it again.
var recoders = map[string]func([]byte) ([]byte, error){
	"page": func(b []byte) (out []byte, _ error) {
		t, err := DecodePage(b, func(e *Entry) error {
			if e == nil {
				out = AppendAbsent(out)
			} else {
				out = append(AppendEntry(out, e), e.Value...)
			}
			return nil
		})
		return AppendTrailer(out, &t), err
	},
	"keys": func(b []byte) (out []byte, _ error) {
		err := DecodeKeys(b, func(key []byte) error { out = AppendKey(out, string(key)); return nil })
		return out, err
	},
	"writes": func(b []byte) (out []byte, _ error) {
		err := DecodeWrites(b, func(w *Write) error { out = AppendWrite(out, w); return nil })
		return out, err
	},
	"results": func(b []byte) (out []byte, _ error) {
		err := DecodeResults(b, func(r *Result) error { out = AppendResult(out, r); return nil })
		return out, err
	},
}

func samples() map[string][]byte {
	page := AppendEntry(nil, &Entry{Op: 1, Flags: HasValue, Seq: 300, Time: -1, Leaf: merkle.Hash{1}, Key: []byte("k"),
		ContentType: []byte("a/b"), Principal: []byte("p"), BatchFirst: 299, BatchCount: 2,
		SubjectID: make([]byte, subjectIDSize), Subject: []byte("ann"), Salt: make([]byte, saltSize), Size: 1})
	page = AppendEntry(AppendAbsent(append(page, 'v')), &Entry{Op: 1, Flags: KeyMissing | Lost, Size: 7})
	writes := AppendWrite(nil, &Write{Key: []byte("k"), Value: []byte("v"), Headers: [9]string{"key", 8: "1"}})
	results := AppendResult(nil, &Result{Seq: 1, Time: 2, Leaf: merkle.Hash{3}, Size: 4, Principal: []byte("p"), IsEncrypted: true})
	writes = AppendWrite(writes, &Write{Kind: Batch, Value: []byte("{}")})
	results = AppendResult(results, &Result{Status: 201, Document: []byte("{}")})
	return map[string][]byte{
		"page": AppendTrailer(page, &Trailer{Next: "n", Index: "i", HasCoverage: true, Uncovered: 1, Size: 2, Position: "p", Remaining: 3}),
		"keys": AppendKey(AppendKey(nil, "a"), "\xff\x00"), "writes": AppendWrite(writes, &Write{Kind: Delete, Key: []byte("k")}),
		"results": AppendResult(results, &Result{Status: 412, Seq: 5, HasSeq: true, SubjectID: []byte("id"), Document: []byte("{}")}),
	}
}

func TestRoundTrip(t *testing.T) {
	for kind, b := range samples() {
		if got, err := recoders[kind](b); err != nil || !bytes.Equal(got, b) {
			t.Errorf("%s: got %x, %v, want %x", kind, got, err, b)
		}
		if _, err := recoders[kind](b[:len(b)-1]); err == nil {
			t.Errorf("%s: a truncated list was accepted", kind)
		}
	}
}

func TestMalformedListsAreRejected(t *testing.T) {
	page := samples()["page"]
	pageOf := func(e Entry) []byte { return AppendTrailer(AppendEntry(nil, &e), new(Trailer)) }
	malformed := map[string][][]byte{
		"page": {append(bytes.Clone(page), 0), pageOf(Entry{Op: 4}), pageOf(Entry{Op: 1, Flags: 32}), pageOf(Entry{Op: 1, Salt: []byte{1}}),
			pageOf(Entry{Op: 1, SubjectID: []byte{1}}), pageOf(Entry{Op: 1, Flags: HasValue, Size: 1 << 63})},
		"writes": {AppendWrite(nil, &Write{Kind: Delete, Value: []byte("v")}), AppendWrite(nil, &Write{Kind: Batch, Key: []byte("k")}),
			AppendWrite(nil, &Write{Kind: Batch + 1})},
		"results": {AppendResult(nil, &Result{Status: 200}), AppendResult(nil, &Result{Status: 600})},
	}
	for n := range page {
		malformed["page"] = append(malformed["page"], page[:n])
	}
	for kind, lists := range malformed {
		for _, b := range lists {
			if _, err := recoders[kind](b); err == nil {
				t.Errorf("%s: %x was accepted", kind, b)
			}
		}
	}
}

func FuzzDecode(f *testing.F) {
	for _, b := range samples() {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for kind, recode := range recoders {
			if first, err := recode(b); err == nil {
				if second, err := recode(first); err != nil || !bytes.Equal(first, second) || len(first) > len(b) {
					t.Errorf("%s: %x became %x, and then %x, %v", kind, b, first, second, err)
				}
			}
		}
	})
}
