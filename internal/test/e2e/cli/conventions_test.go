package cli

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestCLIConventions runs command lines that follow the conventions of other tools.
func TestCLIConventions(t *testing.T) {
	s := e2e.NewSample(t, "SCRIBE_LIMITS_MAX_BATCH_OPS=3")
	for _, c := range []struct {
		line       string
		code       int
		wantOutput string
	}{
		{`scribe put -1 -5 --endpoint 127.0.0.1:8001; scribe --json get -1`, 0, `"key":"-1","value":"-5"`},
		{`scribe put k '-----BEGIN x' --content-type -1; scribe get k -oout; cat out`, 0, "-----BEGIN x"},
		{`scribe put k --jsno`, 2, "put -- before"},
		{`printf '\xff' | scribe put k; scribe get k --json`, 0, `"value_b64":"/w=="`},
		{`scribe get nothing`, 1, "key_not_found"},
		{`SCRIBE_DETAILED_EXIT_CODES=1 scribe get nothing`, 3, "key_not_found"},
		{`scribe put k v --if-match 0`, 1, "precondition_failed"},
		{`scribe put k v --if-match 0 --detailed-exit-codes`, 4, "precondition_failed"},
		{`echo '[{"op":"put","key":"a","value":""},{"op":"delete","key":"k","if_match":0}]' | scribe batch`, 1, "precondition_failed"},
		{`scribe get a`, 1, "key_not_found"},
		{`scribe bench -n 10`, 1, "10 entries with 2.5 KiB of values under bench/, which can never be removed"},
		{`scribe bench get --detailed-exit-codes`, 3, "no live key"},
		{`scribe bench -n 10 --yes`, 0, "10 puts by 10 clients"},
		{`scribe put 'a$(b)' v >out; scribe __complete get ''`, 0, "-1\nbench/\ndocs/\ngreeting\nk\nlogs/\norders/\n:6\n"},
		{`scribe __complete del --prefix docs/`, 0, "docs/plan.pdf\n:4\n"},
		{`scribe del --prefix '' --yes`, 2, "--prefix is empty"},
		{`echo y | scribe del --prefix bench/`, 1, "deletes 10 keys"},
		{`scribe del --prefix bench/ --yes; scribe ls | wc -l`, 0, "10 keys deleted\n7\n"},
		{`scribe --version --json`, 0, `{"version":`},
	} {
		if code, out := s.Try(c.line); code != c.code || !strings.Contains(out, c.wantOutput) {
			t.Errorf("%s: exit status %d, want %d and %q\n%s", c.line, code, c.code, c.wantOutput, out)
		}
	}
	s.Kill()
	if code, out := s.Try("scribe get k --detailed-exit-codes"); code != 6 || strings.Contains(out, "written") {
		t.Errorf("without a node: exit status %d\n%s", code, out)
	}
}

// TestClientStreamsValues writes values of known and unknown length, and one from a failing reader.
func TestClientStreamsValues(t *testing.T) {
	c, err := client.New([]string{e2e.Start(t, e2e.Options{}).URL("")}, client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.CloseIdleConnections()
	if _, err := c.PutReader(t.Context(), "k", iotest.TimeoutReader(strings.NewReader("half")), client.PutOptions{}); err == nil {
		t.Fatal("PutReader succeeded with a failing reader")
	}
	seq := uint64(0)
	for _, value := range [][]byte{nil, bytes.Repeat([]byte("large"), 1<<20)} {
		for _, from := range []io.Reader{bytes.NewReader(value), bytes.NewBuffer(value)} {
			if _, err := c.PutReader(t.Context(), "k", from, client.PutOptions{}); err != nil {
				t.Fatal(err)
			}
			r, err := c.GetReader(t.Context(), "k", client.GetOptions{})
			if err != nil {
				t.Fatal(err)
			}
			if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, value) || r.Seq != seq || r.Size != int64(len(value)) {
				t.Errorf("entry %d: %d bytes of %+v: %v", seq, len(got), r, err)
			}
			r.Close()
			seq++
		}
	}
}
