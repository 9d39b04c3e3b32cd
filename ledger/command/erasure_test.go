package command

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/tlog"
)

func TestEncryptedWrite(t *testing.T) {
	field, err := index.NewField("a", index.Text)
	if err != nil {
		t.Fatal(err)
	}
	indexed := new(index.Table)
	indexed.Add(index.Definition{Name: "x", Fields: []index.Field{field}}, 0)
	w := &Write{ErasureRevision: 7, Follows: true, IsBatch: true,
		Ops: []Op{{Op: tlog.OpPut, Key: []byte("k"), ContentType: erasure.EnvelopePrefix, Value: []byte(`{"a":"x"}`)}}}
	for _, table := range []*index.Table{nil, indexed} {
		data, err := EncodeIndexed(w, Lookups{}, table)
		if err != nil {
			t.Fatal(err)
		}
		c, err := Decode(data)
		if err != nil || c.Kind != KindExtended || c.Write.ErasureRevision != 7 || !c.Write.Follows ||
			c.IndexRevision != table.Revision() || c.Rows.Count != 0 {
			t.Errorf("decoded %+v, %v", c, err)
		}
		if !IsWrite(data) {
			t.Error("the command is no write")
		}
		data[HeaderBytes+7] = 0
		if _, err := Decode(data); err == nil {
			t.Error("the revision 0 is accepted")
		}
	}
	w.Ops[0].Subject = "alice"
	if _, err := EncodeWrite(w); err == nil {
		t.Error("the plaintext of a subject was encoded")
	}
}

func TestErasureChange(t *testing.T) {
	for _, change := range []erasure.Change{
		{Store: erasure.StoreID{1}},
		{Revision: 3, Subject: erasure.SubjectID{2}, Status: erasure.Status{Erased: 2, Destroyed: 1, Hold: true}},
	} {
		data := EncodeErasure(&change)
		if c, err := Decode(data); err != nil || c.Erasure != change || IsWrite(data) {
			t.Errorf("decoded %+v, %v; want %+v", c.Erasure, err, change)
		}
		wrapped := append(newWriteHeader(KindErasure, 0, &Write{ErasureRevision: 1}), data[HeaderBytes:]...)
		for _, bad := range [][]byte{data[:len(data)-1], append(bytes.Clone(data), 0), wrapped} {
			if _, err := Decode(bad); err == nil {
				t.Errorf("%x is accepted", bad)
			}
		}
	}
}

func TestLoss(t *testing.T) {
	for _, loss := range []erasure.Loss{
		{Store: erasure.StoreID{1}, Through: 2},
		{Keys: []erasure.KeyID{{Subject: erasure.SubjectID{2}, Generation: 1}, {Generation: 3, Random: [6]byte{4}}}},
	} {
		change := erasure.Change{Revision: 3, Loss: &loss}
		data := EncodeErasure(&change)
		if c, err := Decode(data); err != nil || !reflect.DeepEqual(c.Erasure, change) {
			t.Errorf("decoded %+v, %v; want %+v", c.Erasure.Loss, err, loss)
		}
		for _, bad := range [][]byte{data[:len(data)-1], append(bytes.Clone(data), 0), EncodeErasure(&erasure.Change{Loss: &loss})} {
			if _, err := Decode(bad); err == nil {
				t.Errorf("%x is accepted", bad)
			}
		}
	}
}
