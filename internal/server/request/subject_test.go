package request

import "testing"

func TestBinaryPutWithSubject(t *testing.T) {
	const put = "\x04\x01k\x01v\x03ann"
	ops, err := DecodeBinary([]byte(put+binaryPut("a", "b")), testLimits)
	if err != nil || len(ops) != 2 || ops[0].Subject != "ann" || ops[0].Op != ops[1].Op || ops[1].Subject != "" {
		t.Fatal(ops, err)
	}
	for n := 1; n < len(put); n++ {
		part := []byte(put[:n])
		if _, err := DecodeBinary(part, testLimits); err == nil {
			t.Errorf("a batch of the first %d bytes was accepted", n)
		}
		if complete, _, err := (BinarySplitter{}).CompletePrefix(part, false); complete != 0 || err != nil {
			t.Errorf("a stream did not wait after %d bytes: %v", n, err)
		}
		if _, _, err := (BinarySplitter{}).CompletePrefix(part, true); err == nil {
			t.Errorf("a stream of the first %d bytes was accepted", n)
		}
	}
	const empty = "\x04\x01k\x01v\x00"
	if _, err := DecodeBinary([]byte(empty), testLimits); err == nil {
		t.Error("a batch accepted an empty subject")
	}
	if ops := (BinarySplitter{}).Decode(nil, []byte(empty+put)); len(ops) != 2 || ops[0].Rejected == nil || ops[1].Rejected != nil {
		t.Errorf("the stream has %+v", ops)
	}
}
