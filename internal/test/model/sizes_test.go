package model

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/admin/bulk"
	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/ledger/prove"
)

// The tests in this file cross the thresholds that the seeds do not reach, because those need data
// of a particular shape or size.

// withThresholds runs test in a world that has a tenant and a key store. The test must cross each
// lowered threshold, and the ledger must then pass an audit with the kept answers.
func withThresholds(t *testing.T, lowered map[string]int, test func(w *world), adjustments ...func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		lower := func(w *world) {
			w.thresholds = threshold.Lower(lowered)
			w.config.subjects = []string{secretOf("ann")}
			w.config.blockBytes, w.config.backfillEntries = 8<<10, 0
		}
		w := newWorld(t, 2, map[string]int{}, append([]func(*world){lower}, adjustments...)...)
		w.addTenants()
		test(w)
		for name := range lowered {
			if !w.thresholds.WasCrossed(name) {
				t.Errorf("the test has not crossed %s", name)
			}
		}
		w.auditServer()
	})
}

// writeEach writes n operations in one batch, and returns their keys.
func (w *world) writeEach(n int, opOf func(i int) client.BatchOp) (keys []string) {
	w.t.Helper()
	ops := make([]client.BatchOp, n)
	for i := range ops {
		ops[i] = opOf(i)
		keys = append(keys, ops[i].Key)
	}
	_, err := w.plain.Batch(w.ctx, ops, "")
	w.must(err)
	return keys
}

// putOf returns a put of the tenant's key number i. Those keys sort by their number.
func putOf(i int, value string) client.BatchOp {
	return client.BatchOp{Op: client.OpPut, Key: fmt.Sprintf("t/a%05d", i), Value: []byte(value)}
}

func (w *world) wantKeys(read string, got []result, want []string) {
	w.t.Helper()
	if !slices.EqualFunc(got, want, func(r result, key string) bool { return r.key == key }) {
		w.t.Fatalf("%s: got %d results, want the %d keys: %.1000s", read, len(got), len(want), fmt.Sprint(got))
	}
}

// readers returns a client for each kind of read: plain, with proofs, and with signed answers.
func (w *world) readers() []*client.Client {
	return []*client.Client{w.plain, w.verifying, w.tenant.Client}
}

func (w *world) addNumberIndex(prefix string) {
	_, err := w.plain.AddIndex(w.ctx, client.IndexDefinition{Name: "i", Prefix: prefix, Fields: []client.IndexField{{Path: "n", Type: "number"}}})
	w.must(err)
	_, err = w.plain.AwaitIndex(w.ctx, "i", nil)
	w.must(err)
}

func TestBackfillTakesSeveralCommands(t *testing.T) {
	for name, value := range map[string]int{"ledger.backfillRows": 3, "ledger.backfillRowBytes": 100, "ledger.backfillReadBytes": 20} {
		withThresholds(t, map[string]int{name: value}, func(w *world) {
			keys := w.writeEach(20, func(i int) client.BatchOp { return putOf(i, fmt.Sprintf(`{"n":%d}`, i)) })
			w.addNumberIndex("t/a")
			w.wantKeys("query beyond "+name, w.collect(w.verifying.Query(w.ctx, "i", client.QueryOptions{})), keys)
		})
	}
}

func TestKeysExceedOneRequest(t *testing.T) {
	for name, value := range map[string]int{"client.maxGetKeys": 3, "client.maxGetKeyBytes": 20} {
		withThresholds(t, map[string]int{name: value}, func(w *world) {
			keys := w.writeEach(7, func(i int) client.BatchOp { return putOf(i, fmt.Sprint(i)) })
			for _, c := range w.readers() {
				many, err := c.GetMany(w.ctx, keys, client.GetOptions{})
				w.must(err)
				for i := range keys {
					if v := many.Values[i]; v == nil || string(v.Data) != fmt.Sprint(i) {
						w.t.Fatalf("%s has the value %+v", keys[i], v)
					}
				}
			}
		})
	}
}

func TestReverseRangeHoldsTooManyValues(t *testing.T) {
	withThresholds(t, map[string]int{"client.maxBackwardBytes": 10}, func(w *world) {
		keys := w.writeEach(7, func(i int) client.BatchOp { return putOf(i, "four") })
		slices.Reverse(keys)
		o := client.RangeOptions{Prefix: "t/a", Reverse: true, AsOfTime: time.Now()}
		w.wantKeys("reverse range", w.collect(w.verifying.Range(w.ctx, o)), keys)
	})
}

