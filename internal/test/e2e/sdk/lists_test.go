//go:build sdk

package sdk

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// An sdkOutcome is the result of a transfer, as a driver reports it with "details".
type sdkOutcome struct {
	Outcome         client.TransferOutcome `json:"outcome"`
	ReasonCode      client.Code            `json:"reason_code"`
	ReasonKey       string                 `json:"reason_key"`
	ReasonBalance   string                 `json:"reason_balance"`
	AmountsUnproven bool                   `json:"amounts_unproven"`
}

func (o sdkOutcome) String() string {
	switch {
	case o.Outcome == client.TransferDeclined:
		return "declined:" + o.ReasonBalance
	case o.AmountsUnproven:
		return string(o.Outcome) + ":unproven"
	}
	return string(o.Outcome)
}

// sdkLists runs listTable and random lists with every client, as a tenant and with an unlimited access key.
func sdkLists(t *testing.T) {
	node := e2e.Start(t, e2e.Options{Env: []string{e2e.NewMasterKeyFile(t).Env()}})
	verify := []string{node.VerifierKey()}
	admin := newLedgerReader(t, client.Options{}, node.URL("")).addKey(t, client.AccessKey{Name: "admin", Role: "admin"})
	tenant := newLedgerReader(t, client.Options{Key: admin}, node.URL("")).
		addKey(t, client.AccessKey{Name: "worker", Tenant: "bank", AppendOnly: true, AllowAdds: true})
	relay := &listRelay{next: testkit.NewProxy(&url.URL{Scheme: "http", Host: node.Addr})}
	relay.begin(listFault{})
	server := httptest.NewServer(relay)
	defer server.Close()
	forEachLanguage(t, func(t *testing.T, d *driver) {
		for keyName, secret := range map[string]string{"tenant": tenant, "unlimited": admin} {
			prefix := "bank/" + d.name + "/" + keyName + "/"
			options := sdkRequest{"verify": verify, "access_key": secret, "attempts": 2}
			d.open(options, server.URL)
			for name, calls := range listTable {
				for i, call := range calls {
					relay.begin(call.fault)
					got := fmt.Sprint(d.payList(prefix+name+"/", call.list))
					if want := fmt.Sprint(strings.Fields(call.want)); got != want {
						t.Errorf("%s, %s, call %d:\n got %s\nwant %s", keyName, name, i, got, want)
					}
					if n := int(relay.requests.Load()); call.maxRequests > 0 && n > call.maxRequests {
						t.Errorf("%s, %s, call %d takes %d requests", keyName, name, i, n)
					}
				}
			}
			d.open(options, node.URL(""))
			compareListsWithSingleCalls(t, d, prefix)
		}
	})
}

// compareListsWithSingleCalls submits random lists, and the same transfers one by one to other accounts.
func compareListsWithSingleCalls(t *testing.T, d *driver, prefix string) {
	const lists = 6
	random := rand.New(rand.NewPCG(1, uint64(len(prefix))))
	var earlier []string
	for range lists {
		var list []string
		var want []sdkOutcome
		for range 2 + random.IntN(20) {
			transfer := fmt.Sprintln(random.IntN(20*lists), e2e.Pick(random, "bank", "ann", "bob", "cy"),
				e2e.Pick(random, "ann", "bob", "cy", "shop", "shop"), 1+random.IntN(9), e2e.Pick(random, "", "", "subject", "exists"))
			if len(earlier) > 0 && random.IntN(5) == 0 {
				transfer = e2e.Pick(random, earlier...)
			}
			earlier = append(earlier, transfer)
			list = append(list, transfer)
			want = append(want, d.payList(prefix+"single/", transfer)...)
		}
		got := d.payList(prefix+"listed/", strings.Join(list, ";"))
		if !slices.Equal(got, want) || slices.Contains(got, sdkOutcome{Outcome: client.TransferUnknown}) {
			t.Fatalf("%s: the list %q has the outcomes\n%v, and single calls have\n%v", prefix, list, got, want)
		}
	}
}

