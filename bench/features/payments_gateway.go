package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/client"
)

// gatewaySuffix turns the name of a row of the shared Go client into that of the gateway's row.
const gatewaySuffix = ", gateway"

const (
	gatewayRequest = "POST /verified/transfer HTTP/1.1\r\nHost: %s\r\nAuthorization: Bearer %s\r\n" +
		"Content-Type: application/json\r\nContent-Length: %d\r\n\r\n%s"
	gatewayTransfer = `{"transfers":[{"key":%q,"adds":[{"key":%q,"amount":"%d","min":"0"},{"key":%q,"amount":"%d"}]}]}`
)

// startGateway runs scribe gateway with the tenant's access key. The program is beside the node's.
func (b *bank) startGateway(ctx context.Context, l *lab) (err error) {
	keyFile := b.Dir + ".key"
	if err := os.WriteFile(keyFile, []byte(b.secret), 0o600); err != nil {
		return err
	}

	flags := []string{"--endpoint", strings.Join(b.urls, ","), "--access-key-file", keyFile, "--state", b.Dir + ".trust"}
	for _, verifier := range b.verifiers {
		flags = append(flags, "--verifier-key", verifier)
	}
	b.gateway, err = startGateway(ctx, &l.nodes, filepath.Join(filepath.Dir(l.program), "scribe"), b.Dir+".gateway.log", flags)
	return err
}

// gatewayRow returns the row in which each caller pays into the hot account over its own connection.
func (b *bank) gatewayRow(name string) paymentRow {
	return paymentRow{name + gatewaySuffix, func(_ context.Context, window time.Duration) (float64, error) {
		conns := slices.Repeat([]conn{{address: b.gateway.Address}}, *payers)
		for i := range conns {
			defer conns[i].close()
		}
		return measure.Rate(*payers, window, func(i int) error { return b.transferThroughGateway(&conns[i]) })
	}}
}

func (b *bank) transferThroughGateway(c *conn) error {
	cents := 1 + rand.Int64N(100)
	b.paidToHot.Add(cents)
	body := fmt.Sprintf(gatewayTransfer, b.nextTransferKey(), accountKey(randomAccount()), -cents, accountKey(0), cents)
	if err := c.send(gatewayRequest, c.address, b.secret, len(body), body); err != nil {
		return err
	}
	response, err := http.ReadResponse(c.responses, nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if !isAppliedAndProven(text) {
		return fmt.Errorf("the gateway did not apply and prove a transfer: %s: %s", response.Status, text)
	}
	return nil
}

func isAppliedAndProven(body []byte) bool {
	var response struct {
		Results [1]struct {
			Outcome client.TransferOutcome
			Proven  struct{ Guarantee string }
		}
	}
	err := json.Unmarshal(body, &response)
	result := response.Results[0]
	return err == nil && result.Outcome == client.TransferApplied && result.Proven.Guarantee == "current"
}

// reportGateway prints the gateway's share of the Go client's rate and its peak resident memory, if
// its row was measured. medians has the rates by row, and name is the Go client's row.
func (b *bank) reportGateway(name string, medians map[string]float64) error {
	rate, isMeasured := medians[name+gatewaySuffix]
	if !isMeasured {
		return nil
	}
	peak, err := measure.MemoryMiB(b.gateway.Pid, "VmHWM")
	if err != nil {
		return err
	}
	fmt.Printf("\n%s: ratio to the shared Go client %s, peak memory %.0f MiB\n", name+gatewaySuffix, measure.Ratio(rate, medians[name]), peak)
	return nil
}
