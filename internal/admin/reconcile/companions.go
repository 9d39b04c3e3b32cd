package reconcile

import (
	"context"
	"encoding/json"
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/ledger/command"
)

// maxCachedVersions is the size at which a companionCache starts again from scratch.
const maxCachedVersions = 4 * command.MaxBatchOps

// A companionSet holds the companions that follow the versions of one write.
type companionSet map[companionID]*companion

type companionID struct {
	names keyspace
	key   string
}

// A companionCache maps the seqs of versions to the companions that follow them, so that a batch is
// not listed again for each of its keys. Versions and these companions are appended atomically, so
// the cache is never stale. It is safe for concurrent use.
type companionCache struct {
	mu    sync.Mutex
	bySeq map[uint64]companionSet
}

func (c *companionCache) get(seq uint64) (companionSet, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	set, ok := c.bySeq[seq]
	return set, ok
}

// put records set for the versions with from <= seq < to.
func (c *companionCache) put(from, to uint64, set companionSet) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.bySeq == nil || len(c.bySeq) > maxCachedVersions {
		c.bySeq = map[uint64]companionSet{}
	}
	for seq := from; seq < to; seq++ {
		c.bySeq[seq] = set
	}
}

// companionOf returns the companion of a version from the first keyspace that has one, or nil.
func (t *Tail) companionOf(ctx context.Context, version *client.Entry, keyspaces []keyspace) (*companion, error) {
	for _, n := range keyspaces {
		c := new(companion)
		if got, err := loadJSON(ctx, t.client, n.versionKey(version.Seq), c); got != nil || err != nil {
			return c, err
		}
	}
	set, err := t.findCompanions(ctx, version)
	for _, n := range keyspaces {
		if c := set[companionID{n, version.Key}]; c != nil {
			return c, nil
		}
	}
	return nil, err
}

// findCompanions returns the first consecutive companions after version that have its timestamp.
func (t *Tail) findCompanions(ctx context.Context, version *client.Entry) (companionSet, error) {
	if set, ok := t.companions.get(version.Seq); ok {
		return set, nil
	}
	end, count := version.Seq+1, uint64(0) // the end of the versions, and the number of companions
scan:
	for _, limit := range []uint64{2, 0} { // most writes have one version and one companion
		from := end + count
		for e, err := range t.client.Entries(ctx, client.EntriesOptions{From: from, Limit: limit, KeysOnly: true}) {
			switch {
			case err != nil:
				return nil, err
			case !e.Time.Equal(version.Time), count > 0 && !isCompanionKey(e.Key):
				break scan
			case isCompanionKey(e.Key):
				count++
			default:
				if set, ok := t.companions.get(e.Seq); ok {
					t.companions.put(version.Seq, end, set)
					return set, nil
				}
				end++
			}
		}
		if end+count < from+limit { // the end of the ledger
			break
		}
	}
	set, err := t.readCompanions(ctx, end, count)
	if err != nil {
		return set, err
	}
	t.companions.put(version.Seq, end, set)
	return set, nil
}

// readCompanions reads count companions, starting at seq, and returns those that belong to
// preceding versions.
func (t *Tail) readCompanions(ctx context.Context, seq, count uint64) (companionSet, error) {
	if count == 0 {
		return nil, nil
	}
	set := companionSet{}
	for e, err := range t.client.Entries(ctx, client.EntriesOptions{From: seq, Limit: count}) {
		if err != nil {
			return nil, err
		}
		if c := new(companion); json.Unmarshal(e.Value, c) == nil && !c.Void && c.Version == nil {
			cluster, _, _ := strings.Cut(strings.TrimPrefix(e.Key, Prefix), "/")
			set[companionID{keyspaceOf(cluster), c.Key()}] = c
		}
	}
	return set, nil
}
