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

func (vc *verifyCmd) extentOf(asOf uint64, under, known tlog.Checkpoint) jsonExtent {
	return jsonExtent{true, asOf, under.Size, under.Root.String(), known.Origin != "", vc.exit.hasTrustedKey}
}

// conclude prints the last line: a finding with its extent, or doc as JSON.
func (vc *verifyCmd) printConclusion(finding string, x jsonExtent, doc any) error {
	if vc.out.json {
		return json.NewEncoder(vc.out.stdout).Encode(doc)
	}
	where := fmt.Sprintf("in the ledger of %d entries", x.TreeSize)
	if x.AsOf < x.TreeSize {
		where = fmt.Sprintf("among the first %d of the ledger's %d entries", x.AsOf, x.TreeSize)
	}
	_, err := fmt.Fprintf(vc.out.stdout, "%s: %s %s, root %s\n", vc.verdict(x.Pinned || x.Signed), finding, where, x.Root)
	return err
}

// jsonVersion is a key with its newest version, if it has one.
type jsonVersion struct {
	humanize.JSONKey
	Seq     *uint64      `json:"seq,omitempty"`
	Written *jsonWritten `json:"written,omitempty"`
}

func (vc *verifyCmd) verifyLatest(ctx context.Context, c *client.Client, key string, known tlog.Checkpoint) error {
	l, err := c.VerifyLatest(ctx, key, client.LatestOptions{SealedOnly: vc.exit.offline})
	e := &client.Evidence{}
	switch {
	case err != nil:
	case l.Newest != nil:
		vc.flags.o.Seq = &l.Newest.Seq
		if e, err = c.Verify(ctx, key, vc.flags.o); err == nil && e.Leaf != l.Newest.LeafHash() {
			err = &client.ProofError{Step: "segment", Err: fmt.Errorf("its record of entry %d is not the ledger's", l.Newest.Seq)}
		}
	case vc.flags.o.HasValue:
		err = &client.ProofError{Step: "value", Err: errors.New("the key has no version")}
	case vc.flags.saveValue != "":
		err = errors.New("no value is saved: the key has no version")
	}
	if err == nil && vc.flags.state != "" {
		err = keepState(ctx, vc.env.fs, vc.flags.state, c, known)
	}
	if err == nil {
		err = vc.flags.keep(e)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", humanize.Key(key), err)
	}
	version, finding := jsonVersion{JSONKey: humanize.KeyJSON(key)}, humanize.Key(key)+" has no version"
	if r := l.Newest; r != nil {
		version.Seq, version.Written = &r.Seq, writtenJSON(r)
		finding = fmt.Sprintf("entry %d, a %s, is the newest version of %s", r.Seq, r.Op, humanize.Key(key))
	}
	x := vc.extentOf(l.AsOf, l.Checkpoint, known)
	return vc.printConclusion(finding, x, struct {
		jsonVersion
		Found        bool `json:"found"`
		ValueChecked bool `json:"value_checked"`
		jsonExtent
	}{version, l.Live(), e.ValueChecked, x})
}

// verifyRange lists the live keys of a range as their proofs come. Only the last line says that the list is complete.
func (vc *verifyCmd) verifyRange(ctx context.Context, c *client.Client) error {
	known, err := configureTrust(vc.env, vc.exit, c, &vc.flags)
	if err != nil {
		return err
	}
	vc.flags.span.SealedOnly = vc.exit.offline
	var sum struct {
		Live    int `json:"live"`
		Deleted int `json:"deleted"`
		jsonExtent
	}
	for p, err := range c.VerifyRange(ctx, vc.flags.span) {
		if err != nil {
			return err
		}
		live, err := vc.printLiveKeys(p.Newest)
		if err != nil {
			return err
		}
		sum.Live, sum.Deleted = sum.Live+live, sum.Deleted+len(p.Newest)-live
		sum.jsonExtent = vc.extentOf(p.AsOf, p.Checkpoint, known)
	}
	if !sum.Verified {
		return &usageError{"no key can lie in this range: --start must be below --end, and both must agree with --prefix"}
	}
	if vc.flags.state != "" {
		if err := keepState(ctx, vc.env.fs, vc.flags.state, c, known); err != nil {
			return err
		}
	}
	return vc.printConclusion(fmt.Sprintf("the range has %d live and %d deleted keys, and no others,", sum.Live, sum.Deleted), sum.jsonExtent, sum)
}

// listLive prints the puts among some records, and counts them.
func (vc *verifyCmd) printLiveKeys(records []tlog.Record) (live int, err error) {
	out := bufio.NewWriter(vc.out.stdout)
	for _, r := range records {
		if r.Op != tlog.OpPut {
			continue
		}
		live++
		if written := writtenJSON(&r); vc.out.json {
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
