package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// checkAccounts runs the payments of the modeling guide.
const checkAccounts = `
func checkAccounts(ctx context.Context, c *client.Client) {
	want := func(step string, got, want error) {
		if got != want {
			log.Fatalf("%s: got %v, want %v", step, got, want)
		}
	}
	_, err := c.Batch(ctx, []client.BatchOp{{Op: client.OpAdd, Key: "accounts/ann", Amount: big.NewInt(100)}}, "")
	want("deposit", err, nil)
	want("open", openAccount(ctx, c, "bob"), nil)
	want("mistyped payee", pay(ctx, c, "typo-1", "ann", "bbo", 10), errNoAccount)
	want("mistyped payer", pay(ctx, c, "typo-2", "nan", "bob", 10), errNoAccount)
	for range 2 {
		want("pay", pay(ctx, c, "1", "ann", "bob", 10), nil)
		want("reuse an id", pay(ctx, c, "1", "ann", "bob", 11), errReusedID)
		want("overdraw", pay(ctx, c, "2", "ann", "bob", 91), errInsufficientFunds)
	}
	_, err = c.Put(ctx, "credit/ann/1", []byte("5"), client.PutOptions{})
	want("credit line", err, nil)
	want("overdraft", transfer(ctx, c, "3", "ann", "bob", 95), nil)
	var balances string
	for e, err := range c.Range(ctx, client.RangeOptions{Prefix: "accounts/"}) {
		want("range", err, nil)
		balances += e.Key + "=" + string(e.Value) + " "
	}
	if balances != "accounts/ann=-5 accounts/bob=105 " {
		log.Fatal(balances)
	}
}
`

// TestGoClientGuide compiles all Go blocks of the client guides as one program and runs it against
// a node. The first block is a complete main package, and the others are functions.
func TestGoClientGuide(t *testing.T) {
	const page = "docs/guides/go-client.md"
	s := e2e.Start(t, e2e.Options{})
	var source strings.Builder
	pages := e2e.ReadPages(t)
	text := pages[page] + pages["docs/guides/transactions.md"] + pages["docs/guides/modeling.md"]
	for _, m := range regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(text, -1) {
		source.WriteString(m[1])
	}
	program := strings.NewReplacer(
		"import (\n", "import (\n\"errors\"\n\"math/big\"\n\"strconv\"\n", // used only by the later blocks
		"	fmt.Printf(\"entry %d", "	checkAccounts(ctx, c)\n	fmt.Printf(\"entry %d",
		"http://127.0.0.1:8001", s.URL(""),
	).Replace(source.String())
	file := filepath.Join(t.TempDir(), "main.go")
	if err := os.WriteFile(file, []byte(program+checkAccounts), 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("go", "run", file).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "entry 0: one book") {
		t.Errorf("%s: %v\n%s", page, err, out)
	}
}
