package model

import (
	"errors"
	"path/filepath"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/internal/admin/auditfeed"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// The checks in this file assert that the honest ledger is never accused. So does every call of
// world.verifying, which must succeed.

const keyOverlap = 30 * time.Second

// trustState has the verifier keys that the ledger's users were given.
type trustState struct {
	firstKey       string // the ledger's first key
	originKey      string // the first key since the latest restore
	hasRotated     bool   // since originKey
	missedRestores int    // by world.idle
}

func (s trustState) wasRestored() bool { return s.firstKey != s.originKey }

func (w *world) fetchKey() string {
	keys, err := w.plain.FetchVerifiers(w.ctx)
	w.must(err)
	return keys[0]
}

func (w *world) rotateSigningKey() {
	_, err := w.plain.RotateSigningKey(w.ctx, client.SigningRotation{Overlap: pick(w.rand, []time.Duration{0, keyOverlap})})
	w.must(err)
	w.trust.hasRotated = true
}

// wantNoAccusation accepts success, and "cannot tell" if the ledger was restored.
func (w *world) wantNoAccusation(check string, err error) {
	w.t.Helper()
	isInconclusive := errors.Is(err, client.ErrInconclusive) || errors.Is(err, audit.ErrOtherKey) || errors.Is(err, audit.ErrEntriesLost)
	if err != nil && !(isInconclusive && w.trust.wasRestored()) {
		w.t.Fatalf("%s: %v", check, err)
	}
}

// resume reads with a client that may have missed restores. It gives the client the new key, and
// accepts the loss.
func (w *world) resume(c *client.Client) {
	w.wantNoAccusation("a client with its own keys", w.readWith(c))
	w.must(c.SetVerifiers(w.trust.originKey))
	w.wantNoAccusation("a client with the new key", w.readWith(c))
	loss, err := c.AcceptLoss(w.ctx)
	w.must(err)
	w.must(w.readWith(c))
	w.reach("accepted a loss", loss != nil)
}

// checkIdleClient reads with a client that tends to wait for a second restore.
func (w *world) checkIdleClient() {
	if w.trust.missedRestores != 1 || w.oneIn(4) {
		w.resume(w.idle)
		w.reach("client missed several restores", w.trust.missedRestores > 1)
		w.trust.missedRestores = 0
	}
}

func (w *world) readWith(c *client.Client) error {
	_, err := c.GetMany(w.ctx, w.config.keys, client.GetOptions{})
	return err
}

// checkNewClient reads with clients that have missed all rotations.
func (w *world) checkNewClient() {
	w.checkOffline(func(key string) error { return w.readWith(w.connect(w, key)) })
}

// checkOffline runs a check with each key that a customer may have been given.
func (w *world) checkOffline(check func(key string) error) {
	w.t.Helper()
	w.must(check(w.trust.originKey))
	if w.trust.wasRestored() {
		w.wantNoAccusation("a check with a key from before a restore", check(w.trust.firstKey))
	}
}

// makeEvidence returns an evidence file and its records, as its recipient sees them.
func (w *world) makeEvidence(o client.EvidenceOptions) (file *client.EvidenceFile, results []result) {
	w.t.Helper()
	if o.Query != nil {
		o.Query.AllowIncomplete = true // The caller checks the coverage.
	}
	o.PartialPrefix = true
	made, err := w.verifying.MakeEvidence(w.ctx, o)
	w.must(err)
	w.checkOffline(func(key string) error {
		checked, err := client.CheckEvidence(made.JSON(), key)
		if err != nil && !errors.Is(err, client.ErrIncomplete) {
			return err
		}
		file = checked
		return nil
	})
	w.reach("evidence after a rotation", w.trust.hasRotated)
	w.reach("evidence after a restore", w.trust.wasRestored())
	for _, r := range file.Records {
		results = append(results, result{string(r.Key), string(r.Value), r.Subject, r.Op == tlog.OpDelete, r.Erased})
	}
	return file, results
}

func (w *world) auditServer() {
	w.audit("server", func(a *audit.Auditor) (*audit.Report, error) {
		return a.Feed(w.ctx, &auditfeed.Server{Client: w.plain})
	})
}

func (w *world) auditArchive(source string, store objstore.Store) {
	w.audit(source, func(a *audit.Auditor) (*audit.Report, error) { return a.Archive(w.ctx, store) })
}

func (w *world) auditOptions(source, key string) audit.Options {
	o := audit.Options{Keys: []string{key}, Scratch: func() (audit.Scratch, error) { return vfs.NewMem().Create("scratch") }}
	if source == "server" {
		o.Answers = []string{w.answers.dir}
	}
	if w.config.hasLowThresholds {
		o.Thresholds = audit.LowThresholds()
		o.Catalog = filepath.Join(w.catalogs, source)
	}
	return o
}

// audit continues the previous audit of a source. If a restore has lost audited entries, it starts
// again.
func (w *world) audit(source string, step func(*audit.Auditor) (*audit.Report, error)) {
	w.t.Helper()
	run := func(state *audit.State, key string) error {
		a := audit.New(state, w.auditOptions(source, key))
		defer a.Close()
		report, err := step(a)
		if report != nil && !report.Clean() {
			w.t.Fatalf("the audit of the %s has the findings %+v", source, report.Findings)
		}
		if err != nil {
			return err
		}
		w.audits[source] = a.State()
		w.checkAnswerCounts(report)
		return nil
	}
	if w.trust.wasRestored() {
		w.wantNoAccusation("an audit with a key from before a restore", run(w.audits[source], w.trust.firstKey))
	}
	err := run(w.audits[source], w.trust.originKey)
	if errors.Is(err, audit.ErrEntriesLost) && w.trust.wasRestored() {
		err = run(nil, w.trust.originKey)
	}
	w.must(err)
	w.reach("audit after a rotation", w.trust.hasRotated)
	w.reach("audit after a restore", w.trust.wasRestored())
}
