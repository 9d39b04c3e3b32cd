package keystore

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/scribe-ledger/scribe/internal/base/stepwise"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	// probeQuery is the prefix of the query that asks a member to read a probe. The probe's name
	// follows the prefix. The result is either probeRead followed by a secret of the probe, or
	// probeFailed followed by the reason.
	probeQuery  = "key-store-probe "
	probeRead   = "+"
	probeFailed = "-"
	// opensQuery asks a member whether it opens the key store whose ID follows in hexadecimal. The
	// result is as for a probe, without a secret.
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

	// ErrJoinPrivate rejects a new member.
	ErrJoinPrivate = &nodeapi.ChangeError{Problem: nodeapi.Conflict,
		Reason: "the key store is in the leader's data directory, which a new member cannot reach; " + shareKeyStore}
)

// keyStoreChecker verifies that keys are safe in the key store: the store can destroy them, and
// they survive the loss of this node. It is safe for concurrent use.
type keyStoreChecker struct {
	host *Host
	keys *subject.Keys

	checking singleflight.Group
	passed   atomic.Pointer[[]raft.Member] // the members when the check last passed
}

// checkShared probes the store once for each membership.
func (c *keyStoreChecker) checkShared(ctx context.Context) error {
	members := c.host.Status().Members.Members
	if passed := c.passed.Load(); passed != nil && slices.Equal(*passed, members) {
		return nil
	}
	check := func() (any, error) {
		if err := c.probe(context.WithoutCancel(ctx), members, false); err != nil {
			return nil, err
		}
		c.passed.Store(&members)
		return nil, nil
	}
	if stepwise.IsStepped(ctx) {
		// Waiting for another caller's check would block the step.
		_, err := check()
		return err
	}
	_, err, _ := c.checking.Do(fmt.Sprint(members), check)
	return err
}

// checkRotation implements subject.Options.CheckRotation.
func (c *keyStoreChecker) checkRotation(ctx context.Context) error {
	return c.probe(ctx, c.host.Status().Members.Members, true)
}

func (c *keyStoreChecker) probe(ctx context.Context, members []raft.Member, isRotation bool) error {
	switch {
	case len(members) == 0:
		return errors.New("this node does not know the members that must reach it yet")
	case len(members) > 1 && c.host.KeyStore.IsPrivate:
		return errPrivateKeyStore
	}
	ctx, cancel := stepwise.WithTimeout(ctx, checkTimeout)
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
	ctx, cancel := stepwise.WithTimeout(ctx, probeTimeout)
	defer cancel()
	results, voters := make(chan probeResult, len(members)), 0
	for _, m := range members {
		if !m.Role.IsNonVoting() {
			voters++
		}
		stepwise.Go(ctx, func() { results <- c.askMember(ctx, p, m, isRotation) })
	}
	var problems []string
	readers, votes := 0, 0
	isShared := func() bool { return votes > voters/2 && readers >= min(2, len(members)) }
	for range members {
		r, ok := stepwise.Receive(context.WithoutCancel(ctx), results) // each query ends with ctx
		switch {
		case !ok:
			return context.Canceled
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
	if m.ID == c.host.NodeID {
		return r
	}
	result, err := c.host.Query(ctx, m.ID, probeQuery+p.Name)
	if err != nil {
		r.isSilent, r.problem = true, "it did not respond"
		return r
	}
	switch master := p.MasterOf(result[1:]); {
	case string(result[:1]) != probeRead || master < 0:
		r.problem = fmt.Sprintf("%.300s", result[1:])
	case master > 0 && needsFirstMaster:
		r.problem = "it lacks the new master key; add that to its erasure.master_key_file or its command's output, and send it SIGHUP"
	}
	return r
}

// ServeQuery responds to another member's query, and reports whether that concerns the key store.
func (m *Maintainer) ServeQuery(ctx context.Context, query string) (result []byte, isKnown bool) {
	if text, ok := strings.CutPrefix(query, opensQuery); ok {
		id, err := hex.DecodeString(text)
		if err != nil || len(id) != len(erasure.StoreID{}) {
			return nil, true
		}
		return checkOpens(ctx, m.Keys, erasure.StoreID(id)), true
	}
	name, isProbe := strings.CutPrefix(query, probeQuery)
	switch {
	case !isProbe:
		return nil, false
	case m.Keys == nil:
		return []byte(probeFailed + noMasterKey), true
	}
	ctx, cancel := stepwise.WithTimeout(ctx, probeTimeout)
	defer cancel()
	secret, err := m.Keys.ReadProbe(ctx, name)
	if err != nil {
		return []byte(probeFailed + err.Error()), true
	}
	return append([]byte(probeRead), secret...), true
}

// checkOpens returns the result of an opensQuery. keys may be nil. The zero ID stands for a ledger
// without subjects, which any store suits.
func checkOpens(ctx context.Context, keys *subject.Keys, id erasure.StoreID) []byte {
	if keys == nil {
		return []byte(probeFailed + noMasterKey)
	}
	ctx, cancel := stepwise.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if err := keys.CheckOpens(ctx, id); err != nil {
		return []byte(probeFailed + err.Error())
	}
	return []byte(probeRead)
}
