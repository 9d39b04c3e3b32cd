package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/server/gateway"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A jsonInput is a place in a user's JSON, and a field that can be there.
type jsonInput struct {
	reader       string // a command, or a route of the gateway
	template     string // valid with the field in place of @
	path         string
	value, other string // two valid values
	mistyped     string
	wantedType   string
}

const twoAdds = `"adds":[{"key":"a","amount":"-1"},{"key":"b","amount":"1"}]`

var jsonInputs = []jsonInput{
	{"pay", `{@,` + twoAdds + `}`, "key", `"t/1"`, `"t/2"`, `7`, "a string"},
	{"pay", `{"key":"t/3",@}`, "adds", twoAdds[len(`"adds":`):], `[{"key":"a"},{"key":"b"}]`, `{}`, "an array"},
	{"pay", `{"key":"t/4","adds":[{"key":"a","amount":-1},{"key":"b","amount":1,@}]}`, "adds[1].if_exists", `false`, `true`, `"true"`, "a boolean"},
	{"pay", `{"key":"t/5",@,` + twoAdds + `}`, "subject", "", "", `7`, "a string"},
	{"pay", `{"key":"t/6",@,` + twoAdds + `}`, "data", `{"key":1,"key":"\ud83d\ude00]}"}`, `{"key":2}`, "", ""},
	{"pay", `{"leaf_hash":"","state":"missing","transfer":{@,` + twoAdds + `}}`, "key", `"t/7"`, `"t/8"`, `7`, "a string"},
	{"pay", `{"leaf_hash":"","state":"missing",@}`, "transfer", `{"key":"t/9",` + twoAdds + `}`, `{}`, `7`, "a JSON object"},
	{"batch", `{"op":"add","key":"n","amount":1,@}`, "min", `"0"`, `-5`, `1.5`, "a decimal integer"},
	{"batch", `[{"op":"put","key":"k",@}]`, "json", `{"op":1,"op":2}`, `{"op":2}`, "", ""},
	{"batch", `{"ops":[{"op":"put","key":"k","value":"v",@}]}`, "if_match", `"*"`, `3`, `true`, "a seq"},
	{"batch", `{"op":"put","key":"k",@}`, "value_b64", `"dg=="`, `"dw=="`, `"?"`, "a string in base64"},
	{"batch", `{@}`, "ops", `[{"op":"put","key":"k","value":"v"}]`, `[]`, `{}`, "an array"},
	{"/verified/transfer", `{"transfers":[{@,` + twoAdds + `}]}`, "transfers[0].key", `"g/1"`, `"g/2"`, `7`, "a string"},
	{"/verified/transfer", `{"transfers":[{"key":"g/3","adds":[{"key":"a","amount":"-1"},{"key":"b",@}]}]}`,
		"transfers[0].adds[1].amount", `"1"`, `"2"`, `1`, "a string with a decimal integer"},
	{"/verified/batch", `{"idempotency_key":"1","ops":[{"op":"add","key":"n","amount":"1",@}]}`,
		"ops[0].min", `"0"`, `"-5"`, `"NaN"`, "a string with a decimal integer"},
	{"/verified/reserve", `{"key":"h/1","debit":{"key":"a","amount":"-1"},@}`, "timeout_seconds", `1`, `2`, `"1"`, "an integer"},
	{"/verified/capture", `{@,"adds":[{"key":"b","amount":"1"}]}`, "key", `"h/1"`, `"h/2"`, `7`, "a string"},
	{"/verified/void", `{@}`, "key", `"h/3"`, `"h/4"`, `7`, "a string"},
	{"/verified/limit", `{"key":"a",@}`, "min", `"1"`, `"2"`, `1`, "a string"},
	{"/verified/freeze", `{@}`, "key", `"a"`, `"b"`, `7`, "a string"},
	{"/verified/unfreeze", `{@}`, "key", `"a"`, `"b"`, `7`, "a string"},
	{"/verified/close", `{@}`, "key", `"a"`, `"b"`, `7`, "a string"},
	{"/verified/reopen", `{@}`, "key", `"a"`, `"b"`, `7`, "a string"},
	{"/verified/get", `{@}`, "keys", `["a"]`, `["b"]`, `"a"`, "an array"},
	{"/verified/range", `{@}`, "limit", `1`, `2`, `"1"`, "an integer"},
	{"/verified/history", `{@}`, "key", `"a"`, `"b"`, `["a"]`, "a string"},
	{"/verified/query", `{"index":"none",@}`, "reverse", `false`, `true`, `0`, "a boolean"},
	{"/verified/entries", `{@}`, "prefix", `""`, `"b"`, `7`, "a string"},
	{"/verified/posted_statement", `{"key":"a",@}`, "limit", `1`, `2`, `"1"`, "an integer"},
	{"/verified/open_holds", `{@}`, "key", `"a"`, `"b"`, `7`, "a string"},
	{"/verified/unit", `{@}`, "key", `"a"`, `"b"`, `7`, "a string"},
}

