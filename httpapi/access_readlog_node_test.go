package httpapi_test

import (
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// memoryLog is a read log in memory.
type memoryLog struct {
	isFull     atomic.Bool
	fillsAfter atomic.Bool // the next read is the last that fits

	mu     sync.Mutex
	events []httpapi.ReadEvent
}

func (l *memoryLog) enable(_ *node.Options, o *httpapi.Options) { o.ReadLog = l }

func (l *memoryLog) Admit() error {
	if l.isFull.Load() {
		return errors.New("no space left")
	}
	return nil
}

func (l *memoryLog) Record(e httpapi.ReadEvent) error {
	if err := l.Admit(); err != nil {
		return err
	}
	l.isFull.Store(l.fillsAfter.Swap(false))
	l.RecordReceipt(e)
	return nil
}

func (l *memoryLog) RecordReceipt(e httpapi.ReadEvent) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e.Seqs = slices.Clone(e.Seqs)
	l.events = append(l.events, e)
}

// take removes and returns the events.
func (l *memoryLog) take() (events []httpapi.ReadEvent) {
	l.mu.Lock()
	defer l.mu.Unlock()
	events, l.events = l.events, nil
	return events
}

func isLogged(events []httpapi.ReadEvent, seq uint64) bool {
	return slices.ContainsFunc(events, func(e httpapi.ReadEvent) bool {
		return slices.ContainsFunc(e.Seqs, func(run [2]uint64) bool { return run[0] <= seq && seq <= run[1] })
	})
}

func (c *caller) putForSeq(key, value string, headers ...string) uint64 {
	return decode[struct{ Seq uint64 }](c, c.want(201, "PUT /v1/kv/"+key+" "+value, headers...).body).Seq
}

func TestReadLogFollowsOpenWatch(t *testing.T) {
	log := new(memoryLog)
	n := startNode(t, log.enable)
	next, nextKey := n.lines("/v1/watch?prefix=w"), n.lines("/v1/watch?prefix=w&keys_only=1")
	for range 2 {
		seq := n.putForSeq("w", "seen")
		next().has("seen")
		nextKey().lacks("seen")
		if events := log.take(); len(events) != 1 || !isLogged(events, seq) {
			t.Fatalf("entry %d was sent, and the log has %+v", seq, events)
		}
	}
	log.isFull.Store(true)
	seq := n.putForSeq("w", "withheld")
	nextKey().has(`"key":"w"`)
	end := next().has("503", "read_log_unavailable").lacks("withheld")
	if resume := decode[struct{ Resume uint64 }](n, end.body).Resume; resume > seq {
		t.Errorf("the watch resumes at %d, which skips entry %d", resume, seq)
	}
}

func TestReadLogCutsOffLongResponses(t *testing.T) {
	log := new(memoryLog)
	n := startNode(t, log.enable)
	n.putForSeq("w/1", strings.Repeat("x", 200<<10))
	n.putForSeq("w/2", "withheld")
	for _, target := range []string{"/v1/range?prefix=w/", "/v1/watch?prefix=w/&from=0"} {
		log.isFull.Store(false)
		log.fillsAfter.Store(true)
		body, err := io.ReadAll(n.open("GET "+target, acceptsLines).Body)
		looksComplete := err == nil && !strings.Contains(string(body), "read_log_unavailable")
		if looksComplete || strings.Contains(string(body), "withheld") {
			t.Errorf("%s: %d bytes, %v", target, len(body), err)
		}
	}
}

func TestFullReadLogKeepsProvenWrites(t *testing.T) {
	for name, scope := range map[string]string{"unlimited": "", "tenant": `,"tenant":"t"`} {
		t.Run(name, func(t *testing.T) {
			log := new(memoryLog)
			root := startNode(t, log.enable).as("root", "admin", "")
			c := root.connect(client.Options{Key: root.as("app", "writer", scope).secret, Verifiers: root.verifiers()}, nil)
			wantUnavailable := func(err error) {
				t.Helper()
				if !client.IsCode(err, client.CodeReadLogUnavailable) || client.Refused(err) {
					t.Errorf("got %v, want only unavailability", err)
				}
			}
			log.isFull.Store(true)
			for _, subject := range []string{"", "ann"} {
				_, err := c.Put(t.Context(), "t/doc", []byte("v"), client.PutOptions{Subject: subject})
				testkit.NoError(t, err)
			}
			topUp(t, c, 100)
			wantOutcome(t, c, toShop("1", 70), client.TransferApplied)
			repeated, err := c.SubmitTransfer(t.Context(), toShop("1", 70))
			wantUnavailable(err)
			if repeated.Outcome != client.TransferUnknown {
				t.Errorf("a transfer whose record cannot be read is %s", repeated.Outcome)
			}
			_, err = c.Get(t.Context(), "t/doc", client.GetOptions{})
			wantUnavailable(err)
			_, err = describeList(c.Range(t.Context(), client.RangeOptions{Prefix: "t/"}), 0)
			wantUnavailable(err)
			_, err = describeList(c.History(t.Context(), "t/doc", client.HistoryOptions{}), 0)
			testkit.NoError(t, err)

			log.isFull.Store(false)
			wantOutcome(t, c, toShop("1", 70), client.TransferAppliedBefore)
			root.wantValue("t/shop", "70", "")
		})
	}
}