func TestEncryptedPutsAreProvenInSeveralRequests(t *testing.T) {
	withThresholds(t, map[string]int{"client.maxIncludedBytes": 100}, func(w *world) {
		proven := 0
		stream := w.tenant.NewWriter(func(r client.Written) error {
			proven++
			return r.Err
		})
		for i := range 7 {
			op := putOf(i, strings.Repeat("v", 40))
			op.Subject = "ann"
			w.must(stream.Write(w.ctx, op))
		}
		w.must(stream.Flush(w.ctx))
		if proven != 7 {
			w.t.Errorf("%d of 7 puts have a result", proven)
		}
	})
}

func TestAnswerCoversManyUnsignedChanges(t *testing.T) {
	withThresholds(t, map[string]int{"prove.maxExaminedChanges": 3}, func(w *world) {
		w.collect(w.tenant.Range(w.ctx, client.RangeOptions{Prefix: "t/a"})) // The tenant learns its prefixes.
		for _, n := range []int{2, 10} {
			keys := w.writeEach(n, func(i int) client.BatchOp { return putOf(i, "v") })
			w.wantKeys("range", w.collect(w.tenant.Range(w.ctx, client.RangeOptions{Prefix: "t/a"})), keys)
		}
	})
}

func TestEvictedSegmentKeepsNoProofBlocks(t *testing.T) {
	withThresholds(t, map[string]int{"ledger.maxWholeSegmentBytes": 1, "ledger.maxProofBlockBytes": 1}, func(w *world) {
		keys := w.writeEach(7, func(i int) client.BatchOp { return putOf(i, "v") })
		w.evict()
		w.wait()
		for _, c := range w.readers() {
			w.wantKeys("range", w.collect(c.Range(w.ctx, client.RangeOptions{Prefix: "t/a"})), keys)
		}
	})
}

func TestTenantWatchFindsALateErasedValue(t *testing.T) {
	withThresholds(t, map[string]int{"privacy.maxVisitedEntries": 2}, func(w *world) {
		// The search for the second erasure's value passes over those of the first erasure.
		for _, values := range []int{7, 1} {
			for i := range values {
				_, err := w.plain.Put(w.ctx, fmt.Sprint("t/a", i), nil, client.PutOptions{Subject: "ann"})
				w.must(err)
			}
			_, err := w.plain.Erase(w.ctx, client.Subject{Name: "ann"})
			w.must(err)
		}
		erasures := 0
		o := client.WatchOptions{From: new(uint64(0)), Until: w.size(), Erased: func(client.Erasure) error {
			erasures++
			return nil
		}}
		if got := w.collect(w.tenant.Watch(w.ctx, o)); len(got) != 8 || erasures != 2 {
			w.t.Errorf("the watch has %d entries and %d erasures, want 8 and 2", len(got), erasures)
		}
	})
}

func TestValuesExceedOneProof(t *testing.T) {
	withThresholds(t, map[string]int{"prove.maxProofValueBytes": 1000}, func(w *world) {
		w.addNumberIndex("t/a")
		valueOf := func(i int) string { return fmt.Sprintf(`{"n":1,"text":"%0200d"}`, i) }
		var want []result
		keys := w.writeEach(20, func(i int) client.BatchOp {
			op := putOf(i, valueOf(i))
			want = append(want, result{key: op.Key, value: valueOf(i)})
			return op
		})
		for range 2 { // in the memtable, and in a segment
			for _, c := range w.readers() {
				w.wantResults("range", w.collect(c.Range(w.ctx, client.RangeOptions{Prefix: "t/a"})), want)
				w.wantResults("query", w.collect(c.Query(w.ctx, "i", client.QueryOptions{Eq: []string{"1"}})), want)
				many, err := c.GetMany(w.ctx, keys, client.GetOptions{})
				w.must(err)
				for i, v := range many.Values {
					if v == nil || string(v.Data) != valueOf(i) {
						w.t.Fatalf("%s has the value %+v", keys[i], v)
					}
				}
			}
			w.seal()
		}
	})
}

// A state proof lacks large values. Beyond eight of them, the client asks for a proof that has them.
func TestQueryHasManyLargeValues(t *testing.T) {
	withThresholds(t, nil, func(w *world) {
		w.addNumberIndex("t/a")
		value := fmt.Sprintf(`{"n":1,"text":"%032768d"}`, 0)
		var want []result
		w.writeEach(9, func(i int) client.BatchOp {
			want = append(want, result{key: putOf(i, "").Key, value: value})
			return putOf(i, value)
		})
		for _, n := range []uint64{8, 9} {
			w.wantResults("query", w.collect(w.verifying.Query(w.ctx, "i", client.QueryOptions{Limit: n, PageSize: n})), want[:n])
		}
	})
}

