package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
)

// trustFlags returns the flags with which scribe connects and verifies.
func (n session) trustFlags() []string {
	flags := []string{"--endpoint", n.url, "--access-key-file", n.account.file, "--verifier-key", n.verifier}
	if n.stateFile != "" {
		flags = append(flags, "--state", n.stateFile)
	}
	return flags
}

// encodeTransfers returns the JSON objects of n transfers.
func encodeTransfers(prefix string, n int) []string {
	objects := make([]string, n)
	for i := range objects {
		objects[i] = fmt.Sprintf(`{"key":"%s-%d","adds":[{"key":%q,"amount":"-1"},{"key":%q,"amount":"1"}]}`, prefix, i, shopPayer, shopPayee)
	}
	return objects
}

// A commandLine runs scribe once for each call, and twice for a hold with its capture.
type commandLine struct {
	program string
	session
}

func openCommandLine(_ context.Context, checkout string, n session) (caller, error) {
	return commandLine{filepath.Join(checkout, ".bin/scribe"), n}, nil
}

func (c commandLine) run(ctx context.Context, j job) (total time.Duration, _ error) {
	for _, key := range j.Keys {
		commands, input := commandsOf(j, key)
		for _, args := range commands {
			cmd := exec.CommandContext(ctx, c.program, append(args, c.trustFlags()...)...)
			cmd.Env, cmd.Stdin = append(cmd.Environ(), "XDG_CONFIG_HOME="+c.dir), strings.NewReader(input)
			if out, err := cmd.CombinedOutput(); err != nil {
				return 0, fmt.Errorf("%s: %w: %s", cmd, err, out)
			}
			total += processTime(cmd)
		}
	}
	return total, nil
}

// commandsOf returns the arguments of each command of one call, and their standard input.
func commandsOf(j job, key string) (commands [][]string, input string) {
	switch j.Call {
	case "put":
		return [][]string{{"put", key, "-"}}, string(newText(j.Size))
	case "transfer":
		return [][]string{{"pay", "-"}}, strings.Join(encodeTransfers(key, j.Size), "\n")
	case "hold":
		return [][]string{
			{"holds", "reserve", key, shopPayer, "1", "--for", holdTimeout.String()},
			{"holds", "capture", key, shopPayee, "1"},
		}, ""
	case "range":
		return [][]string{{"range", "--start", key, "--end", shopPrefix + "p", "--limit", strconv.Itoa(j.Size)}}, ""
	case "query":
		return [][]string{{"index", "query", shopIndex, "--eq", key}}, ""
	case "statement":
		return [][]string{{"statement", key}}, "" // It has no limit, but a wallet has only one page.
	default:
		return [][]string{{"get", key}}, ""
	}
}

func (commandLine) close() error { return nil }

// A gatewayCaller posts to a gateway of its own. Only the gateway's CPU time counts.
type gatewayCaller struct {
	*localnode.Process
	group  localnode.Group
	secret string
}

func openGateway(ctx context.Context, checkout string, n session) (caller, error) {
	n.stateFile = n.dir + ".trust" // A gateway requires one.
	g := &gatewayCaller{secret: n.account.secret}
	var err error
	g.Process, err = startGateway(ctx, &g.group, filepath.Join(checkout, ".bin/scribe"), n.dir+".log", n.trustFlags())
	if err != nil {
		g.group.Stop()
	}
	return g, err
}

func (g *gatewayCaller) run(ctx context.Context, j job) (time.Duration, error) {
	return cpuTimeOf(g.Pid, func() error {
		for _, key := range j.Keys {
			if err := g.call(ctx, j, key); err != nil {
				return err
			}
		}
		return nil
	})
}

func (g *gatewayCaller) call(ctx context.Context, j job, key string) error {
	route, body := j.Call, fmt.Appendf(nil, `{"keys":[%q]}`, key)
	switch j.Call {
	case "put":
		route, body = "batch", fmt.Appendf(nil, `{"idempotency_key":%q,"ops":[{"op":"put","key":%[1]q,"value":"%s"}]}`, key, newText(j.Size))
	case "transfer":
		body = fmt.Appendf(nil, `{"transfers":[%s]}`, strings.Join(encodeTransfers(key, j.Size), ","))
	case "range":
		body = fmt.Appendf(nil, `{"start":%q,"end":"%sp","limit":%d}`, key, shopPrefix, j.Size)
	case "query":
		body = fmt.Appendf(nil, `{"index":%q,"eq":[%q],"limit":%d}`, shopIndex, key, j.Size)
	case "statement":
		route, body = "posted_statement", fmt.Appendf(nil, `{"key":%q,"limit":%d}`, key, j.Size)
	case "hold":
		reservation := fmt.Appendf(nil, `{"key":%q,"debit":{"key":%q,"amount":"-1"},"timeout_seconds":%d}`,
			key, shopPayer, holdTimeout/time.Second)
		if err := g.post(ctx, "reserve", reservation); err != nil {
			return err
		}
		route, body = "capture", fmt.Appendf(nil, `{"key":%q,"adds":[{"key":%q,"amount":"1"}]}`, key, shopPayee)
	}
	return g.post(ctx, route, body)
}

func (g *gatewayCaller) post(ctx context.Context, route string, body []byte) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, g.URL()+"/verified/"+route, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header = http.Header{"Authorization": {"Bearer " + g.secret}, "Content-Type": {"application/json"}}
	_, err = fetch(request)
	return err
}

func (g *gatewayCaller) close() error {
	g.group.Stop()
	return nil
}
