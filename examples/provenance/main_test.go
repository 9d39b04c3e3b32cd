package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestTwoReleases follows README.md.
func TestTwoReleases(t *testing.T) {
	t.Chdir(t.TempDir())
	out, err := os.Create("stdout")
	testkit.NoError(t, err)
	defer out.Close()
	defer func(was *os.File) { os.Stdout = was }(os.Stdout)
	os.Stdout = out
	read := func(name string) string {
		b, err := os.ReadFile(name)
		testkit.NoError(t, err)
		return strings.TrimSpace(string(b))
	}

	testkit.NoError(t, os.WriteFile("train.csv", []byte("data"), 0o600))
	var cards []string
	for _, weights := range []string{"first", "second"} {
		testkit.NoError(t, os.WriteFile("model.bin", []byte(weights), 0o600))
		testkit.NoError(t, record(t.Context(), "spam-filter", "model.bin", "train.csv"))
		cards = append(cards, fmt.Sprintf(`{"weights":"%x","data":"%x"}`, sha256.Sum256([]byte(weights)), sha256.Sum256([]byte("data"))))
	}
	lines := strings.Split(read("stdout"), "\n")
	if len(lines) != 3 || lines[0] != "entry 0: "+cards[0] || !strings.HasSuffix(lines[1], cards[1]) || lines[2] != lines[0] {
		t.Fatalf("output:\n%s", read("stdout"))
	}

	shown, err := client.CheckPortable(read("model.bin.tlog-proof")+"\n", read("provenance.pub"))
	testkit.NoError(t, err)
	testkit.NoError(t, shown.CheckValue([]byte(read("model.bin.json"))))
	if shown.CheckValue([]byte(cards[0])) == nil {
		t.Error("the proof of the second release also fits the first")
	}

	testkit.NoError(t, os.RemoveAll("provenance-ledger"))
	err = record(t.Context(), "spam-filter", "model.bin", "train.csv")
	if err == nil || !strings.Contains(err.Error(), "holds no ledger") {
		t.Errorf("after deleting the ledger: %v", err)
	}
}
