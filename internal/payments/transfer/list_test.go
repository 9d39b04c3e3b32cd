package transfer

import (
	"errors"
	"reflect"
	"strings"
	"testing"
)

const twoAdds = `"adds":[{"key":"a","amount":-5},{"key":"b","amount":"+05"}]`

func nested(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }

// bodies maps each body to a part of its error, or to "" if it is valid.
var bodies = map[string]string{
	`{"key":"k",` + twoAdds + `}`: "",
	" {\n\"key\" : \"k\" , \"subject\": null, \"transfers\": [], " + twoAdds + " }\n":                                       "",
	`{"key_b64":"/w==",` + twoAdds + `,"data":{"a":"\ud800","a":1}}`:                                                        "",
	`{"transfers":[{"key":"k",` + twoAdds + `,"data":` + nested(10_000) + `}],"adds":[]}`:                                   "",
	`{"key":"k","hold":{"action":"reserve","timeout":"5"},"adds":[{"key":"a","amount":-5,"force":true,"if_exists":false}]}`: "",
	`{"key":"k","hold":{"action":"expire","unix_time":7}}`:                                                                  "",
	`{"key":"k","hold":{"action":"void"},"data":"expired"}`:                                                                 "",

	``:                                 "must be a JSON object",
	`[]`:                               "must be a JSON object",
	`{}`:                               `"key" and "adds"`,
	`{"key":"k",` + twoAdds + `,}`:     "not valid JSON",
	`{"key":"k",` + twoAdds + `}{}`:    "text after",
	`{"Key":"k",` + twoAdds + `}`:      `"Key" is unknown`,
	`{"key":"k","key":"l"}`:            "twice",
	`{"key":"\udc00"}`:                 "surrogate",
	"{\"key\":\"\xff\"}":               "UTF-8",
	`{"key":"k/data",` + twoAdds + `}`: "reserved",
	`{"key":"a",` + twoAdds + `}`:      "both its key",
	`{"key":"k","subject":"",` + twoAdds + `}`:                      "empty",
	`{"key":"k","salt":"AB",` + twoAdds + `}`:                       "lowercase hex",
	`{"key":"k",` + twoAdds + `,"data":` + nested(10_001) + `}`:     "10,000 levels",
	`{"key":"k","adds":[{"key":"a","amount":12.50}]}`:               "smallest unit",
	`{"key":"k","adds":[{"key":"a","amount":-1,"minimum":0}]}`:      `"minimum" is unknown`,
	`{"key":"k","adds":[{"key":"a"},{"key":"b"}]}`:                  "missing",
	`{"key":"k","adds":[{"key":"a","amount":1,"force":true}]}`:      "only a debit",
	`{"key":"k","adds":[{"key":"a","amount":0}]}`:                   "at least two",
	`{"key":"k","hold":{"action":"settle"}}`:                        "and not reserve",
	`{"key":"k","hold":{"action":"reserve","timeout":5}}`:           "exactly one add",
	`{"key":"k","hold":{"action":"void","timeout":5}}`:              "only a reservation",
	`{"key":"k","hold":{"action":"void"},"subject":"ann"}`:          "neither adds nor a subject",
	`{"key":"k","hold":{"action":"capture"},` + twoAdds + `}`:       "positive amount",
	`{"key":"k","transfers":[{"key":"k",` + twoAdds + `}]}`:         "both a transfer and a list",
	`{"transfers":[{"key":"k",` + twoAdds + `},{"transfers":[1]}]}`: "invalid transfer 1",
}

func TestParseList(t *testing.T) {
	for body, want := range bodies {
		_, err := ParseList([]byte(body))
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%.100s: got the error %v, want %q", body, err, want)
		}
	}
}

func TestLargeTransferGoesAlone(t *testing.T) {
	withAdds := func(n int) string {
		return `{"key":"k","adds":[` + strings.TrimSuffix(strings.Repeat(`{"key":"a","amount":0},`, n), ",") + `]}`
	}
	largeData := `{"key":"k",` + twoAdds + `,"data":"` + strings.Repeat("x", MaxListedBytes) + `"}`

	for list, isTooLarge := range map[string]bool{
		withAdds(MaxAdds):                             false,
		withAdds(MaxAdds + 1):                         true,
		withAdds(2) + "," + withAdds(MaxListedAdds-2): false,
		withAdds(2) + "," + withAdds(MaxListedAdds-1): true,
		largeData:                     false,
		largeData + "," + withAdds(2): true,
	} {
		_, err := ParseList([]byte(`{"transfers":[` + list + `]}`))
		if errors.Is(err, ErrTooLarge) != isTooLarge || (err != nil) != isTooLarge {
			t.Errorf("a list of %d bytes: got %v", len(list), err)
		}
	}
}

// FuzzParseList checks that a valid request survives its encoding, and gives a valid record.
func FuzzParseList(f *testing.F) {
	for body := range bodies {
		f.Add([]byte(body))
	}

	f.Fuzz(func(t *testing.T, body []byte) {
		list, err := ParseList(body)
		if err != nil {
			return
		}

		for _, r := range list.Requests {
			again, err := ParseList(r.AppendJSON(nil))
			if err != nil || !reflect.DeepEqual(again.Requests, []Request{r}) {
				t.Fatalf("%s is decoded as %+v, %v", r.AppendJSON(nil), again, err)
			}
			if r.FollowsReservation() || r.Sweep != nil {
				continue
			}

			record, _ := r.NewRecord(Basis{})
			reason := Reason{Code: "key_not_found", Key: r.Adds[0].Key}
			declined := Decline(record.Encode(), reason)
			parsed, err := Parse(MarkRestored(declined))
			if err != nil || *parsed.Reason != reason || !parsed.IsRestored {
				t.Fatalf("%s is parsed as %+v, %v", declined, parsed, err)
			}
			if len(declined) > len(record.Encode())+MaxDeclineGrowth(len(reason.Key)) {
				t.Fatalf("%s is longer than its bound", declined)
			}
		}
	})
}
