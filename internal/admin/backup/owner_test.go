package backup

import (
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

func TestWhoMayBackUp(t *testing.T) {
	const earlier = `,"previous":"z","keeps_former":true,"endpoints":["https://10.0.0.1:8001"],"place":"host"`
	const archives = `,"archives":{"1":"s3://production"}`
	const marks = `,"places":{"1":"here"},"marks":["boot","keys"]`
	const homes = marks + `,"homes":["first","second"]`
	for name, c := range map[string]struct {
		fields    string // of cluster a's record
		from      sourceInfo
		isAllowed bool
	}{
		"owner":                           {"", sourceInfo{Cluster: "a"}, true},
		"owner, archive unreachable":      {"", sourceInfo{Cluster: "a", NotOwner: "timeout"}, true},
		"owner, stores taken":             {"", sourceInfo{Cluster: "a", NotOwner: "taken", IsReader: true}, false},
		"reader with its own backup":      {`,"reader":true`, sourceInfo{Cluster: "a", NotOwner: "taken", IsReader: true}, true},
		"owner with its archive":          {archives, sourceInfo{Cluster: "a", NodeID: 1, Archive: "s3://production", IsArchiveShared: true}, true},
		"member with another mount":       {archives, sourceInfo{Cluster: "a", NodeID: 2, Archive: "dir:/mnt", IsArchiveShared: true}, true},
		"copy with its own archive":       {archives, sourceInfo{Cluster: "a", NodeID: 1, Archive: "s3://staging", IsArchiveShared: true}, false},
		"copy without an archive":         {archives, sourceInfo{Cluster: "a", NodeID: 1}, false},
		"owner after a reboot":            {marks, sourceInfo{Cluster: "a", NodeID: 1, Place: "here", Marks: []ownership.Mark{"later"}}, true},
		"moved owner with its key store":  {marks, sourceInfo{Cluster: "a", NodeID: 1, Place: "there", Marks: []ownership.Mark{"later", "keys"}}, true},
		"copy on another host":            {marks, sourceInfo{Cluster: "a", NodeID: 1, Place: "there", Marks: []ownership.Mark{"later"}}, false},
		"other member after a reboot":     {homes, sourceInfo{Cluster: "a", NodeID: 2, Homes: []ownership.Mark{"second"}}, true},
		"copy of another member":          {homes, sourceInfo{Cluster: "a", NodeID: 2, Homes: []ownership.Mark{"third"}}, false},
		"image of the machine":            {homes, sourceInfo{Cluster: "a", NodeID: 1, Place: "here", Homes: []ownership.Mark{"third"}}, false},
		"container with its own archive":  {homes + archives, sourceInfo{Cluster: "a", NodeID: 2, Archive: "s3://staging", Homes: []ownership.Mark{"second"}}, false},
		"restore":                         {"", sourceInfo{Cluster: "b"}, false},
		"predecessor":                     {`,"previous":"z"`, sourceInfo{Cluster: "z"}, false},
		"successor":                       {"", sourceInfo{Cluster: "c", Replaced: []string{"b", "a"}}, true},
		"successor without the stores":    {"", sourceInfo{Cluster: "b", Replaced: []string{"a"}, NotOwner: "taken"}, false},
		"successor of another":            {"", sourceInfo{Cluster: "c", Replaced: []string{"b"}}, false},
		"earlier version, after restore":  {earlier, sourceInfo{Cluster: "a"}, false},
		"earlier version, after failover": {earlier, sourceInfo{Cluster: "a", Replaced: []string{"z"}}, true},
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
				if err == nil {
					err = claim.decide(&c.from, takeOver)
				}
				if err == nil {
					err = claim.write(t.Context())
				}
				return err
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
