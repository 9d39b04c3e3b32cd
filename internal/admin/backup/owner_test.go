package backup

import (
	"context"
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

func TestWhoMayBackUp(t *testing.T) {
	const machines = `,"archives":{"1":"s3://production"},"places":{"1":"here"},"marks":["boot"],"homes":["first"]` // of release 0.4.0
	for name, c := range map[string]struct {
		fields    string // of cluster a's record
		from      sourceInfo
		isAllowed bool
	}{
		"owner":                        {"", sourceInfo{Cluster: "a"}, true},
		"owner, archive unreachable":   {"", sourceInfo{Cluster: "a", NotOwner: "timeout"}, true},
		"owner, stores taken":          {"", sourceInfo{Cluster: "a", NotOwner: "taken", IsReader: true}, false},
		"reader with its own backup":   {`,"reader":true`, sourceInfo{Cluster: "a", NotOwner: "taken", IsReader: true}, true},
		"owner after a move":           {machines, sourceInfo{Cluster: "a", Archive: "s3://moved"}, true},
		"restore":                      {"", sourceInfo{Cluster: "b"}, false},
		"predecessor":                  {`,"previous":"z"`, sourceInfo{Cluster: "z"}, false},
		"successor":                    {"", sourceInfo{Cluster: "c", Replaced: []string{"b", "a"}}, true},
		"successor without the stores": {"", sourceInfo{Cluster: "b", Replaced: []string{"a"}, NotOwner: "taken"}, false},
		"successor of another":         {"", sourceInfo{Cluster: "c", Replaced: []string{"b"}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			store := objstore.NewMem(objstore.MemOptions{})
			record := `{"format":1,"kind":"backup","ledger_id":"l","cluster":"a"` + c.fields + "}"
			if _, err := store.Put(t.Context(), objstore.OwnerName, objstore.BytesBody([]byte(record)), objstore.PutOptions{}); err != nil {
				t.Fatal(err)
			}
			c.from.LedgerID = "l"
			own := func(takeOver bool) error {
				claim, err := readClaim(t.Context(), store, takeOver)
				if err != nil {
					return err
				}
				if err := claim.decide(&c.from, takeOver); err != nil {
					return err
				}
				return claim.write(t.Context())
			}
			if err := own(false); c.isAllowed && err != nil || !c.isAllowed && !errors.As(err, new(*HistoryError)) {
				t.Errorf("without a takeover: %v", err)
			}
			if err := errors.Join(own(true), own(false)); err != nil {
				t.Errorf("with and after a takeover: %v", err)
			}
		})
	}
}

type overwritingStore struct{ *objstore.Mem }

func (s overwritingStore) Put(ctx context.Context, key string, body objstore.Body, opts objstore.PutOptions) (objstore.Object, error) {
	return s.Replace(ctx, key, body, "", opts)
}

func TestWarnsOfMissingConditionalPuts(t *testing.T) {
	mem := objstore.NewMem(objstore.MemOptions{})
	if _, err := mem.Put(t.Context(), objstore.LedgerName, objstore.BytesBody([]byte("{}")), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	for store, want := range map[objstore.Store]bool{mem: false, overwritingStore{mem}: true} {
		run, isWarned := backupRun{store: store}, false
		run.Warn = func(string) { isWarned = true }
		if run.warnIfUnconditional(t.Context()); isWarned != want {
			t.Errorf("%T: warned %t", store, isWarned)
		}
	}
}
