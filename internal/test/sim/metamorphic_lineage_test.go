package sim

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/merkle"
)

// A lineage is one log of commands and their results. All its subjects apply that log, so they
// agree on every seq, receipt and root. Different lineages have segment records at different seqs,
// so they are compared by the ordinal numbers of client entries.
type lineage struct {
	commands [][]byte
	results  []*ledger.Result // by command; nil until first applied

	requests []clientRequest        // client commands, in order
	settled  int                    // number of requests reflected in the fields below
	seqs     []uint64               // seqs of client entries
	times    []int64                // timestamps of client entries
	numbers  map[uint64]int         // inverse of seqs
	newest   map[string]uint64      // seq of each key's last entry
	roots    map[string]merkle.Hash // segment roots, by ID
}

// A clientRequest is a client command and its position in the log.
type clientRequest struct {
	cmd *ledger.Command
	at  int
}

func newLineage() *lineage {
	return &lineage{numbers: make(map[uint64]int), newest: make(map[string]uint64), roots: make(map[string]merkle.Hash)}
}

// appendWrite appends a client command to the log.
func (g *lineage) appendWrite(cmd *ledger.Command, now int64) error {
	own := *cmd
	own.Ops = nil
	for _, op := range cmd.Ops {
		var conditions []ledger.Condition
		for _, c := range op.Conditions {
			c.Seqs = g.resolveSeqs(op.Key, c.Seqs)
			conditions = append(conditions, c)
		}
		op.Conditions = conditions
		own.Ops = append(own.Ops, op)
	}
	data, err := command.EncodeWrite(&own)
	if err != nil {
		return err
	}
	command.StampTime(data, now)
	g.requests = append(g.requests, clientRequest{&own, len(g.commands)})
	g.add(data)
	return nil
}

// appendSeal appends a seal command to the log.
func (g *lineage) appendSeal(now int64) {
	data := ledger.SealNow()
	command.StampTime(data, now)
	g.add(data)
}

func (g *lineage) add(data []byte) {
	g.commands = append(g.commands, data)
	g.results = append(g.results, nil)
}

// resolveSeqs maps random draws to seqs: the key's newest version, or any client entry.
func (g *lineage) resolveSeqs(key []byte, draws []uint64) (out []uint64) {
	for _, d := range draws {
		if seq, ok := g.newest[string(key)]; ok && d%2 == 0 {
			out = append(out, seq)
		} else if len(g.seqs) > 0 {
			out = append(out, g.seqs[d/2%uint64(len(g.seqs))])
		}
	}
	return out
}

// checkResult compares a command's result with that of other subjects and earlier incarnations.
func (g *lineage) checkResult(at int, r ledger.Result) error {
	if g.results[at] == nil {
		g.results[at] = &r
		return nil
	}
	if !reflect.DeepEqual(*g.results[at], r) {
		return fmt.Errorf("command %d gives %+v (%v), it gave %+v (%v)", at, r.Receipt, r.Err, g.results[at].Receipt,
			g.results[at].Err)
	}
	return nil
}

// collectResults processes new results and returns them in a form that is independent of the
// lineage.
func (g *lineage) collectResults() (results []string) {
	for ; g.settled < len(g.requests); g.settled++ {
		a := g.requests[g.settled]
		r := g.results[a.at]
		if r == nil {
			return results
		}
		rec := r.Receipt
		if r.Err == nil && !rec.Replayed {
			for i, op := range a.cmd.Ops {
				seq := rec.FirstSeq + uint64(i)
				g.numbers[seq] = len(g.seqs)
				g.seqs, g.times = append(g.seqs, seq), append(g.times, rec.Time)
				g.newest[string(op.Key)] = seq
			}
		}
		if r.Err != nil {
			results = append(results, g.formatError(r.Err))
		} else {
			results = append(results, fmt.Sprintf("%d entries from %s at %d, replayed %v", rec.Count, g.formatSeq(rec.FirstSeq),
				rec.Time, rec.Replayed))
		}
	}
	return results
}

// formatSeq formats a seq independently of the lineage.
func (g *lineage) formatSeq(seq uint64) string {
	if n, ok := g.numbers[seq]; ok {
		return fmt.Sprintf("#%d", n)
	}
	return "another entry"
}

// formatError formats an error independently of the lineage. It returns "" for an unexpected error.
func (g *lineage) formatError(err error) string {
	var absent *ledger.NotFoundError
	var failed *ledger.PreconditionError
	switch {
	case errors.As(err, &absent) && absent.Tombstone:
		return fmt.Sprintf("op %d: deleted by %s", absent.OpIndex, g.formatSeq(absent.Seq))
	case errors.As(err, &absent):
		return fmt.Sprintf("op %d: never written", absent.OpIndex)
	case errors.As(err, &failed) && failed.Exists:
		return fmt.Sprintf("op %d: the newest version is %s", failed.OpIndex, g.formatSeq(failed.Seq))
	case errors.As(err, &failed):
		return fmt.Sprintf("op %d: there is no version", failed.OpIndex)
	case errors.Is(err, ledger.ErrVersionNotFound):
		return "no such version"
	case errors.Is(err, ledger.ErrIdempotencyMismatch):
		return "the idempotency key belongs to another request"
	}
	return ""
}

// seqOf maps a random draw to the seq of a client entry, or occasionally to one past the end.
func (g *lineage) seqOf(draw uint64) uint64 {
	n := uint64(len(g.seqs))
	if draw%(n+2) >= n {
		return 1<<40 + draw%(n+2)
	}
	return g.seqs[draw%(n+2)]
}

// timeOf maps a random draw to a time at, just before or just after that of an entry.
func (g *lineage) timeOf(draw uint64) int64 {
	if len(g.times) == 0 {
		return 1
	}
	return g.times[draw/3%uint64(len(g.times))] + int64(draw%3) - 1
}

// countBefore returns the number of client entries with a seq below seqs.
func (g *lineage) countBefore(seqs uint64) (n int) {
	for n < len(g.seqs) && g.seqs[n] < seqs {
		n++
	}
	return n
}
