package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/wal"
)

// Open validates or initializes a data directory, and opens its log. The caller must hold the
// directory's lock, and close the log. A directory that cannot be used as requested results in an
// *identity.RefusedError or an *identity.CopyError.
func Open(opts *Options, rand *rand.Rand) (*Dir, *wal.Log, error) {
	dir := &Dir{opts: opts, location: locationKeeper{opts: opts}}
	opener := &dirOpener{opts: opts, rand: rand, identity: dir}
	id, err := opener.open()
	if err != nil && opener.log != nil {
		err = errors.Join(err, opener.log.Close())
	}
	if err != nil {
		return nil, nil, err
	}
	dir.Record, dir.current = id, *id
	dir.level.Store(uint32(id.Level()))
	dir.recovered.Store(id.Recovered)
	return dir, opener.log, nil
}

// dirOpener holds the state of Open.
type dirOpener struct {
	opts     *Options
	rand     *rand.Rand
	identity *Dir

	log *wal.Log // set once the log is open
}

// open returns the identity of the directory and opens its log. It initializes a new directory.
func (d *dirOpener) open() (*identity.Record, error) {
	opts := d.opts
	names, err := opts.FS.List(opts.Dir)
	if err != nil {
		return nil, err
	}
	d.identity.mayHoldKeys.Store(identity.HasKeys(opts.FS, opts.Dir))
	id, err := identity.Read(opts.FS, opts.Dir)
	if err != nil {
		return nil, err
	}
	if err := checkDirectory(id, *opts, names); err != nil {
		return nil, err
	}
	if id == nil {
		return d.initDirectory()
	}
	if err := d.identity.location.check(id); err != nil {
		return nil, err
	}
	if err := d.openLog(id); err != nil {
		return nil, err
	}
	if err := id.FinishRecovery(opts.FS, opts.Dir, d.log); err != nil {
		return nil, err
	}
	d.identity.location.begin(id, start{hasRun: hasRun(d.log), isProtected: d.identity.MayHoldKeys()})

	if id.Instance == 0 { // created by a version without instances
		id.Instance = identity.NewInstance(d.rand)
		if err := id.Write(opts.FS, opts.Dir); err != nil {
			return nil, err
		}
	}
	if err := id.ReadAgreed(opts.FS, opts.Dir); err != nil {
		opts.Logger.Warn("cannot read the bootstrap record; it is not needed once the members know each other", "problem", err)
	}
	return id, nil
}

// checkDirectory rejects a directory that belongs to another node or whose parts do not belong
// together. id is the directory's identity, or nil for a directory without IDENTITY. names lists
// the directory's files.
func checkDirectory(id *identity.Record, opts Options, names []string) error {
	if id != nil {
		return id.Check(opts.Dir, opts.NodeID, opts.Initial)
	}
	if opts.Restore == nil && slices.ContainsFunc(names, ledger.IsInstallationFile) {
		return &identity.RefusedError{Dir: opts.Dir,
			Reason: "a restore into the directory was interrupted; run the restore again, or use an empty directory"}
	}
	return identity.CheckNew(opts.FS, opts.Dir)
}

// initDirectory initializes a new directory from the options. It writes the restored state, if any,
// then the log, and finally IDENTITY, which marks the directory as in use. A first start that was
// interrupted before IDENTITY leaves an unused log, whose cluster ID is then adopted.
func (d *dirOpener) initDirectory() (*identity.Record, error) {
	id, err := d.newIdentity()
	if err == nil && d.opts.Join == nil && d.opts.Restore == nil {
		setOrigin(id, d.opts.Origin)
	}
	if err != nil {
		return nil, err
	}
	if d.opts.Restore != nil {
		if err := d.writeRestoredState(id); err != nil {
			return nil, err
		}
	}
	owner, err := id.LogOwner()
	if err != nil {
		return nil, err
	}
	if err := d.openLogAs(owner, true); err != nil {
		return nil, err
	}
	switch existing := d.log.Owner(); {
	case existing.Node != owner.Node:
		return nil, &identity.RefusedError{Dir: d.opts.Dir,
			Reason: fmt.Sprintf("the directory belongs to node %d, but this is node %d; start with --node-id %[1]d, or use another directory", existing.Node, owner.Node)}
	case existing.Cluster != owner.Cluster && !d.opts.bootstrapsAlone():
		return nil, &identity.RefusedError{Dir: d.opts.Dir,
			Reason: fmt.Sprintf("an interrupted start initialized the directory for cluster %s, but this node belongs to cluster "+
				"%s; use an empty directory", existing.Cluster, owner.Cluster)}
	default:
		id.ClusterID = existing.Cluster.String()
	}
	if err := d.checkFirstLogFile(); err != nil {
		return nil, err
	}
	// This precedes IDENTITY, because a later start cannot recognize a restore.
	d.identity.location.begin(id, start{isNew: true, isProtected: d.identity.MayHoldKeys()})
	if err := id.Write(d.opts.FS, d.opts.Dir); err != nil {
		return nil, fmt.Errorf("write identity: %w", err)
	}
	return id, nil
}