// otherJSONReaders are the files that decode JSON without package calljson, and what they read. A command
// that reads calls which a user has written belongs in jsonInputs instead.
var otherJSONReaders = map[string]string{
	"accounts.go":             "rules that package accounts has parsed and encoded again",
	"books_statement_rows.go": "the data of a stored transfer",
	"connect_login.go":        "the login that scribe login has saved",
	"evidence_report.go":      "an evidence file",
	"subject_plaintext.go":    "responses of a node",
	"subject_receipt.go":      "a receipt that scribe erase has printed",
	"trust_known.go":          "the known ledgers that scribe has saved",
	"trust_rotations.go":      "the rotations that scribe has saved",
}

// serveTestGateway serves a gateway for the node of cli, and returns its URL.
func serveTestGateway(t *testing.T, cli *testCLI) string {
	verifiers := strings.Fields(cli.mustRun("checkpoint", "--verifier-key"))
	c, err := client.New([]string{cli.env[endpointEnv]}, client.Options{Verifiers: verifiers})
	testkit.NoError(t, err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	served := make(chan error)
	go func() {
		served <- gateway.Serve(ctx, listener, c, gateway.Options{Logger: slog.New(slog.DiscardHandler)})
	}()
	t.Cleanup(func() {
		http.DefaultClient.CloseIdleConnections()
		stop()
		testkit.NoError(t, <-served)
	})
	return "http://" + listener.Addr().String()
}

func TestUsersJSONIsDecodedInOneWay(t *testing.T) {
	_, cli := newNodeCLI(t)
	url := serveTestGateway(t, cli)
	// submit returns the error with which a reader rejects the text, or "".
	submit := func(reader, text string) string {
		if !strings.HasPrefix(reader, "/") {
			cli.stdin = text
			_, _, stderr := cli.run(reader, "-")
			return stderr
		}
		response, err := http.Post(url+reader, "application/json", strings.NewReader(text))
		testkit.NoError(t, err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		testkit.NoError(t, err)
		// The ledger has no index and no book, which it notices only after the request has been decoded.
		lacksTarget := regexp.MustCompile(`index_not_found|hold_not_found|book_required|decided_by`).Match(body)
		if response.StatusCode == http.StatusOK || lacksTarget {
			return ""
		}
		return string(body)
	}
	for _, in := range jsonInputs {
		name := in.path[strings.LastIndex(in.path, ".")+1:]
		member := func(name, value string) string { return `"` + name + `" : ` + value }
		// check puts the last member on line 3, and expects an error with the wanted parts, if there are any.
		check := func(members string, want ...string) {
			t.Helper()
			text := "\n" + strings.Replace(in.template, "@", members, 1)
			got := submit(in.reader, text)
			isMissing := func(part string) bool { return !strings.Contains(got, part) }
			if (got == "") != (len(want) == 0) || slices.ContainsFunc(want, isMissing) {
				t.Errorf("%s: %s: got the error %q, want one with %q", in.reader, text, got, want)
			}
		}
		if in.mistyped != "" {
			check("\n"+member(name, in.mistyped), "line 3", in.path+" must be "+in.wantedType)
		}
		if in.value == "" {
			continue
		}
		valid := member(name, in.value)
		check(valid)
		for _, spelling := range []string{name, strings.ToUpper(name), fmt.Sprintf(`\u%04x%s`, name[0], name[1:])} {
			check(valid + ",\n" + member(spelling, in.value))
			check(valid+",\n"+member(spelling, in.other), "line 3", "duplicate field", in.path)
			check(valid+",\n"+member(spelling, "null"), "line 3", "duplicate field", in.path)
			check(member(spelling, "null")+",\n"+valid, name)
		}
	}
}

func TestEveryJSONReaderIsListed(t *testing.T) {
	files, err := filepath.Glob("*.go")
	testkit.NoError(t, err)
	gatewayFiles, err := filepath.Glob("../../internal/server/gateway/*.go")
	testkit.NoError(t, err)
	decodesItself := regexp.MustCompile(`json\.(Unmarshal|NewDecoder)\(`)
	// A file is named after its command, and a route is a path in the OpenAPI document.
	usesDecoder := regexp.MustCompile(`calljson\.(ParseBatch|ParseTransfers|ParseOperation|DecodeRequest)\(`)
	var others, readers []string
	for _, name := range slices.Concat(files, gatewayFiles) {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		source, err := os.ReadFile(name)
		testkit.NoError(t, err)
		if decodesItself.Match(source) {
			others = append(others, name)
		}
		if usesDecoder.Match(source) && slices.Contains(files, name) {
			readers = append(readers, strings.TrimSuffix(name[strings.LastIndex(name, "_")+1:], ".go"))
		}
	}
	if listed := slices.Sorted(maps.Keys(otherJSONReaders)); !slices.Equal(others, listed) {
		t.Errorf("the files %q decode JSON without package calljson, but otherJSONReaders has %q", others, listed)
	}
	document, err := os.ReadFile("../../internal/server/gateway/openapi.yaml")
	testkit.NoError(t, err)
	readers = append(readers, regexp.MustCompile(`/verified/\w+`).FindAllString(string(document), -1)...)
	for _, reader := range readers {
		if !slices.ContainsFunc(jsonInputs, func(in jsonInput) bool { return in.reader == reader }) {
			t.Errorf("jsonInputs has no row for %s", reader)
		}
	}
}
