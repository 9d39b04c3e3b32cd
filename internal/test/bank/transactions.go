package bank

import (
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"strconv"

	"github.com/scribe-ledger/scribe/client"
)

// errDeclined ends a transaction that would break a rule.
var errDeclined = errors.New("declined")

// books reads and writes the numbers of the bank in a transaction. Its methods ignore errors on
// purpose: the client must make the transaction fail anyway.
type books struct{ tx *client.Tx }

// get returns the number that a key has, or 0 if it is absent.
func (b books) get(key string) int {
	v, err := b.tx.Get(key)
	if err != nil {
		return 0
	}
	return parseNumber(v.Data)
}

func (b books) put(key string, n int) { _ = b.tx.Put(key, strconv.AppendInt(nil, int64(n), 10)) }

func (b books) add(account string, amount int) error {
	return b.tx.Add(account, big.NewInt(int64(amount)), client.TxAddOptions{Min: new(big.Int)})
}

func (b books) list(o client.TxRangeOptions) state {
	found := state{}
	for e, err := range b.tx.Range(o) {
		if err == nil {
			found[e.Key] = parseNumber(e.Value)
		}
	}
	return found
}

// parseNumber returns -1, which breaks a rule, for an invalid value.
func parseNumber(value []byte) int {
	n, err := strconv.Atoi(string(value))
	if err != nil {
		return -1
	}
	return n
}

func (b books) withdraw(account string, amount int) error {
	if b.get(account) < amount {
		return errDeclined
	}
	b.put(account, b.get(account)-amount)
	return nil
}

// drawTransaction returns a random transaction that writes, unless it is declined.
func drawTransaction(r *rand.Rand, id string) func(books) error {
	from, to := fmt.Sprint(accountPrefix, r.IntN(accounts)), fmt.Sprint(accountPrefix, r.IntN(accounts))
	amount, own, reverse := 1+r.IntN(openingBalance), r.IntN(2), r.IntN(2) == 0
	switch r.IntN(6) {
	case 0:
		return func(b books) error { return b.transfer(from, to, amount) }
	case 1:
		return func(b books) error { return b.changeGuard(own) }
	case 2:
		return func(b books) error { return b.useVault(own) }
	case 3:
		return func(b books) error { return errors.Join(b.add(from, -amount), b.add(to, amount)) }
	case 4:
		return func(b books) error { return errors.Join(b.withdraw(from, amount), b.add(to, amount)) }
	}
	return func(b books) error { return b.lend(from, loanPrefix+id, 1+amount/10, reverse) }
}

func (b books) transfer(from, to string, amount int) error {
	_, _ = b.tx.GetMany(from, to)
	err := b.withdraw(from, amount)
	b.put(to, b.get(to)+amount)
	return err
}

func (b books) changeGuard(own int) error {
	guard, other := fmt.Sprint(guardPrefix, own), fmt.Sprint(guardPrefix, 1-own)
	if b.get(other) == 0 {
		b.put(other, 1)
	} else {
		b.put(guard, 0)
	}
	return nil
}

func (b books) useVault(own int) error {
	vault, other := fmt.Sprint(vaultPrefix, own), fmt.Sprint(vaultPrefix, 1-own)
	if b.get(other) == 1 {
		return b.tx.Delete(other)
	}
	b.put(vault, 1)
	return nil
}

// lend moves money from an account to a new loan, or repays all loans if there are too many.
func (b books) lend(account, loan string, amount int, reverse bool) error {
	loans := b.list(client.TxRangeOptions{Prefix: loanPrefix, Limit: maxLoans, Reverse: reverse})
	if len(loans) < maxLoans {
		b.put(loan, amount)
		return b.withdraw(account, amount)
	}
	for key, n := range loans {
		_ = b.tx.Delete(key)
		b.put(account, b.get(account)+n)
	}
	return nil
}

// readAll reads the whole bank with several requests, which must all see one state.
func (b books) readAll() state {
	s := b.list(client.TxRangeOptions{Start: guardPrefix, End: journalPrefix})
	for key, n := range b.list(client.TxRangeOptions{Prefix: accountPrefix, Limit: accounts - 1}) {
		s[key] = n
	}
	last := fmt.Sprint(accountPrefix, accounts-1)
	s[last] = b.get(last)
	return s
}
