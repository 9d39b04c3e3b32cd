package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestBatchRejectsAConditionOnAKeyThatItHasWritten(t *testing.T) {
	// KEY stands for a key with the value 100, and SEQ for its seq.
	const (
		put       = `{"op":"put","key":"KEY","value":"1"}`
		matching  = `{"op":"put","key":"KEY","value":"2","if_match":SEQ}`
		check     = `{"op":"check","key":"KEY","if_match":SEQ}`
		elsewhere = `{"op":"put","key":"KEY/other","value":"1","if_none_match":"*"}`
		accepted  = -1
	)
	c := startNode(t)
	for i, batch := range []struct {
		ops      []string
		rejected int // the index of the operation
	}{
		{[]string{matching, matching}, 1},
		{[]string{check, put, elsewhere, matching}, 3},
		{[]string{put, `{"op":"delete","key":"KEY","if_match":SEQ}`}, 1},
		{[]string{`{"op":"delete","key":"KEY"}`, `{"op":"put","key":"KEY","value":"","if_none_match":"*"}`}, 1},
		{[]string{elsewhere, put, elsewhere, matching}, 2},

		{[]string{matching, elsewhere}, accepted},
		{[]string{matching, put}, accepted},
		{[]string{matching, check}, accepted},
		{[]string{put, `{"op":"put","key":"KEY","value":"2","if_unchanged_since":SIZE}`}, accepted},
		{[]string{put, `{"op":"add","key":"KEY","amount":"1","if_match":SEQ}`}, accepted},
	} {
		key := fmt.Sprint("account-", i)
		seq := decode[struct{ Seq uint64 }](c, c.want(201, "PUT /v1/kv/"+key+" 100").body).Seq
		request := strings.NewReplacer("KEY", key, "SEQ", fmt.Sprint(seq), "SIZE", fmt.Sprint(seq+1)).Replace(batchOf(batch.ops...))

		if batch.rejected == accepted {
			c.want(201, request)
			continue
		}
		c.want(400, request).has("already put or deleted", fmt.Sprintf(`"op_index":%d`, batch.rejected))
		c.wantValue(key, "100", "")
	}
}
