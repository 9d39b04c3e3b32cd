package ledger

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"runtime"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/extractfile"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// A new extract absorbs its predecessors while they have at most twice its entries, so a chain has
	// a logarithmic length. Those with largeExtract entries are merged while no proof waits.
	largeExtract = 4096
	// maxMemoryExtract is the size of the largest extract without a file. The next one absorbs it.
	maxMemoryExtract = 3 << 10
	// extractSpaceStep is the number of bytes after which a build checks the free space.
	extractSpaceStep = 1 << 20
)

// ErrExtractPending indicates that the entries of a scope are still being read. That continues without
// the caller.
var ErrExtractPending = errors.New("this node is still preparing the proofs for the access key's prefixes")

// extend waits for one attempt to extend a chain that had the links was. It joins an attempt that is in
// flight, so the chain may still end before the ledger does.
func (s *extracts) extend(ctx context.Context, c *scopeChain, was []*storedExtract, scope stateproof.Scope, record ExtractRecorder) error {
	s.mu.Lock()
	if err := s.l.closing.Err(); err != nil || sizeOfChain(c.links) > sizeOfChain(was) {
		s.mu.Unlock()
		return s.l.segments.unlessClosed(err)
	}
	e := c.extension
	if e == nil {
		e = &extension{done: make(chan struct{})}
		links, unloaded := c.links, c.unloaded
		c.extension = e
		s.tasks.Go(func() {
			defer close(e.done)
			if unloaded != nil {
				links, e.err = s.loadFiles(c, scope, unloaded)
			} else {
				e.err = s.appendLink(c, links, scope, record)
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			c.extension = nil
			if unloaded != nil && e.err == nil {
				c.links, c.unloaded = links, nil
			}
			s.startMerge(c, record)
		})
	}
	s.mu.Unlock()
	select {
	case <-e.done:
		return e.err
	case <-ctx.Done():
		return ErrExtractPending
	}
}

// appendLink extends a chain to the end of the ledger.
func (s *extracts) appendLink(c *scopeChain, links []*storedExtract, scope stateproof.Scope, record ExtractRecorder) error {
	x := &stateproof.Extract{Kind: stateproof.ExtractVersions, Scope: scope, First: sizeOfChain(links), Size: s.l.NextSeq()}
	last, err := s.l.peekEntry(x.Size - 1)
	if err != nil {
		return err
	}
	v, err := s.l.acquire()
	if err != nil {
		return err
	}
	defer v.release()
	sources, count, err := s.l.segments.sortedCandidates(v, *x)
	if err != nil {
		return err
	}
	keep := len(links)
	for ; keep > 0; keep-- {
		older := links[keep-1]
		if older.name != "" && (older.Count >= largeExtract || older.Count > 2*count) {
			break
		}
		x.First, count = older.First, count+older.Count
	}
	x.Until, x.Count = last.Time, count
	return s.build(c, x, links[keep:], sources, record)
}

// startMerge merges the newest large links of a chain, if that is due. The caller must hold mu.
func (s *extracts) startMerge(c *scopeChain, record ExtractRecorder) {
	end := len(c.links)
	for end > 0 && c.links[end-1].Count < largeExtract {
		end--
	}
	if end < 2 || c.isMerging || s.l.closing.Err() != nil {
		return
	}
	from, x := end-1, *c.links[end-1].Extract
	for ; from > 0 && c.links[from-1].Count <= 2*x.Count; from-- {
		x.First, x.Count = c.links[from-1].First, x.Count+c.links[from-1].Count
	}
	if inputs := c.links[from:end]; len(inputs) > 1 {
		c.isMerging = true
		s.tasks.Go(func() {
			err := s.build(c, &x, inputs, nil, record)
			s.l.jobs.Record(extractMergeJob, s.l.opts.Now(), err)
			if err != nil && s.l.closing.Err() == nil {
				s.l.metrics.extractFailures.Inc()
				s.l.opts.Logger.Warn("cannot merge extracts; retrying later", "scope", c.id, "error", err)
				_ = s.l.pause(shortScopeLifetime) // fails only if the ledger closes
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			c.isMerging = false
		})
	}
}

// build writes and records x, and puts it in the place of inputs, or else at the end of the chain.
// x.Count is an estimate until then.
func (s *extracts) build(c *scopeChain, x *stateproof.Extract, inputs []*storedExtract, sources []extractfile.Source, record ExtractRecorder) error {
	out := &extractSink{owner: s}
	defer s.removeFiles(&out.storedExtract)
	if err := s.write(out, x, inputs, sources); s.discardAfter(err, c, inputs) {
		return nil
	} else if err != nil {
		return err
	}
	link, err := s.l.recordExtract(s.l.closing, x, 1, record)
	if err != nil {
		return err
	}
	link.data, link.bytes = slices.Clone(out.data), out.bytes
	if out.name != "" {
		link.name = s.fileName(c, link.record.seq)
		if err := s.l.opts.FS.Rename(out.name, link.name); err != nil {
			return err
		}
		out.name = ""
	}
	s.removeFiles(s.replace(c, inputs, link)...)
	return nil
}

// replace adds link to a chain in the place of inputs, and returns them. If the chain has been
// discarded meanwhile, it returns link instead.
func (s *extracts) replace(c *scopeChain, inputs []*storedExtract, link *storedExtract) (obsolete []*storedExtract) {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := len(c.links)
	if len(inputs) > 0 {
		at = slices.Index(c.links, inputs[0])
	}
	if at < 0 || sizeOfChain(c.links[:at]) != link.First {
		return []*storedExtract{link}
	}
	c.links = slices.Concat(c.links[:at], []*storedExtract{link}, c.links[at+len(inputs):])
	return inputs
}

// write merges inputs and sources into out, and sets the count and the root of x.
func (s *extracts) write(out *extractSink, x *stateproof.Extract, inputs []*storedExtract, sources []extractfile.Source) (err error) {
	pool := s.smallBuilds
	if x.Count > 16*largeExtract {
		pool = s.largeBuilds
	}
	pool <- struct{}{}
	defer func() { <-pool }()
	for _, input := range inputs {
		r, release, err := s.open(input)
		defer release()
		if err != nil {
			return err
		}
		sources = append(sources, r.Scan())
	}
	x.Count, x.Root, err = extractfile.Write(out, extractfile.Merge(sources))
	if out.file != nil {
		err = cmp.Or(err, out.file.Close())
	}
	s.l.metrics.extractEntries.Add(float64(x.Count))
	return err
}

// An extractSink keeps a small extract in memory, and a larger one in a temporary file.
type extractSink struct {
	storedExtract
	owner *extracts
	file  vfs.File
}

func (o *extractSink) Write(p []byte) (int, error) {
	n, at := len(p), o.bytes
	o.bytes += uint64(n)
	if o.bytes <= maxMemoryExtract {
		o.data = append(o.data, p...)
		return n, nil
	}
	if o.file == nil || at/extractSpaceStep != o.bytes/extractSpaceStep {
		if err := o.prepareFile(); err != nil {
			return 0, err
		}
	}
	if o.data != nil {
		p, at, o.data = append(o.data, p...), 0, nil
	}
	runtime.Gosched()
	_, err := o.file.WriteAt(p, int64(at))
	return n, cmp.Or(err, o.owner.l.closing.Err())
}

// prepareFile checks the free space, and creates the file if there is none.
func (o *extractSink) prepareFile() (err error) {
	s, l := o.owner, o.owner.l
	isFull := l.opts.SpareBytes != nil && l.opts.SpareBytes() < extractSpaceStep
	s.mu.Lock()
	s.temporaries++
	if isFull {
		s.sweep(shortScopeLifetime)
	}
	name := path.Join(l.dir.extractDir(), fmt.Sprint(s.temporaries, temporarySuffix))
	s.mu.Unlock()
	switch {
	case isFull:
		return fmt.Errorf("%w: this node's disk is almost full", ErrNoExtract)
	case o.file != nil:
		return nil
	}
	if err = l.opts.FS.MkdirAll(l.dir.extractDir()); err == nil {
		o.name = name
		o.file, err = l.opts.FS.Create(name)
	}
	return err
}
