package reconcile

import (
	"context"
	"fmt"
	"math/big"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// In a book, the ledger accepts no put of a balance. The balances of a lost transfer are therefore appended
// as the adds of its record. Each lands on the version that the lost region had, so it gives the same value.

// loadBooks returns the books of the surviving ledger.
func loadBooks(ctx context.Context, c *client.Client) (*accounts.Table, error) {
	declared, err := c.Books(ctx)
	if err != nil {
		return nil, err
	}

	var books *accounts.Table
	for _, rules := range declared.Rules {
		// Unlike the stored form, a request can have the version that the ledger lists.
		request, err := accounts.ParseRequest(encode(rules))
		if err != nil {
			return nil, fmt.Errorf("the rules of %q: %w", rules.Records, err)
		}
		books, err = books.With(&request.Book)
		if err != nil {
			return nil, fmt.Errorf("the rules of %q: %w", rules.Records, err)
		}
	}
	return books, nil
}

// findAdds returns the add that appends each of w's balances in a book.
func findAdds(books *accounts.Table, w *write) map[*Row]client.BatchOp {
	adds := map[*Row]client.BatchOp{}
	for i, r := range w.rows {
		_, isClaimed := adds[r]
		if isClaimed || r.Op != client.OpPut || books.Find(r.Key()) == nil {
			continue
		}

		if balance := parseInteger(r.Value); balance != nil && integer.IsBalance(r.ContentType) {
			// Only an add of 0 needs no record. If the lost one had another amount, the bounds reject this one.
			// The ledger gives the account the terms in the content type.
			adds[r] = client.BatchOp{Op: client.OpAdd, Key: r.Key(), Amount: new(big.Int), Min: balance, Max: balance, ContentType: r.ContentType}
			continue
		}

		record, err := transfer.Parse(r.Value)
		isApplied := err == nil && r.ContentType == integer.TransferContentType && record.Outcome == transfer.Applied
		if !isApplied || !hasMovedMoney(record, w.rows[i+1:]) {
			continue
		}
		following := w.rows[record.FirstAddSeq(uint64(i)):]
		for n, add := range record.EntryAdds(r.Key()) {
			if n < len(following) && following[n].Key() == add.Key {
				adds[following[n]] = toAddOp(add, following[n].ContentType)
			}
		}
	}
	return adds
}

// toAddOp returns the op of a recorded add. contentType keeps the commitment that its payer proves.
func toAddOp(add transfer.Add, contentType string) client.BatchOp {
	op := client.BatchOp{Op: client.OpAdd, Key: add.Key, Amount: add.Change(), ContentType: contentType,
		Min: parseInteger([]byte(add.Min)), Max: parseInteger([]byte(add.Max))}
	if add.IfExists {
		op.If = client.IfExists()
	}
	return op
}

// isRejectedByBook reports whether err rejects a batch for a rule, or for a bound or the state of an
// account to which findAdds adds.
func isRejectedByBook(err error) bool {
	return client.IsCode(err, client.CodeRuleViolated, client.CodeBoundViolated, terms.AccountFrozen, terms.AccountClosed)
}