func TestLongKeysExceedOneTail(t *testing.T) {
	withThresholds(t, map[string]int{"prove.maxTailBytes": 2000}, func(w *world) {
		w.seal()
		keys := w.writeEach(5, func(i int) client.BatchOp {
			op := putOf(i, "v")
			op.Key += strings.Repeat("k", 1000)
			return op
		})
		w.wantKeys("range", w.collect(w.verifying.Range(w.ctx, client.RangeOptions{Prefix: "t/a"})), keys)
	})
}

func TestQueryContinuesAfterEmptyPages(t *testing.T) {
	lowerWork := func(w *world) { w.thresholds = threshold.Lower(map[string]int{"httpapi.maxQueryWork": 4}) }
	withThresholds(t, nil, func(w *world) {
		w.addNumberIndex("t/a")
		keys := w.writeEach(30, func(i int) client.BatchOp { return putOf(i, `{"n":1}`) })
		w.writeEach(28, func(i int) client.BatchOp { return putOf(1+i, `{"n":2}`) })
		if page := w.fetch(w.server, "/v1/index/i?eq=1"); strings.Contains(page, keys[29]) || !strings.Contains(page, `"next":"`) {
			w.t.Fatalf("the first page does not end early: %s", page)
		}
		for _, c := range w.readers() {
			forward := w.collect(c.Query(w.ctx, "i", client.QueryOptions{Eq: []string{"1"}}))
			w.wantKeys("query", forward, []string{keys[0], keys[29]})
			backward := w.collect(c.Query(w.ctx, "i", client.QueryOptions{Eq: []string{"1"}, Reverse: true}))
			w.wantKeys("reverse query", backward, []string{keys[29], keys[0]})
		}
	}, lowerWork)
}

// The one uncovered document follows more superseded ones than a query examines.
func TestUncoveredDocumentBeyondTheExaminedOnes(t *testing.T) {
	const superseded = prove.MaxUncoveredWork
	withThresholds(t, nil, func(w *world) {
		w.addNumberIndex("t/a")
		w.writeEach(superseded, func(i int) client.BatchOp { return putOf(i, "not JSON") })
		w.writeEach(superseded, func(i int) client.BatchOp { return client.BatchOp{Op: client.OpDelete, Key: putOf(i, "").Key} })
		w.writeEach(2, func(i int) client.BatchOp { return putOf(superseded+i, []string{`{"n":1}`, "not JSON"}[i]) })
		for i, c := range w.readers() {
			coverage := client.IndexCoverage{Exact: true}
			o := client.QueryOptions{Eq: []string{"1"}, OnCoverage: func(v client.IndexCoverage) { coverage = v }}
			w.wantKeys("query", w.collect(c.Query(w.ctx, "i", o)), []string{putOf(superseded, "").Key})
			if coverage.Exact {
				w.t.Errorf("client %d has the coverage %+v, want an inexact one", i, coverage)
			}
		}
		file, _ := w.makeEvidence(client.EvidenceOptions{Query: &client.IndexQuery{Index: "i", Eq: []string{"1"}}})
		if file.Index.Coverage.Exact {
			w.t.Errorf("the evidence has the coverage %+v, want an inexact one", file.Index.Coverage)
		}
	})
}

func TestTenantHasTooManyValuesToCollect(t *testing.T) {
	withThresholds(t, map[string]int{"ledger.maxOwnTupleBytes": 1}, func(w *world) {
		w.addNumberIndex("t/")
		w.writeEach(1000, func(i int) client.BatchOp {
			return client.BatchOp{Op: client.OpPut, Key: fmt.Sprint("t/b", i), Value: fmt.Appendf(nil, `{"n":%d}`, i)}
		})
		keys := w.writeEach(4, func(i int) client.BatchOp { return putOf(i, fmt.Sprintf(`{"n":%d}`, 330*i)) })
		w.wantKeys("query", w.collect(w.tenant.Query(w.ctx, "i", client.QueryOptions{})), keys)
		slices.Reverse(keys)
		w.wantKeys("reverse query", w.collect(w.tenant.Query(w.ctx, "i", client.QueryOptions{Reverse: true})), keys)
	})
}

func TestFilterListsMoreValuesThanAPlanLooksUp(t *testing.T) {
	withThresholds(t, nil, func(w *world) {
		w.addNumberIndex("t/a")
		keys := w.writeEach(300, func(i int) client.BatchOp { return putOf(i, fmt.Sprintf(`{"n":%d}`, i)) })
		for _, n := range []int{256, 257} {
			var values []string
			for i := range n {
				values = append(values, fmt.Sprint(i))
			}
			filter := &client.Filter{Expr: "n in [" + strings.Join(values, ",") + "]"}
			w.wantKeys("filter", w.collect(w.plain.Range(w.ctx, client.RangeOptions{Prefix: "t/a", Filter: filter})), keys[:n])
		}
	})
}