// newIdentity returns the identity of a new directory: that of a joining node, of one of several
// initial members, or of the only initial member.
func (d *dirOpener) newIdentity() (*identity.Record, error) {
	opts := d.opts
	id := &identity.Record{Format: identity.FormatOf(identity.Level), NodeID: opts.NodeID,
		Instance: identity.NewInstance(d.rand), Founding: []identity.Member{}}
	switch {
	case opts.Join != nil:
		cluster, err := raft.ParseClusterID(opts.Join.ClusterID)
		if err != nil {
			return nil, err
		}
		id.ClusterID = cluster.String()
		// The cluster may not have confirmed a higher level, and must remain able to downgrade.
		id.Format = identity.FormatOf(identity.Floor)
		if opts.Join.Instance != 0 {
			id.Instance = identity.Instance(opts.Join.Instance)
		}
		if opts.Join.LedgerID != id.ClusterID {
			id.FirstCluster = opts.Join.LedgerID
		}
		for _, m := range opts.Join.Members {
			if m.NodeID != opts.NodeID {
				id.Contacts = append(id.Contacts, identity.Member{NodeID: m.NodeID, RaftAddr: m.RaftAddr})
			}
		}
	case len(opts.Initial) > 1:
		return id, d.loadAgreement(id)
	default:
		id.ClusterID = identity.NewClusterID(d.rand).String()
		id.Founding = append(id.Founding,
			identity.Member{NodeID: opts.NodeID, RaftAddr: opts.RaftAddr, HTTPAddr: opts.HTTPAddr})
	}
	return id, nil
}

// loadAgreement fills in id from the bootstrap agreement of the initial members, which must already
// be in the directory.
func (d *dirOpener) loadAgreement(id *identity.Record) error {
	opts := d.opts
	reject := func(format string, args ...any) error {
		return &identity.RefusedError{Dir: opts.Dir, Reason: fmt.Sprintf(format, args...)}
	}
	plan := opts.Plan()
	own := slices.IndexFunc(plan.Members, func(f bootstrap.InitialMember) bool { return f.NodeID == opts.NodeID })
	if own < 0 {
		return reject("node %d is not among the initial members %s", opts.NodeID, bootstrap.List(plan.Members))
	}
	record, err := bootstrap.ReadRecord(opts.FS, opts.Dir)
	switch {
	case err != nil:
		return err
	case record == nil || record.Agreed == nil:
		return reject("the initial members %s have not agreed on a cluster yet", bootstrap.List(plan.Members))
	case !record.MatchesPlan(plan):
		return reject("%s", bootstrap.OtherPlan)
	}
	id.ClusterID, id.Instance, id.Agreed = record.Cluster, identity.Instance(record.Instance), record.Agreed
	for _, f := range plan.Members {
		// This list must be identical on all initial members. The leader adds the other details
		// when a member introduces itself.
		id.Founding = append(id.Founding, identity.Member{NodeID: f.NodeID, RaftAddr: f.RaftAddr})
	}
	return nil
}

// checkFirstLogFile returns an error if a new log has no file, which happens when the disk is full.
// An identity without a log would be rejected at every later start, as if the log had been lost.
func (d *dirOpener) checkFirstLogFile() error {
	has, err := d.hasLog()
	if has || err != nil {
		return err
	}
	if err := d.log.Prepare(); err != nil {
		return fmt.Errorf("create the first log file: %w", err)
	}
	return errors.New("the first log file could not be created, but there is space now; start the node again")
}

// openLog opens the existing log that belongs to id.
func (d *dirOpener) openLog(id *identity.Record) error {
	has, err := d.hasLog()
	if err != nil {
		return err
	}
	if !has {
		return &identity.RefusedError{Dir: d.opts.Dir,
			Reason: "the log directory " + identity.LogDir + " is missing, along with the entries " +
				"that were not in segments yet; restore it, or rebuild the whole directory from a backup or the other members"}
	}
	owner, err := id.LogOwner()
	if err != nil {
		return err
	}
	err = d.openLogAs(owner, false)
	if foreign, ok := errors.AsType[*wal.OwnerError](err); ok {
		return &identity.RefusedError{Dir: d.opts.Dir,
			Reason: fmt.Sprintf("the log directory %s belongs to %s, but %s specifies %s; restore the correct log", identity.LogDir, foreign.Has, identity.FileName, foreign.Want)}
	}
	return err
}

func (d *dirOpener) openLogAs(owner wal.Owner, adopt bool) (err error) {
	o := d.opts.WAL
	o.FS, o.Dir, o.Owner, o.Adopt = d.opts.FS, path.Join(d.opts.Dir, identity.LogDir), owner, adopt
	o.Logger, o.Registerer = d.opts.Logger, d.opts.Registerer
	d.log, err = wal.Open(o)
	return err
}

// hasLog reports whether the log directory contains a log file.
func (d *dirOpener) hasLog() (bool, error) {
	names, err := d.opts.FS.List(path.Join(d.opts.Dir, identity.LogDir))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	for _, name := range names {
		if strings.HasSuffix(name, ".log") && !strings.HasPrefix(name, "spare") {
			return true, err
		}
	}
	return false, err
}

// setOrigin records the ledger's origin in a new identity. The default origin for the ledger ID is
// not recorded.
func setOrigin(id *identity.Record, origin string) {
	if origin == "" || origin == ledger.DefaultOrigin(id.LedgerID()) {
		return
	}
	id.Origin = origin
}

// CheckOrigin rejects a directory whose ledger has a different origin than Options.Origin, because
// the origin is permanent. The origin of a restored ledger descends from the configured one. A node
// that has joined does not know the origin until it receives it through the log.
func (s *Dir) CheckOrigin(l *ledger.Ledger) error {
	opts, id := s.opts, s.Record
	want, got := opts.Origin, l.Origin()
	unknown := l.Signing() == nil && len(id.Founding) == 0
	if want == "" || sign.Descends(got, want) || unknown {
		return nil
	}
	return &identity.RefusedError{Dir: opts.Dir,
		Reason: fmt.Sprintf("the ledger has the permanent origin %q, but the configuration specifies %q; use the "+
			"ledger's origin or omit signing.origin", got, want)}
}
