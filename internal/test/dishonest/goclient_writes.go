package dishonest

import (
	"errors"
	"math/big"
	"strings"

	"github.com/scribe-ledger/scribe/client"
)

func toBig(n *int64) *big.Int {
	if n == nil {
		return nil
	}
	return big.NewInt(*n)
}

func (w *Write) condition() client.Condition {
	switch {
	case w.IfSeq != nil:
		return client.IfSeq(*w.IfSeq)
	case w.IfAbsent:
		return client.IfAbsent()
	case w.IfExists:
		return client.IfExists()
	}
	return client.Condition{}
}

func (w *Write) toBatchOp() client.BatchOp {
	op := client.BatchOp{Op: client.Op(w.Op), Key: w.Key, If: w.condition()}
	switch op.Op {
	case client.OpPut:
		op.Value, op.NoSubject = []byte(w.Value), true
	case client.OpAdd:
		op.Amount, op.Min, op.Max = big.NewInt(w.Amount), toBig(w.Min), toBig(w.Max)
	}
	return op
}

func toClientTransfer(t Transfer) client.Transfer {
	out := client.Transfer{Key: t.Key}
	for _, add := range t.Adds {
		out.Adds = append(out.Adds, client.TransferAdd{Key: add.Key, Amount: big.NewInt(add.Amount),
			Min: toBig(add.Min), Max: toBig(add.Max), IfExists: add.IfExists})
	}
	return out
}

func (g *goCall) setReceipt(r client.Receipt, err error) error {
	return g.setBatchReceipt(client.BatchReceipt{FirstSeq: r.Seq, Proven: r.Proven, Repeated: r.Repeated}, err)
}

func (g *goCall) setBatchReceipt(r client.BatchReceipt, err error) error {
	if err != nil {
		return err
	}
	g.result.Seq, g.result.Claim, g.result.Repeated = &r.FirstSeq, toClaim(r.Proven), r.Repeated
	for _, balance := range r.Balances.Ints() {
		g.result.Balances = append(g.result.Balances, balance.Int64())
	}
	return nil
}

func (g *goCall) put() error {
	w := &g.Writes[0]
	o := client.PutOptions{If: w.condition(), Prove: g.Prove, NoSubject: true, IdempotencyKey: g.IdempotencyKey}
	if g.Op == PutStream {
		return g.setReceipt(g.c.PutReader(g.ctx, w.Key, strings.NewReader(w.Value), o))
	}
	return g.setReceipt(g.c.Put(g.ctx, w.Key, []byte(w.Value), o))
}

func (g *goCall) delete() error {
	w := &g.Writes[0]
	o := client.DeleteOptions{If: w.condition(), Prove: g.Prove, IdempotencyKey: g.IdempotencyKey}
	return g.setReceipt(g.c.Delete(g.ctx, w.Key, o))
}

func (g *goCall) add() error {
	op := g.Writes[0].toBatchOp()
	o := client.AddOptions{Min: op.Min, Max: op.Max, Prove: g.Prove, IdempotencyKey: g.IdempotencyKey}
	_, receipt, err := g.c.Add(g.ctx, op.Key, op.Amount, o)
	return g.setBatchReceipt(receipt, err)
}

func (g *goCall) batch() error {
	var ops []client.BatchOp
	for _, w := range g.Writes {
		ops = append(ops, w.toBatchOp())
	}
	if g.Prove {
		return g.setBatchReceipt(g.c.BatchProven(g.ctx, ops, g.IdempotencyKey))
	}
	return g.setBatchReceipt(g.c.Batch(g.ctx, ops, g.IdempotencyKey))
}

func (g *goCall) bulkWrite() error {
	written := client.Written{Err: errors.New("the writer has reported no outcome")}
	w := g.c.NewWriter(func(outcome client.Written) error {
		written = outcome
		return nil
	})
	w.FlushInterval = -1
	if err := w.Write(g.ctx, g.Writes[0].toBatchOp()); err != nil {
		return err
	}
	if err := w.Flush(g.ctx); err != nil {
		return err
	}
	return g.setReceipt(written.Receipt, written.Err)
}

// transact reads each key by itself, so that the relay can answer them from different states.
func (g *goCall) transact() error {
	done, err := g.c.TransactWith(g.ctx, client.TxOptions{Prove: g.Prove, Attempts: 10}, func(tx *client.Tx) error {
		g.result.Items = nil
		for _, key := range g.Keys {
			values, err := tx.GetMany(key)
			if err != nil {
				return err
			}
			g.addValue(key, values[0])
		}
		return tx.PutWith(g.Writes[0].Key, []byte(g.Writes[0].Value), client.TxPutOptions{NoSubject: true})
	})
	if err != nil {
		return errors.Join(err) // A rejection is about the reads, and not about Writes.
	}
	return g.setBatchReceipt(done.Receipt, nil)
}

func (g *goCall) pay() error {
	var transfers []client.Transfer
	for _, t := range g.Transfers {
		transfers = append(transfers, toClientTransfer(t))
	}
	results := make([]client.TransferResult, 1)
	if len(transfers) == 1 {
		results[0], _ = g.c.SubmitTransfer(g.ctx, transfers[0]) // The result has the error too.
	} else {
		var err error
		results, err = g.c.SubmitTransfers(g.ctx, transfers)
		if err != nil {
			return err
		}
	}
	for _, r := range results {
		g.result.Outcomes = append(g.result.Outcomes, Outcome{string(r.Outcome), r.Seq, r.AmountsUnproven, toFailure(r.Err)})
	}
	return nil
}
