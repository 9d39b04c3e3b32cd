package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/tlog"
)

// newestFlags gives scribe verify the flags for proofs of newest versions, absence and ranges.
func (v *verifying) newestFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.BoolVar(&v.latest, "latest", false, "prove which version is the newest, or that there is none")
	f.StringVar(&v.span.Prefix, "prefix", "", "prove all keys that begin with this")
	f.StringVar(&v.span.Start, "start", "", "prove all keys from this one on")
	f.StringVar(&v.span.End, "end", "", "prove all keys before this one")
	for _, other := range []string{"seq", "proof", "save"} { // a portable proof does not show that a version is the newest
		cmd.MarkFlagsMutuallyExclusive("latest", other)
	}
	for _, bound := range []string{"prefix", "start", "end"} {
		for _, other := range []string{"seq", "proof", "save", "value", "save-value"} {
			cmd.MarkFlagsMutuallyExclusive(bound, other)
		}
	}
}

func ofRange(cmd *cobra.Command) bool {
	f := cmd.Flags()
	return f.Changed("prefix") || f.Changed("start") || f.Changed("end")
}

// jsonExtent says among which entries a result holds, and what it was checked against.
type jsonExtent struct {
	Verified bool   `json:"verified"`
	AsOf     uint64 `json:"as_of"`
	TreeSize uint64 `json:"tree_size"`
	Root     string `json:"root"`
	Pinned   bool   `json:"pinned"`
	Signed   bool   `json:"signed"`
}

func (a *app) extentOf(asOf uint64, under, known tlog.Checkpoint) jsonExtent {
	return jsonExtent{true, asOf, under.Size, under.Root.String(), known.Origin != "", a.trusts}
}

// conclude prints the last line: a finding with its extent, or doc as JSON.
func (a *app) conclude(finding string, x jsonExtent, doc any) error {
	if a.json {
		return json.NewEncoder(a.stdout).Encode(doc)
	}
	where := fmt.Sprintf("in the ledger of %d entries", x.TreeSize)
	if x.AsOf < x.TreeSize {
		where = fmt.Sprintf("among the first %d of the ledger's %d entries", x.AsOf, x.TreeSize)
	}
	_, err := fmt.Fprintf(a.stdout, "%s: %s %s, root %s\n", a.verdict(x.Pinned || x.Signed), finding, where, x.Root)
	return err
}

// jsonVersion is a key with its newest version, if it has one.
type jsonVersion struct {
	humanize.JSONKey
	Seq     *uint64      `json:"seq,omitempty"`
	Written *jsonWritten `json:"written,omitempty"`
}

func (a *app) verifyLatest(ctx context.Context, c *client.Client, key string, v *verifying, known tlog.Checkpoint) error {
	l, err := c.VerifyLatest(ctx, key, client.LatestOptions{SealedOnly: a.offline})
	e := &client.Evidence{}
	switch {
	case err != nil:
	case l.Newest != nil:
		v.o.Seq = &l.Newest.Seq
		if e, err = c.Verify(ctx, key, v.o); err == nil && e.Leaf != l.Newest.LeafHash() {
			err = &client.ProofError{Step: "segment", Err: fmt.Errorf("its record of entry %d is not the ledger's", l.Newest.Seq)}
		}
	case v.o.HasValue:
		err = &client.ProofError{Step: "value", Err: errors.New("the key has no version")}
	case v.saveValue != "":
		err = errors.New("no value is saved: the key has no version")
	}
	if err == nil && v.state != "" {
		err = keepState(ctx, a.fs, v.state, c, known)
	}
	if err == nil {
		err = v.keep(e)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", humanize.Key(key), err)
	}
	version, finding := jsonVersion{JSONKey: humanize.KeyJSON(key)}, humanize.Key(key)+" has no version"
	if r := l.Newest; r != nil {
		version.Seq, version.Written = &r.Seq, writtenJSON(r)
		finding = fmt.Sprintf("entry %d, a %s, is the newest version of %s", r.Seq, r.Op, humanize.Key(key))
	}
	x := a.extentOf(l.AsOf, l.Checkpoint, known)
	return a.conclude(finding, x, struct {
		jsonVersion
		Found        bool `json:"found"`
		ValueChecked bool `json:"value_checked"`
		jsonExtent
	}{version, l.Live(), e.ValueChecked, x})
}

// verifyRange lists the live keys of a range as their proofs come. Only the last line says that the list is complete.
func (a *app) verifyRange(ctx context.Context, c *client.Client, v *verifying) error {
	known, err := a.bind(c, v)
	if err != nil {
		return err
	}
	v.span.SealedOnly = a.offline
	var sum struct {
		Live    int `json:"live"`
		Deleted int `json:"deleted"`
		jsonExtent
	}
	for p, err := range c.VerifyRange(ctx, v.span) {
		if err != nil {
			return err
		}
		live, err := a.listLive(p.Newest)
		if err != nil {
			return err
		}
		sum.Live, sum.Deleted = sum.Live+live, sum.Deleted+len(p.Newest)-live
		sum.jsonExtent = a.extentOf(p.AsOf, p.Checkpoint, known)
	}
	if !sum.Verified {
		return &usageError{"no key can lie in this range: --start must be below --end, and both must agree with --prefix"}
	}
	if v.state != "" {
		if err := keepState(ctx, a.fs, v.state, c, known); err != nil {
			return err
		}
	}
	return a.conclude(fmt.Sprintf("the range has %d live and %d deleted keys, and no others,", sum.Live, sum.Deleted), sum.jsonExtent, sum)
}

// listLive prints the puts among some records, and counts them.
func (a *app) listLive(records []tlog.Record) (live int, err error) {
	out := bufio.NewWriter(a.stdout)
	for _, r := range records {
		if r.Op != tlog.OpPut {
			continue
		}
		live++
		if written := writtenJSON(&r); a.json {
			err = json.NewEncoder(out).Encode(jsonVersion{humanize.KeyJSON(string(r.Key)), &r.Seq, written})
		} else {
			_, err = fmt.Fprintf(out, "%10d  %s  %12d  %s\n", r.Seq, written.Time, r.ValueSize, humanize.Key(string(r.Key)))
		}
		if err != nil {
			return live, err
		}
	}
	return live, out.Flush()
}