// payList submits a list in the notation of listCall, with all keys under a prefix.
func (d *driver) payList(prefix, list string) (outcomes []sdkOutcome) {
	d.t.Helper()
	var transfers []sdkTransfer
	for text := range strings.SplitSeq(list, ";") {
		words := strings.Fields(text)
		amount, _ := strconv.ParseInt(words[3], 10, 64)
		transfer := sdkTransfer{Key: prefix + "id-" + words[0], From: prefix + words[1], To: prefix + words[2], Amount: amount, Data: "1",
			Unbounded: words[1] == "bank", IfExists: slices.Contains(words, "exists")}
		if slices.Contains(words, "subject") {
			transfer.Subject = "ann"
		}
		transfers = append(transfers, transfer)
	}
	answer := d.call(sdkRequest{"op": "pay", "transfers": transfers, "details": true})
	if answer.Kind != "" && len(transfers) == 1 {
		return []sdkOutcome{{Outcome: client.TransferUnknown}} // A single call reports its failure as an error.
	}
	if err := json.Unmarshal(answer.OK, &outcomes); err != nil {
		d.t.Fatalf("%s: %v", list, answer)
	}
	for i := range outcomes {
		outcomes[i].ReasonKey = strings.TrimPrefix(outcomes[i].ReasonKey, prefix)
	}
	return outcomes
}

// A listRelay counts requests, and injects a listFault.
type listRelay struct {
	next        http.Handler
	fault       atomic.Pointer[listFault]
	requests    atomic.Int32
	hasLostList atomic.Bool
}

func (r *listRelay) begin(fault listFault) {
	r.fault.Store(&fault)
	r.requests.Store(0)
	r.hasLostList.Store(false)
}

var (
	addOfSeventy = regexp.MustCompile(`("amount": ?"?-?)70`)
	saltField    = regexp.MustCompile(`, ?"salt": ?"[0-9a-f]+"`)
)

func (r *listRelay) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	r.requests.Add(1)
	fault := r.fault.Load()
	body, _ := io.ReadAll(request.Body)
	isWrite := request.URL.Path == "/v1/transfers"
	if fault.dividesAdds && isWrite {
		body = addOfSeventy.ReplaceAll(body, []byte("${1}10"))
	}
	if fault.dropsSalt && isWrite {
		body = saltField.ReplaceAll(body, nil)
	}
	setRequestBody(request, body)

	failingKey := regexp.MustCompile(`"[^"]*/id-` + regexp.QuoteMeta(fault.failingID) + `"`).Find(body)
	switch {
	case isWrite && fault.failingID == "*":
		rejectWithCode(w, fault.code)
	case isWrite && failingKey != nil:
		// The node fails an undecided key like any transfer without an outcome. Only the problem differs.
		setRequestBody(request, fmt.Appendf(bytes.TrimSuffix(bytes.TrimSpace(body), []byte("}")), `,"undecided":[%s]}`, failingKey))
		response := httptest.NewRecorder()
		request.Header.Del("Accept-Encoding")
		r.next.ServeHTTP(response, request)
		text := strings.Replace(response.Body.String(), `"status":409`, fmt.Sprint(`"status":`, statusOf(fault.code)), 1)
		text = strings.Replace(text, `"code":"earlier_undecided"`, fmt.Sprintf(`"code":%q`, fault.code), 1)

		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, text)
	case fault.hidesIncluded && request.URL.Path == "/v1/proof/answer" && request.URL.Query().Has("values"):
		rejectWithCode(w, client.CodeColdUnavailable)
	case fault.losesList && isWrite && !r.hasLostList.Swap(true):
		r.next.ServeHTTP(httptest.NewRecorder(), request)
		panic(http.ErrAbortHandler)
	default:
		r.next.ServeHTTP(w, request)
	}
}

func setRequestBody(request *http.Request, body []byte) {
	request.Body, request.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
}

func statusOf(code client.Code) int {
	switch code {
	case client.CodeForbidden:
		return http.StatusForbidden
	case client.CodeColdUnavailable:
		return http.StatusBadGateway
	}
	return http.StatusServiceUnavailable
}

func rejectWithCode(w http.ResponseWriter, code client.Code) {
	status := statusOf(code)
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(status)
	fmt.Fprintf(w, `{"type":"urn:scribe:problem:%s","title":"Injected","status":%d,"code":"%[1]s"}`, code, status)
}
