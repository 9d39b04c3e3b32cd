package vectors

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// postedHeader declares the book of posted.json.
const postedHeader = `{
"rules": {"records":"transfers/","decided_by":"node","accounts":[{"prefix":"wallets/","unit":"EUR","min":"0"},{"prefix":"wallets/bank/","min":"none"}]},
"scenarios": [
`

// A postedScenario has writes, and then the views of some accounts. They are abbreviated: @ stands for the prefix
// of its accounts, and # for that of its records.
type postedScenario struct {
	name   string
	writes []string
	views  []postedView
}

// A postedView has the posted lines and the open holds of an account, newest first.
type postedView struct {
	account      string
	lines, holds []string
}

// Each scenario starts with this payment.
const (
	postedOpening     = `{"key":"#open","adds":[{"key":"wallets/bank/main","amount":"-100"},{"key":"@ann","amount":"100"}]}`
	postedOpeningLine = `{"amount":"100","balance":"100","transfer":"#open","accounts":["wallets/bank/main"]}`
)

// reservationBody returns the request that reserves money of @ann. fields is empty, or starts with a comma.
func reservationBody(id string, amount int, fields string) string {
	return fmt.Sprintf(`{"key":"#%s","hold":{"action":"reserve","timeout":3600},"adds":[{"key":"@ann","amount":"-%d"}]%s}`, id, amount, fields)
}

// captureBody returns the request that pays @shop. holdFields and fields are empty, or start with a comma.
func captureBody(id string, amount int, holdFields, fields string) string {
	return fmt.Sprintf(`{"key":"#%s","hold":{"action":"capture"%s},"adds":[{"key":"@shop","amount":"%d"}]%s}`, id, holdFields, amount, fields)
}

