package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/tlog"
)

// addLatestFlags adds the flags for proofs of newest versions, absence and ranges.
func (v *verifyFlags) addLatestFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.BoolVar(&v.latest, "latest", false, "print only which version is the newest, and succeed if there is none")
	f.StringVar(&v.span.Prefix, "prefix", "", "prove all keys with this prefix")
	f.StringVar(&v.span.Start, "start", "", "prove all keys starting at this one")
	f.StringVar(&v.span.End, "end", "", "prove all keys before this one")
	for _, other := range []string{"seq", "proof", "inclusion-only"} {
		cmd.MarkFlagsMutuallyExclusive("latest", other)
	}
	for _, bound := range []string{"prefix", "start", "end"} {
		for _, other := range []string{"seq", "proof", "value", "save-value"} {
			cmd.MarkFlagsMutuallyExclusive(bound, other)
		}
	}
}

var errEmptyRange = &usageError{"the range is empty: --start must be less than --end, and the range must overlap --prefix"}

func isRangeProof(cmd *cobra.Command) bool {
	f := cmd.Flags()
	return f.Changed("prefix") || f.Changed("start") || f.Changed("end")
}

// extentJSON describes which entries a result covers, and what it was checked against.
type extentJSON struct {
	Verified     bool   `json:"verified"`
	AsOf         uint64 `json:"as_of"`
	TreeSize     uint64 `json:"tree_size"`
	Root         string `json:"root"`
	Pinned       bool   `json:"pinned"`
	Signed       bool   `json:"signed"` // the checkpoint
	Completeness string `json:"completeness"`
}

func (vc *verifyCmd) extentOf(asOf uint64, under tlog.Checkpoint, isSigned bool) extentJSON {
	return extentJSON{vc.trust.checkSigned() == nil, asOf, under.Size, under.Root.String(), vc.trust.pinned, vc.trust.keyed, calljson.CompletenessOf(isSigned)}
}

// printConclusion prints the last line: the finding and its extent, or doc as JSON. It then fails if
// the finding rests only on the server's own root.
func (vc *verifyCmd) printConclusion(finding string, x extentJSON, doc any) error {
	unsigned := vc.trust.checkSigned()
	if vc.out.json {
		return cmp.Or(json.NewEncoder(vc.out.stdout).Encode(doc), unsigned)
	}

	verdict := vc.describeVerdict(x.Pinned || x.Signed)
	if unsigned != nil {
		verdict = "not verified, but according to the server"
	}
	where := fmt.Sprintf("in the ledger of %d entries", x.TreeSize)
	if x.AsOf < x.TreeSize {
		where = fmt.Sprintf("among the first %d of the ledger's %d entries", x.AsOf, x.TreeSize)
	}
	if x.Completeness == calljson.CompletenessOf(true) {
		where += " (" + signedNote + ")"
	}
	_, err := fmt.Fprintf(vc.out.stdout, "%s: %s %s, root %s\n", verdict, finding, where, x.Root)
	return cmp.Or(err, unsigned)
}

// versionJSON is a key and its newest version, if any.
type versionJSON struct {
	humanize.JSONKey
	Seq     *uint64     `json:"seq,omitempty"`
	Written *recordJSON `json:"written,omitempty"`
}

