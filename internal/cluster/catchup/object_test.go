package catchup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/vfs"
)

// A singleObjectStore is a ledger.Cold with one object. It records the size of each download.
type singleObjectStore struct {
	data     []byte
	requests []uint64
	isSlow   bool // every other request fails, and the others break off after 1,000 bytes
	isDown   bool // every request fails
}

func (s *singleObjectStore) Open(manifest.Object, io.ReaderAt) (segfile.Source, error) {
	return nil, errors.New("no segment is evicted in this test")
}

func (s *singleObjectStore) Fetch(_ context.Context, _ manifest.Object, off, n uint64) (io.ReadCloser, error) {
	s.requests = append(s.requests, n)
	if s.isDown || (s.isSlow && len(s.requests)%2 == 0) {
		return nil, context.DeadlineExceeded
	}
	if s.isSlow {
		n = min(n, 1000)
	}
	return io.NopCloser(bytes.NewReader(s.data[off : off+n])), nil
}

// upload stores a member's only segment, and records the object in the member's ledger.
func (s *singleObjectStore) upload(t *testing.T, m *copyMember) {
	t.Helper()
	id := m.l.Manifest().Segments[0].ID
	var err error
	s.data, err = vfs.ReadFile(m.mem, "data/segments/"+id+".seg", 1<<30)
	testkit.NoError(t, err)
	file, err := segfile.Open(segfile.NewBytesSource(id, s.data))
	testkit.NoError(t, err)
	segment := m.l.Untiered()[0]
	object := manifest.Object{Name: fmt.Sprintf("segments/%s-%x.seg", id, segment.Root[:8]), Bytes: uint64(len(s.data)),
		SHA256: sha256.Sum256(s.data), MetaOffset: file.MetaOffset()}
	m.net.apply(ledger.TieredCommand(segment, object).Data, m)
	testkit.NoError(t, m.l.ListObject(id))
}

// newNet returns members of which only the last, the leader, has segments. The first segment has this
// size, and is in the store.
func (s *singleObjectStore) newNet(t *testing.T, members, segmentBytes int) (c *copyNet, taker, leader *copyMember) {
	c = newCopyNet(t, members)
	for _, m := range c.members {
		testkit.NoError(t, m.l.Close())
		m.cold = s
		m.open()
	}
	taker, leader = c.members[0], c.members[members-1]
	c.segment(segmentBytes, leader)
	s.upload(t, leader)
	c.segment(100, leader) // has no object, and moves the snapshot past the record of the first one
	return c, taker, leader
}

// fetchSnapshot returns a member that has fetched a snapshot with a segment of this size in the store.
func (s *singleObjectStore) fetchSnapshot(t *testing.T, segmentBytes int) *copyMember {
	c, taker, leader := s.newNet(t, 2, segmentBytes)
	taker.fetchFrom(leader)
	c.fetch(taker)
	c.checkSame(taker, leader)
	return taker
}

// No member can supply the segment: the leader has no file, and the third member is down.
func TestSlowStoreIsNotAbandoned(t *testing.T) {
	store := &singleObjectStore{isSlow: true}
	c, taker, leader := store.newNet(t, 3, 20_000)
	stored := leader.l.Manifest().Segments[0].ID
	c.intercept = func(p bulkPacket) []bulkPacket {
		if p.to != taker.id && p.to != leader.id {
			return nil
		}
		f, err := parseBulk(p.payload)
		if err == nil && f.kind == bulkChunkRequest && f.part.ID() == stored {
			rejection := bulkFrame{kind: bulkRejection, id: f.id}
			p.from, p.to, p.payload = p.to, p.from, rejection.encode()
		}
		return []bulkPacket{p}
	}
	began := c.now
	taker.fetchFrom(leader)
	c.fetch(taker)
	c.checkSame(taker, leader)

	if last := store.requests[len(store.requests)-1]; last > 1000 {
		t.Errorf("the last %d bytes did not come from the store", last)
	}
	// The test's store takes no time, so only the waits for the member that is down count.
	if took, limit := c.now.Sub(began), 2*failuresBeforeStore*(fetchTimeout+fetchPause); took > limit {
		t.Errorf("the download was interrupted for %v", took)
	}
}

func TestLeaderSuppliesWhatTheStoreSendsSlowly(t *testing.T) {
	store := &singleObjectStore{isSlow: true}
	store.fetchSnapshot(t, 20_000)
	if len(store.requests) > 2 { // the response that breaks off, and the attempt to resume it
		t.Errorf("the slow store got %d requests, although the leader has the file", len(store.requests))
	}
}

// A member's timeouts make the store preferred, but must not exclude that member.
func TestMemberThatWasSilentSuppliesWhatTheStoreCannot(t *testing.T) {
	store := &singleObjectStore{isDown: true}
	c, taker, leader := store.newNet(t, 2, 20_000)
	silentUntil := c.now.Add(2 * failuresBeforeStore * (fetchTimeout + fetchPause))
	c.intercept = func(p bulkPacket) []bulkPacket {
		f, err := parseBulk(p.payload)
		if err == nil && f.kind == bulkChunk && c.now.Before(silentUntil) {
			return nil
		}
		return []bulkPacket{p}
	}
	taker.fetchFrom(leader)
	c.fetch(taker)
	c.checkSame(taker, leader)
}

func TestObjectIsFetchedInSeveralRequests(t *testing.T) {
	for _, fullChunks := range []int{0, 1} {
		store := new(singleObjectStore)
		taker := store.fetchSnapshot(t, fullChunks*storeChunkBytes+20_000)
		want := slices.Repeat([]uint64{storeChunkBytes}, fullChunks)
		want = append(want, uint64(len(store.data)%storeChunkBytes))
		if !slices.Equal(store.requests, want) {
			t.Errorf("the requests have %v bytes, want %v", store.requests, want)
		}
		file, err := vfs.ReadFile(taker.mem, "data/segments/"+taker.l.Manifest().Segments[0].ID+".seg", 1<<30)
		testkit.NoError(t, err)
		if !bytes.Equal(file, store.data) {
			t.Errorf("the file differs from the object of %d bytes", len(store.data))
		}
	}
}

// Each silent member's backoff ends while a request to the other is timing out.
func TestFetchLeavesSilentMembers(t *testing.T) {
	store := new(singleObjectStore)
	c, taker, leader := store.newNet(t, 6, 8_000) // two silent members for each segment
	c.intercept = func(p bulkPacket) []bulkPacket {
		if p.to != taker.id && p.to != leader.id {
			return nil
		}
		return []bulkPacket{p}
	}
	taker.fetchFrom(leader)
	c.fetch(taker)
	c.checkSame(taker, leader)
	if len(store.requests) == 0 {
		t.Error("the leader has supplied the segment that is in the store")
	}
}
