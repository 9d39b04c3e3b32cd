package node

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

const (
	// probeQuery is the prefix of the query that asks a member to read a probe. The probe's name
	// follows the prefix. The result is either probeRead followed by a secret of the probe, or
	// probeFailed followed by the reason.
	probeQuery  = "key-store-probe "
	probeRead   = "+"
	probeFailed = "-"
	// opensQuery asks a member whether it opens the key store whose ID follows in hexadecimal. The
	// result is as for a probe, without a secret. It requires level 6.
	opensQuery = "key-store-opens "
	// storeErrorPrefix starts the reason of a member that got no response from its store.
	storeErrorPrefix = "the key store "
	noMasterKey      = "it has no erasure.master_key_file"

	// probeTimeout is how long a member may take to read a probe, and checkTimeout limits the check.
	probeTimeout = 5 * time.Second
	checkTimeout = 12 * time.Second
)

const sameSettings = "give every member the same erasure settings and master key"

const shareKeyStore = "move it to a shared folder or a bucket, and set erasure.dir or erasure.s3 on every member"

var (
	errPrivateKeyStore = errors.New("it is in this node's data directory, which other members cannot reach; " + shareKeyStore)

	errJoinPrivateKeyStore = &nodeapi.ChangeError{Problem: nodeapi.Conflict,
		Reason: "the key store is in the leader's data directory, which a new member cannot reach; " + shareKeyStore}
)

// keyStoreChecker verifies that keys are safe in the key store: the store can destroy them, and
// they survive the loss of this node. It is safe for concurrent use.
type keyStoreChecker struct {
	opts    *Options
	status  *atomic.Pointer[raft.Status]
	queries *queryExchange
	keys    *subject.Keys

	checking singleflight.Group
	passed   atomic.Pointer[[]raft.Member] // the members when the check last passed
}

// checkStore implements subject.Options.CheckStore. It probes the store once for each membership.
func (c *keyStoreChecker) checkStore(ctx context.Context) error {
	members := c.status.Load().Members.Members
	if passed := c.passed.Load(); passed != nil && slices.Equal(*passed, members) {
		return nil
	}
	_, err, _ := c.checking.Do(fmt.Sprint(members), func() (any, error) {
		err := c.probe(context.WithoutCancel(ctx), members, false)
		if err == nil {
			c.passed.Store(&members)
		}
		return nil, err
	})
	return err
}

// checkRotation implements subject.Options.CheckRotation.
func (c *keyStoreChecker) checkRotation(ctx context.Context) error {
	return c.probe(ctx, c.status.Load().Members.Members, true)
}

func (c *keyStoreChecker) probe(ctx context.Context, members []raft.Member, isRotation bool) error {
	switch {
	case len(members) == 0:
		return errors.New("this node does not know the members that must reach it yet")
	case len(members) > 1 && c.opts.KeyStore.IsPrivate:
		return errPrivateKeyStore
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	return c.keys.WithProbe(ctx, func(p *subject.Probe) error { return c.askMembers(ctx, p, members, isRotation) })
}

// A probeResult is one member's response to a probe.
type probeResult struct {
	raft.Member
	isSilent bool
	problem  string // empty if the member has read the probe
}

// askMembers returns an error unless a quorum of voters can read p. If the cluster has other
// members, at least one of them must read p too. Before a rotation, every member that responds must
// read p with the first master key.
func (c *keyStoreChecker) askMembers(ctx context.Context, p *subject.Probe, members []raft.Member, isRotation bool) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	results, voters := make(chan probeResult, len(members)), 0
	for _, m := range members {
		if !m.Role.IsNonVoting() {
			voters++
		}
		go func() { results <- c.askMember(ctx, p, m, isRotation) }()
	}
	var problems []string
	readers, votes := 0, 0
	isShared := func() bool { return votes > voters/2 && readers >= min(2, len(members)) }
	for range members {
		switch r := <-results; {
		case r.problem != "" && isRotation && !r.isSilent:
			return fmt.Errorf("node %d could not open it after the rotation: %s", r.ID, r.problem)
		case r.problem != "":
			problems = append(problems, fmt.Sprintf("node %d: %s", r.ID, r.problem))
		case r.Role.IsNonVoting():
			readers++
		default:
			readers, votes = readers+1, votes+1
		}
		if isShared() && !isRotation {
			break
		}
	}
	if isShared() {
		return nil
	}
	slices.Sort(problems)
	return fmt.Errorf("too few members can read it (%s); %s", strings.Join(problems, "; "), sameSettings)
}