func (vc *verifyCmd) verifyLatest(ctx context.Context, c *client.Client, key string) error {
	l, err := c.VerifyLatest(ctx, key, client.LatestOptions{SealedOnly: vc.exit.offline})
	if vc.trust.continueUnsigned(c, err) {
		return vc.verifyLatest(ctx, c, key)
	}
	e := &client.Evidence{}
	switch {
	case err != nil:
	case l.Newest != nil:
		vc.flags.opts.Seq = &l.Newest.Seq
		if e, err = vc.verifyVersion(ctx, c, key); err == nil && e.Leaf != l.Newest.LeafHash() {
			err = &client.ProofError{Step: "segment",
				Err: fmt.Errorf("the segment's record of entry %d does not match the ledger's", l.Newest.Seq)}
		}
	case vc.flags.opts.HasValue:
		err = &client.ProofError{Step: "value", Err: errors.New("the key has no version")}
	case vc.flags.saveValue != "":
		err = errors.New("cannot save the value: the key has no version")
	}
	if err != nil {
		return fmt.Errorf("%s: %w", humanize.Key(key), err)
	}
	if _, err := vc.trust.remember(ctx, c); err != nil {
		return fmt.Errorf("%s: %w", humanize.Key(key), err)
	}
	if vc.trust.checkSigned() == nil { // Otherwise the conclusion fails.
		if err := vc.saveEvidence(ctx, c, e); err != nil {
			return fmt.Errorf("%s: %w", humanize.Key(key), err)
		}
	}
	version, finding := versionJSON{JSONKey: humanize.KeyJSON(key)}, humanize.Key(key)+" has no version"
	if r := l.Newest; r != nil {
		version.Seq, version.Written = &r.Seq, newRecordJSON(r)
		finding = fmt.Sprintf("entry %d, a %s, is the newest version of %s", r.Seq, r.Op, humanize.Key(key))
	}
	x := vc.extentOf(l.AsOf, l.Checkpoint, l.Signed)
	return vc.printConclusion(finding, x, struct {
		versionJSON
		Found        bool `json:"found"`
		ValueChecked bool `json:"value_checked"`
		extentJSON
	}{version, l.Live(), e.ValueChecked, x})
}

// verifyRange lists the live keys in a range as their proofs arrive. Only the last line confirms
// that the list is complete.
func (vc *verifyCmd) verifyRange(ctx context.Context, c *client.Client) error {
	if err := vc.trust.establish(ctx, c); err != nil {
		return err
	}
	vc.flags.span.SealedOnly = vc.exit.offline
	return vc.listRange(ctx, c)
}

func (vc *verifyCmd) listRange(ctx context.Context, c *client.Client) error {
	var sum struct {
		Live    int `json:"live"`
		Deleted int `json:"deleted"`
		extentJSON
	}
	hasParts := false
	for p, err := range c.VerifyRange(ctx, vc.flags.span) {
		if !hasParts && vc.trust.continueUnsigned(c, err) {
			return vc.listRange(ctx, c)
		}
		if err != nil {
			return err
		}
		p.Newest = slices.DeleteFunc(p.Newest, func(r tlog.Record) bool { return r.Principal == system.FilterPrincipal })
		live, err := vc.printLiveKeys(p.Newest)
		if err != nil {
			return err
		}
		sum.Live, sum.Deleted = sum.Live+live, sum.Deleted+len(p.Newest)-live
		sum.extentJSON = vc.extentOf(p.AsOf, p.Checkpoint, p.Signed)
		hasParts = true
	}
	if !hasParts {
		return errEmptyRange
	}
	if _, err := vc.trust.remember(ctx, c); err != nil {
		return err
	}
	return vc.printConclusion(fmt.Sprintf("the range has %d live and %d deleted keys, and no others,", sum.Live,
		sum.Deleted), sum.extentJSON, sum)
}

// printLiveKeys prints the puts among records and returns how many there are.
func (vc *verifyCmd) printLiveKeys(records []tlog.Record) (live int, err error) {
	out := bufio.NewWriter(vc.out.stdout)
	for _, r := range records {
		if r.Op != tlog.OpPut {
			continue
		}
		live++
		if written := newRecordJSON(&r); vc.out.json {
			err = json.NewEncoder(out).Encode(versionJSON{humanize.KeyJSON(string(r.Key)), &r.Seq, written})
		} else {
			_, err = fmt.Fprintf(out, "%10d  %s  %12d  %s\n", r.Seq, written.Time, r.ValueSize, humanize.Key(string(r.Key)))
		}
		if err != nil {
			return live, err
		}
	}
	return live, out.Flush()
}