func TestBoundedReadOfManyUnsealedEntries(t *testing.T) {
	inRegion := func(w *world) { w.config.region = "eu" }
	withThresholds(t, map[string]int{"client.maxUnsealed": 100}, func(w *world) {
		bounded := client.RangeOptions{Prefix: "t/a", Consistency: client.Consistency{Stale: true, MaxStaleness: 10 * time.Second}}
		w.seal()
		for _, n := range []int{10, 300} {
			keys := w.writeEach(n, func(i int) client.BatchOp { return putOf(i, "v") })
			time.Sleep(2 * time.Second) // of virtual time, in which the node signs a time
			w.wantKeys("bounded range", w.collect(w.verifying.Range(w.ctx, bounded)), keys)
		}
	}, inRegion)
}

func TestBoundedQueryOfAnIndexThatNoSegmentHas(t *testing.T) {
	inRegion := func(w *world) { w.config.region = "eu" }
	for _, hasSegment := range []bool{false, true} {
		withThresholds(t, nil, func(w *world) {
			keys := w.writeEach(3, func(i int) client.BatchOp { return putOf(i, `{"n":1}`) })
			if hasSegment {
				w.seal()
			}
			w.addNumberIndex("t/a")
			time.Sleep(2 * time.Second) // of virtual time, in which the node signs a time
			bounded := client.QueryOptions{Consistency: client.Consistency{Stale: true, MaxStaleness: 10 * time.Second}}
			w.wantKeys("bounded query", w.collect(w.verifying.Query(w.ctx, "i", bounded)), keys)
		}, inRegion)
	}
}

func TestLedgerWithSignedTimesSealsEarly(t *testing.T) {
	inRegion := func(w *world) { w.config.region = "eu" }
	withThresholds(t, nil, func(w *world) {
		for _, wantsSeal := range []bool{false, true} {
			w.putKeys("t/a", 8200)
			before := w.size()
			time.Sleep(time.Minute) // of virtual time, and less than the age of an ordinary seal
			if hasRecord := w.size() > before; hasRecord != wantsSeal {
				w.t.Fatalf("sealed at %d entries: got %t, want %t", before, hasRecord, wantsSeal)
			}
		}
	}, inRegion)
}

func TestTenantListsMoreSubjectsThanOneSearchCovers(t *testing.T) {
	withThresholds(t, map[string]int{"httpapi.maxSearchedSubjects": 2}, func(w *world) {
		key, err := w.plain.AddKey(w.ctx, client.NewAccessKey{AccessKey: client.AccessKey{Name: "shop", Role: "writer",
			Prefixes: []string{"shop/"}, Tenant: "shop", ManageSubjects: true}})
		w.must(err)
		shop := w.connectAs(key.GeneratedSecret, w)
		const subjects = 5
		for i := range 3 * subjects {
			_, err := shop.Put(w.ctx, fmt.Sprint("shop/", i), nil, client.PutOptions{Subject: fmt.Sprint(i % subjects)})
			w.must(err)
		}
		for i := range subjects {
			_, err := shop.Hold(w.ctx, client.Subject{Name: fmt.Sprint(i)})
			w.must(err)
		}
		listed := 0
		for _, err := range shop.Subjects(w.ctx) {
			w.must(err)
			listed++
		}
		if listed != subjects {
			w.t.Errorf("the list has %d subjects, want %d", listed, subjects)
		}
	})
}

func TestMoreNamesakesThanAReportLists(t *testing.T) {
	withThresholds(t, map[string]int{"privacy.maxNamesakes": 2}, func(w *world) {
		for tenants := 1; tenants <= 3; tenants++ {
			name := fmt.Sprint("shop", tenants)
			_, err := w.plain.CreateTenant(w.ctx, name, name+"/")
			w.must(err)
			_, err = w.plain.Put(w.ctx, name+"/1", nil, client.PutOptions{Subject: "ann"})
			w.must(err)
			found, err := w.plain.FindNamesakes(w.ctx, client.Subject{Name: "ann"})
			w.must(err)
			if len(found.Subjects) != min(tenants, 2) || (found.Incomplete != "") != (tenants > 2) {
				w.t.Fatalf("with %d tenants, the report is %+v", tenants, found)
			}
		}
	})
}