func (c *keyStoreChecker) askMember(ctx context.Context, p *subject.Probe, m raft.Member, needsFirstMaster bool) probeResult {
	r := probeResult{Member: m}
	if m.ID == c.opts.NodeID {
		return r
	}
	result, err := c.queries.sendQuery(ctx, m.ID, probeQuery+p.Name)
	if err != nil {
		r.isSilent, r.problem = true, "it did not respond"
		return r
	}
	switch master := p.MasterOf(result[1:]); {
	case string(result[:1]) != probeRead || master < 0:
		r.problem = fmt.Sprintf("%.300s", result[1:])
	case master > 0 && needsFirstMaster:
		r.problem = "it lacks the new master key; add that to its erasure.master_key_file, and send it SIGHUP"
	}
	return r
}

// serveQuery responds to another member's query.
func (n *Node) serveQuery(ctx context.Context, query string) []byte {
	if query == describeQuery {
		return []byte(description)
	}
	if query == backupTimeQuery {
		return n.encodeBackupTime()
	}
	if query == filtersQuery {
		return n.filterRoots()
	}
	if text, ok := strings.CutPrefix(query, opensQuery); ok {
		id, err := hex.DecodeString(text)
		if err != nil || len(id) != len(erasure.StoreID{}) {
			return nil
		}
		return checkOpens(ctx, n.subjects, erasure.StoreID(id))
	}
	name, isProbe := strings.CutPrefix(query, probeQuery)
	switch {
	case !isProbe && n.opts.ServeQuery == nil:
		return nil
	case !isProbe:
		return n.opts.ServeQuery(ctx, query)
	case n.subjects == nil:
		return []byte(probeFailed + noMasterKey)
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	secret, err := n.subjects.ReadProbe(ctx, name)
	if err != nil {
		return []byte(probeFailed + err.Error())
	}
	return append([]byte(probeRead), secret...)
}

// checkOpens returns the result of an opensQuery. keys may be nil. The zero ID stands for a ledger
// without subjects, which any store suits.
func checkOpens(ctx context.Context, keys *subject.Keys, id erasure.StoreID) []byte {
	if keys == nil {
		return []byte(probeFailed + noMasterKey)
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if err := keys.CheckOpens(ctx, id); err != nil {
		return []byte(probeFailed + err.Error())
	}
	return []byte(probeRead)
}

// keyStoreRisk returns a message if the archive would survive the loss of this node's disk, but the
// keys of its values would not.
func keyStoreRisk(opts *Options, state *erasure.State) string {
	isOnDisk := func(store objstore.Store) bool {
		dir, isDir := strings.CutPrefix(store.Name(), "dir:")
		dir, _ = filepath.Abs(dir)
		data, _ := filepath.Abs(opts.Dir)
		rel, err := filepath.Rel(data, dir)
		return isDir && err == nil && filepath.IsLocal(rel)
	}
	if state.Revision == 0 || opts.KeyStore == nil || opts.Tier == nil || opts.Tier.Private || opts.Tier.Backup ||
		!opts.KeyStore.IsPrivate && !isOnDisk(opts.KeyStore.Objects) || isOnDisk(opts.Tier.Store) {
		return ""
	}
	return "the key store is in this node's data directory, so no value that has a subject could be restored from the archive " +
		"after the loss of this disk; move the key store off the disk, and set erasure.dir or erasure.s3"
}