var postedScenarios = []postedScenario{
	{"a plain payment", []string{
		`{"key":"#1","adds":[{"key":"@ann","amount":"-30"},{"key":"@shop","amount":"30"}],"data":{"order":7}}`,
	}, []postedView{
		{"@ann", []string{`{"amount":"-30","balance":"70","transfer":"#1","accounts":["@shop"],"data":{"order":7}}`}, nil},
		{"@shop", []string{`{"amount":"30","balance":"30","transfer":"#1","accounts":["@ann"],"data":{"order":7}}`}, nil},
	}},
	{"a void posts nothing", []string{
		reservationBody("1", 20, `,"data":"hotel"`), `{"key":"#1","hold":{"action":"void"}}`,
	}, []postedView{{"@ann", nil, nil}}},
	{"open holds beside a closed one and a payment", []string{
		reservationBody("1", 20, `,"data":"hotel"`), reservationBody("2", 5, ""), reservationBody("3", 7, ""),
		`{"key":"#2","hold":{"action":"void"}}`,
		`{"key":"#4","adds":[{"key":"@ann","amount":"-10"},{"key":"@shop","amount":"10"}]}`,
	}, []postedView{{"@ann",
		[]string{`{"amount":"-10","balance":"90","transfer":"#4","accounts":["@shop"]}`},
		[]string{`{"key":"#3","amount":"7","timeout":3600}`, `{"key":"#1","amount":"20","timeout":3600,"data":"hotel"}`},
	}}},
	{"a capture has the data of its reservation", []string{
		reservationBody("1", 20, `,"data":{"shop":"Cafe"}`), captureBody("1", 15, "", ""),
	}, []postedView{
		{"@ann", []string{`{"amount":"-15","balance":"85","transfer":"#1+close","hold":"#1","accounts":["@shop"],"data":{"shop":"Cafe"}}`}, nil},
		{"@shop", []string{`{"amount":"15","balance":"15","transfer":"#1+close","hold":"#1","accounts":["@ann"],"data":{"shop":"Cafe"}}`}, nil},
	}},
	{"a capture with its own data, and one without any", []string{
		reservationBody("1", 20, `,"data":"estimate"`), reservationBody("2", 5, ""),
		captureBody("1", 20, "", `,"data":"invoice"`), captureBody("2", 5, "", ""),
	}, []postedView{{"@ann", []string{
		`{"amount":"-5","balance":"75","transfer":"#2+close","hold":"#2","accounts":["@shop"]}`,
		`{"amount":"-20","balance":"80","transfer":"#1+close","hold":"#1","accounts":["@shop"],"data":"invoice"}`,
	}, nil}}},
	{"an increase", []string{
		reservationBody("1", 20, `,"data":"hotel"`), `{"key":"#1","hold":{"action":"increase","step":"night-2","amount":"25"},"data":"second night"}`,
	}, []postedView{{"@ann", nil, []string{`{"key":"#1","amount":"45","timeout":3600,"data":"hotel"}`}}}},
	{"partial captures leave the hold open", []string{
		reservationBody("1", 50, `,"data":"order"`), captureBody("1", 10, `,"step":"a"`, ""), captureBody("1", 15, `,"step":"b"`, `,"data":"parcel"`),
	}, []postedView{{"@ann", []string{
		`{"amount":"-15","balance":"75","transfer":"#1+step/b","hold":"#1","accounts":["@shop"],"data":"parcel"}`,
		`{"amount":"-10","balance":"90","transfer":"#1+step/a","hold":"#1","accounts":["@shop"],"data":"order"}`,
	}, []string{`{"key":"#1","amount":"25","timeout":3600,"data":"order"}`}}}},
	{"a hold with nothing left is not listed", []string{
		reservationBody("1", 5, ""), reservationBody("2", 10, ""), captureBody("2", 10, `,"step":"a"`, ""),
	}, []postedView{{"@ann",
		[]string{`{"amount":"-10","balance":"90","transfer":"#2+step/a","hold":"#2","accounts":["@shop"]}`},
		[]string{`{"key":"#1","amount":"5","timeout":3600}`},
	}}},
	{"an excess after a partial capture", []string{
		reservationBody("1", 20, `,"data":"dinner"`), captureBody("1", 5, `,"step":"a"`, ""), captureBody("1", 18, `,"exceed":true`, ""),
	}, []postedView{{"@ann", []string{
		`{"amount":"-18","balance":"77","transfer":"#1+close","hold":"#1","accounts":["@shop"],"data":"dinner"}`,
		`{"amount":"-5","balance":"95","transfer":"#1+step/a","hold":"#1","accounts":["@shop"],"data":"dinner"}`,
	}, nil}}},
	{"a capture that also debits its payer is one line", []string{
		reservationBody("1", 20, ""),
		`{"key":"#1","hold":{"action":"capture"},"adds":[{"key":"@shop","amount":"15"},{"key":"@ann","amount":"-2"},{"key":"@fees","amount":"2"}]}`,
	}, []postedView{
		{"@ann", []string{`{"amount":"-17","balance":"83","transfer":"#1+close","hold":"#1","accounts":["@shop","@fees"]}`}, nil},
		{"@fees", []string{`{"amount":"2","balance":"2","transfer":"#1+close","hold":"#1","accounts":["@ann"]}`}, nil},
	}},
	{"a sweep leaves the held money, and an empty sweep posts nothing", []string{
		reservationBody("1", 20, ""), `{"key":"#2","sweep":{"from":"@ann","to":"@shop"},"data":"payout"}`, `{"key":"#3","sweep":{"from":"@ann","to":"@shop"}}`,
	}, []postedView{{"@ann",
		[]string{`{"amount":"-80","balance":"20","transfer":"#2","accounts":["@shop"],"data":"payout"}`},
		[]string{`{"key":"#1","amount":"20","timeout":3600}`},
	}}},
	{"data with a subject", []string{
		`{"key":"#1","adds":[{"key":"@ann","amount":"-30"},{"key":"@shop","amount":"30"}],"data":{"note":"rent"},"subject":"ann-{n}"}`,
		reservationBody("2", 20, `,"data":"pharmacy","subject":"ann-{n}"`), captureBody("2", 5, `,"step":"a"`, ""),
		captureBody("2", 6, `,"step":"b"`, `,"data":"aspirin","subject":"ann-{n}"`),
	}, []postedView{{"@ann", []string{
		`{"amount":"-6","balance":"59","transfer":"#2+step/b","hold":"#2","accounts":["@shop"],"data":"aspirin"}`,
		`{"amount":"-5","balance":"65","transfer":"#2+step/a","hold":"#2","accounts":["@shop"],"data":"pharmacy"}`,
		`{"amount":"-30","balance":"70","transfer":"#1","accounts":["@shop"],"data":{"note":"rent"}}`,
	}, []string{`{"key":"#2","amount":"9","timeout":3600,"data":"pharmacy"}`}}}},
	{"a change of terms posts nothing", []string{
		reservationBody("1", 20, ""), `{"account":"@ann","terms":{"state":"frozen"}}`, captureBody("1", 15, "", ""),
	}, []postedView{{"@ann", []string{`{"amount":"-15","balance":"85","transfer":"#1+close","hold":"#1","accounts":["@shop"]}`}, nil}}},
	{"a payee does not see the other payees", []string{
		`{"key":"#1","adds":[{"key":"@shop","amount":"20"},{"key":"@ann","amount":"-30"},{"key":"@fees","amount":"4"},` +
			`{"key":"wallets/bank/main","amount":"-1"},{"key":"@shop","amount":"7"}]}`,
	}, []postedView{
		{"@ann", []string{`{"amount":"-30","balance":"70","transfer":"#1","accounts":["@shop","@fees"]}`}, nil},
		{"@shop", []string{`{"amount":"27","balance":"27","transfer":"#1","accounts":["@ann","wallets/bank/main"]}`}, nil},
	}},
}

func (s postedScenario) encode() string {
	list := func(items []string) string {
		if len(items) == 0 {
			return "[]"
		}
		return "[\n   " + strings.Join(items, ",\n   ") + "]"
	}

	var views []string
	for _, v := range s.views {
		if v.account == "@ann" {
			v.lines = append(v.lines, postedOpeningLine)
		}
		views = append(views, fmt.Sprintf("\n  {\"account\":%q,\"lines\":%s,\"holds\":%s}", v.account, list(v.lines), list(v.holds)))
	}
	text := fmt.Sprintf(` {"name":%q,"writes":%s,"views":[%s]}`, s.name, list(append([]string{postedOpening}, s.writes...)), strings.Join(views, ","))
	return strings.NewReplacer("@", "wallets/{n}/", "#", "transfers/{n}/").Replace(text)
}

func TestPostedVectorsAreCurrent(t *testing.T) {
	var scenarios []string
	for _, s := range postedScenarios {
		scenarios = append(scenarios, s.encode())
	}
	text := postedHeader + strings.Join(scenarios, ",\n") + "\n]\n}\n"
	if !json.Valid([]byte(text)) {
		t.Fatal("the vectors are not valid JSON")
	}
	checkText(t, "posted", text)
}
