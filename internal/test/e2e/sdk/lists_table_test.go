//go:build sdk

package sdk

import (
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/client"
)

// A listCall is one call for a list of transfers, which is written as "ID PAYER PAYEE AMOUNT [subject]
// [exists]; ...". Every payer but the bank has a minimum of 0. A decline in want has its reason's balance.
type listCall struct {
	list, want  string
	fault       listFault
	maxRequests int // 0 for any number
}

// A listFault is what a relay does during one call.
type listFault struct {
	// The transfer failingID gets a problem with code. With "*", each whole request gets it.
	failingID string
	code      client.Code

	losesList     bool // the response to the first list of writes is lost
	dividesAdds   bool // the adds of a transfer arrive with a seventh of their amounts
	dropsSalt     bool // a transfer arrives without the salt that identifies its call
	hidesIncluded bool // entries cannot be read by seq, as if the archive were down
}

// repeatList formats a list n times, with the repetition's number as its argument.
func repeatList(n int, format string) string {
	var lists []string
	for i := range n {
		lists = append(lists, fmt.Sprintf(format, i))
	}
	return strings.Join(lists, "; ")
}

const (
	dependentList = "1 bank ann 5 subject; 2 bank bob 1; 3 ann cy 5; 4 cy shop 5; 5 bob shop 9; 1 bank ann 6"
	billingRun    = "a%[1]d u%[1]d fees 9; b%[1]d u%[1]d fees 9"
)

// listTable has the outcomes that docs/reference/format/transfer.md specifies. Each row starts with empty accounts.
var listTable = map[string][]listCall{
	"top-up-first":   {{list: "1 bank ann 5; 2 ann shop 5", want: "applied applied"}},
	"top-up-last":    {{list: "1 ann shop 5; 2 bank ann 5", want: "declined:0 applied"}},
	"top-up-subject": {{list: "1 bank ann 5 subject; 2 ann shop 5; 3 ann shop 1 subject", want: "applied applied declined:0"}},
	"places": {{list: "1 bank ann 3; 2 ann shop 5; 3 bank ann 1; 4 ann shop 5; 5 bank ann 1; 6 ann shop 5; 7 ann shop 5",
		want: "applied declined:3 applied declined:4 applied applied declined:0"}},
	"only-declines":   {{list: "1 ann shop 5; 2 bob shop 5", want: "declined:0 declined:0"}},
	"missing-account": {{list: "1 bank ann 5 exists; 2 bank ann 1; 3 bank ann 5 exists", want: "declined: applied applied"}},
	"repetitions": {{list: "1 bank ann 10; 2 ann shop 900; 2 ann shop 1; 2 ann shop 900; 1 bank ann 10; 3 ann shop 10",
		want: "applied declined:10 conflict declined:10 applied_before applied"}},
	"two-rounds": {{list: repeatList(255, "%d bank ann 1") + "; x ann shop 256; y bank ann 1; z ann shop 256",
		want: strings.Repeat("applied ", 255) + "declined:255 applied applied"}},
	"billing": {
		{list: repeatList(100, "%[1]d bank u%[1]d 10"), want: strings.Repeat("applied ", 100)},
		{list: repeatList(100, billingRun), want: strings.Repeat("applied declined:1 ", 100), maxRequests: 10},
		{list: repeatList(100, billingRun), want: strings.Repeat("applied_before declined:1 ", 100), maxRequests: 10},
	},
	"distant-redeliveries": {
		{list: repeatList(40, "%d bank ann 1"), want: strings.Repeat("applied ", 40)},
		{list: "39 bank ann 1; 0 bank ann 1; 2 bank ann 1", want: "applied_before applied_before applied_before"},
	},
	"key-store-down": {
		{list: dependentList, fault: listFault{failingID: "1", code: client.CodeKeyStoreUnavailable},
			want: "unknown applied unknown unknown declined:1 unknown"},
		{list: dependentList, want: "applied applied_before applied applied declined:1 conflict"},
	},
	"cold-account": {{list: dependentList, fault: listFault{failingID: "2", code: client.CodeColdUnavailable},
		want: "applied unknown applied applied unknown conflict"}},
	"forbidden": {{list: dependentList, fault: listFault{failingID: "3", code: client.CodeForbidden},
		want: "applied applied unknown unknown declined:1 conflict"}},
	"unknown-repetition": {{list: "1 bank ann 5; 2 bob shop 1; 1 bank bob 5; 3 bob shop 1", fault: listFault{failingID: "1", code: client.CodeForbidden},
		want: "unknown declined:0 unknown unknown"}},
	"all-cold": {{list: repeatList(12, "%d bank ann 1"), fault: listFault{failingID: "*", code: client.CodeColdUnavailable},
		want: strings.Repeat("unknown ", 12), maxRequests: 18}},
	"no-leader": {{list: repeatList(300, "%d bank ann 1"), fault: listFault{failingID: "*", code: client.CodeNoLeader},
		want: strings.Repeat("unknown ", 300), maxRequests: 10}},
	"lost-response": {{list: "1 bank ann 5; 2 ann shop 5; 3 ann shop 5", fault: listFault{losesList: true}, want: "applied applied declined:0"}},
	"altered-amounts": {
		{list: "1 bank ann 70", fault: listFault{dividesAdds: true}, want: "unknown"},
		{list: "1 bank ann 70", want: "conflict"},
		{list: "1 bank ann 70; 2 bank bob 1", want: "conflict applied"},
	},
	"no-salt": {
		{list: "1 bank ann 70", fault: listFault{dropsSalt: true}, want: "unknown"},
		{list: "1 bank ann 70", want: "applied_before"},
	},
	"archive-down": {
		{list: "1 bank ann 70", want: "applied"},
		{list: "1 bank ann 70", fault: listFault{hidesIncluded: true}, want: "applied_before:unproven"},
		{list: "1 bank ann 70", want: "applied_before"},
	},
}
