package main

import (
	"context"
	"fmt"
	"math/big"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

const (
	shopRecords  = shopPrefix + "transfers/"
	shopAccounts = shopPrefix + "accounts/"
	// No account has a minimum, so every transfer is applied.
	shopPayer, shopPayee = shopAccounts + "payer", shopAccounts + "payee"

	wallets         = 10 // the accounts whose statements are read
	linesPerCapture = 5  // every fifth line of a wallet is the capture of a hold
	holdTimeout     = time.Hour
)

func walletKey(i int) string { return fmt.Sprintf("%swallet-%d", shopAccounts, i) }

// fillBook declares the shop's book, and gives each wallet exactly one page of posted lines.
func (s *shop) fillBook(ctx context.Context) error {
	rules := client.AccountRules{Records: shopRecords, Accounts: []client.AccountLine{{Prefix: shopAccounts, Unit: "EUR"}}}
	if _, err := s.plain.SetAccountRules(ctx, rules); err != nil {
		return err
	}

	for line := range pageKeys {
		for i := range wallets {
			var err error
			if line%linesPerCapture == 0 {
				err = holdInGo(ctx, s.plain, walletKey(i), newRecordKey(s.keys))
			} else {
				err = transferInGo(ctx, s.plain, walletKey(i), newRecordKey(s.keys), 1)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func debitOf(payer string) client.TransferAdd {
	return client.TransferAdd{Key: payer, Amount: big.NewInt(-1)}
}

func creditOfPayee() client.TransferAdd {
	return client.TransferAdd{Key: shopPayee, Amount: big.NewInt(1)}
}
