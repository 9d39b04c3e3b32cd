//go:build sdk

package sdk

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/tlog"
)

// sdkEvidence has each client make evidence pages across a key rotation. Every client and scribe
// must accept the pages of all others, and reject altered ones.
func sdkEvidence(t *testing.T) {
	node, dir := e2e.Start(t, e2e.Options{}), t.TempDir()
	ledger, first := newLedgerReader(t, client.Options{}, node.URL("")), node.VerifierKey()
	var times []time.Time
	for i, key := range []string{"b", "c/1", "c/\xff", "c/1", "c/</script>", "c/2", "c/1", "d"} {
		receipt, err := ledger.Put(t.Context(), key, []byte("paid "+key), client.PutOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if times = append(times, receipt.Time); i%3 == 2 {
			node.Seal()
		}
	}
	if _, err := ledger.Delete(t.Context(), "c/2", client.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	current := ledger.rotate(t, client.SigningRotation{})
	keyFile := writeEvidenceFile(t, filepath.Join(dir, "ledger.key"), []byte(current))

	all := prefixRequest("evidence", "c/")
	requests := []sdkRequest{all, all.with("as_of_time", times[3]), all.with("history", true),
		all.with("history", true).with("start", []byte("c/2")).with("from_time", times[4]).with("to_time", times[6])}
	pages := map[string][]string{} // the records of each file
	forEachLanguage(t, func(t *testing.T, d *driver) {
		d.open(sdkRequest{"verify": []string{first}}, node.URL(""))
		for i, r := range requests {
			path := filepath.Join(dir, fmt.Sprintf("%s-%d.html", d.name, i))
			d.wantRead(ledger.entries(t), r.with("path", path))
			pages[path] = r.correctResult(ledger.entries(t))
			node.CLI(0, "verify", "--proof", path, "--verifier-key", keyFile)
		}
	})
	checkPages := func(t *testing.T, d *driver) {
		for path, want := range pages {
			check := sdkRequest{"op": "check_evidence", "path": path, "verify": []string{current}}
			if got, a := d.read(check); !slices.Equal(got, want) || len(want) == 0 {
				t.Errorf("%v: %v\ngot  %q\nwant %q", check, a, got, want)
			}
			if got, a := d.read(check.with("verify", []string{first})); !slices.Equal(got, want) {
				t.Errorf("%v with the first key: %v\ngot  %q\nwant %q", check, a, got, want)
			}
			_, foreign := e2e.Keygen(t, "example.com/other")
			d.wantError(check.with("verify", []string{foreign}), "verification")
			page, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			for old, forged := range map[string]string{"paid c/": "owes c/", "<main>": "<main>Paid"} {
				altered := writeEvidenceFile(t, filepath.Join(dir, "altered"), bytes.Replace(page, []byte(old), []byte(forged), 1))
				d.wantError(check.with("path", altered), "verification")
			}
		}
	}
	t.Run("exchange", func(t *testing.T) { forEachLanguage(t, checkPages) })
}

func writeEvidenceFile(t *testing.T, path string, data []byte) string {
	t.Helper()
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func (g *goDriver) makeEvidence(ctx context.Context, r sdkRequest) ([]*sdkEntry, error) {
	o := client.EvidenceOptions{Prefix: r.text("prefix"), Start: r.text("start"),
		End: r.text("end"), History: fieldOf[bool](r, "history"), AsOfTime: fieldOf[time.Time](r, "as_of_time"),
		FromTime: fieldOf[time.Time](r, "from_time"), ToTime: fieldOf[time.Time](r, "to_time"),
		Neighbors: fieldOf[bool](r, "neighbors"), Auditor: fieldOf[string](r, "auditor")}
	if index := fieldOf[string](r, "index"); index != "" {
		o.Query = &client.IndexQuery{Index: index, Eq: fieldOf[[]string](r, "eq"), AsOfSeq: r.seq("as_of"),
			AllowIncomplete: fieldOf[bool](r, "allow_incomplete")}
	}
	file, err := g.c.MakeEvidence(ctx, o)
	if err != nil {
		return nil, err
	}
	page, err := file.HTML()
	if err != nil {
		return nil, err
	}
	return evidenceEntries(file), os.WriteFile(fieldOf[string](r, "path"), page, 0o600)
}

func (g *goDriver) checkEvidence(r sdkRequest) ([]*sdkEntry, error) {
	page, err := os.ReadFile(fieldOf[string](r, "path"))
	if err != nil {
		return nil, err
	}
	file, err := client.CheckEvidence(page, fieldOf[[]string](r, "verify")...)
	isAccepted := errors.Is(err, client.ErrIncomplete) && fieldOf[bool](r, "allow_incomplete")
	if err != nil && !isAccepted {
		return nil, err
	}
	return evidenceEntries(file), nil
}

func evidenceEntries(file *client.EvidenceFile) (entries []*sdkEntry) {
	for _, r := range file.Records {
		entries = append(entries, &sdkEntry{r.Key, r.Seq, r.Op == tlog.OpDelete, r.Value, r.ContentType, client.Batch{}})
	}
	return entries
}