func TestKeyStoreIsRestoredInSeveralRequests(t *testing.T) {
	withThresholds(t, map[string]int{"client.maxRestoreBatch": 3}, func(w *world) {
		w.writeEach(7, func(i int) client.BatchOp {
			op := putOf(i, "v")
			op.Subject = fmt.Sprint(i)
			return op
		})
		var saved bytes.Buffer
		objects, err := w.plain.BackUpKeyStore(w.ctx, &saved)
		w.must(err)
		restored, err := w.plain.RestoreKeyStore(w.ctx, &saved)
		w.must(err)
		if restored.Restored+restored.Skipped != objects || restored.Rejected > 0 {
			w.t.Errorf("of %d objects, the restore has handled %+v", objects, restored)
		}
	})
}

// The keys fill more than one file of a backup's stream, and more than one batch of its copy.
func TestManySubjectKeysAreBackedUpAndRestored(t *testing.T) {
	const subjects = 1030
	withThresholds(t, nil, func(w *world) {
		var want []result
		w.writeEach(subjects, func(i int) client.BatchOp {
			op := putOf(i, fmt.Sprint(i))
			op.Subject = fmt.Sprintf("%0200d", i)
			want = append(want, result{key: op.Key, value: fmt.Sprint(i), subject: op.Subject})
			return op
		})
		taken, err := backup.Take(w.ctx, w.backup.store, backup.Options{Client: w.plain})
		w.must(err)
		if taken.Keys.Keys != subjects || taken.Keys.Incomplete {
			w.t.Errorf("the backup has the keys %+v", taken.Keys)
		}
		c := w.connect(w.startFromBackup())
		w.wantResults("range after a restore", w.collect(c.Range(w.ctx, client.RangeOptions{Prefix: "t/a"})), want)
	})
}

func TestImportComparesLargeValues(t *testing.T) {
	const records, valueBytes = 20, 1 << 20 // more than one page of 16 MiB
	withThresholds(t, nil, func(w *world) {
		w.writeEach(records, func(i int) client.BatchOp { return putOf(i, strings.Repeat("v", valueBytes*min(i, 1))) })
		last := putOf(records, "last")
		w.writeEach(1, func(int) client.BatchOp { return last })
		var input strings.Builder
		input.WriteString(`{"key":"t/a99999","value":"v","subject":"ann"}` + "\n") // makes the import read values
		for i := range records + 1 {
			fmt.Fprintf(&input, "{\"key\":%q,\"value\":\"last\"}\n", putOf(i, "").Key)
		}
		got, err := bulk.Import(w.ctx, w.plain, []string{"-"}, bulk.ImportOptions{Stdin: strings.NewReader(input.String()), DryRun: true})
		w.must(err)
		if want := (bulk.Result{Records: records + 2, Added: 1, Updated: records, Unchanged: 1}); got != want {
			w.t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestImportChecksSubjectsOfLargeValuesEarly(t *testing.T) {
	const records, valueBytes = 5, 1 << 20 // more than the 4 MiB that wait for a check
	withThresholds(t, nil, func(w *world) {
		_, err := w.plain.Put(w.ctx, "t/a", nil, client.PutOptions{Subject: "ann"})
		w.must(err)
		_, err = w.plain.Erase(w.ctx, client.Subject{Name: "ann"})
		w.must(err)
		var input strings.Builder
		for i, name := range [records]string{"ann", "ben", "ann", "ann", "ben"} {
			fmt.Fprintf(&input, `{"key":"t/a%d","value":"%s","subject":"%s"}`+"\n", i, strings.Repeat("v", valueBytes), name)
		}
		got, err := bulk.Import(w.ctx, w.plain, []string{"-"}, bulk.ImportOptions{Stdin: strings.NewReader(input.String())})
		w.must(err)
		if want := (bulk.Result{Records: records, Added: 2, Erased: 3}); got != want {
			w.t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestImportComparesSeveralPages(t *testing.T) {
	const records = 6000 // the pages grow to 4,096 keys
	withThresholds(t, nil, func(w *world) {
		w.writeEach(records, func(i int) client.BatchOp { return putOf(i, "old") })
		var input strings.Builder
		for i := range records + 1 {
			value := "old"
			if i%1000 == 999 {
				value = "new"
			}
			fmt.Fprintf(&input, "{\"key\":%q,\"value\":%q}\n", putOf(i, "").Key, value)
		}
		got, err := bulk.Import(w.ctx, w.plain, []string{"-"}, bulk.ImportOptions{Stdin: strings.NewReader(input.String())})
		w.must(err)
		if want := (bulk.Result{Records: records + 1, Added: 1, Updated: 6, Unchanged: records - 6}); got != want {
			w.t.Errorf("got %+v, want %+v", got, want)
		}
	})
}
