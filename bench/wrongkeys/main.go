package main

import (
	"crypto/rand"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

var (
	nodeBin   = flag.String("node", ".bin/scribe-node", "the scribe-node `program`")
	rounds    = flag.Int("rounds", 10, "turns without and with a flood")
	seconds   = flag.Int("seconds", 3, "of each turn")
	wrong     = flag.Int("wrong", 1000, "wrong keys a second")
	honest    = flag.Int("honest", 500, "requests per second from legitimate clients, half of them writes")
	reconnect = flag.Bool("reconnect", false, "a new connection for each wrong key")
	right     = flag.Bool("right", false, "use the valid access key in the flood, to measure the cost of the extra requests alone")
)

func main() {
	flag.Parse()
	log.SetFlags(0)
	if err := run(); err != nil {
		log.Fatal("wrongkeys: ", err)
	}
}

func run() error {
	dir, err := os.MkdirTemp("", "scribe-wrongkeys-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	key, err := access.NewSecret(rand.Reader)
	if err != nil {
		return err
	}
	keyFile := filepath.Join(dir, "admin.key")
	if err := os.WriteFile(keyFile, []byte(key+"\n"), 0o600); err != nil {
		return err
	}
	url, node, stop, err := start(key, "--data-dir", filepath.Join(dir, "data"), "--admin-key-file", keyFile, "--log-level", "warn")
	if err != nil {
		return err
	}
	defer stop()
	fmt.Printf("%d honest requests and %d wrong keys a second, turns of %d s\n", *honest, *wrong, *seconds)
	load := newLoad(url, key)
	load.runPeriod(false, new(tally)) // Warm up.
	var quiet, flooded []figures
	var cost [2]time.Duration // node CPU time without and with the flood
	for i := range *rounds {
		for _, flood := range []bool{i%2 == 1, i%2 == 0} { // Alternate which goes first.
			got, before := new(tally), processorTime(node)
			f := load.runPeriod(flood, got)
			took := processorTime(node) - before
			fmt.Printf("flood %-5v  p50 %8v  p99 %8v  failed %d  wrong keys %d, of them 401 %d, 429 %d\n", flood, f.p50, f.p99, f.failed,
				got.sent.Load(), got.refused.Load(), got.limited.Load())
			if flood {
				flooded = append(flooded, f)
				cost[1] += took
			} else {
				quiet = append(quiet, f)
				cost[0] += took
			}
		}
	}
	before, during := median(quiet), median(flooded)
	fmt.Printf("medians of the turns: p99 %v without, %v with a flood: %.2f times\n", before, during, float64(during)/float64(before))
	fmt.Printf("processor time of the node: %v a wrong key\n",
		((cost[1] - cost[0]) / time.Duration(*wrong**seconds**rounds)).Round(time.Microsecond))
	return nil
}

// processorTime returns the CPU time of a process, or 0 if the system does not report it.
func processorTime(pid int) time.Duration {
	data, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	_, rest, _ := strings.Cut(string(data), ") ")
	words := strings.Fields(rest)
	if len(words) < 13 {
		return 0
	}
	user, _ := strconv.ParseInt(words[11], 10, 64)
	system, _ := strconv.ParseInt(words[12], 10, 64)
	return time.Duration(user+system) * (time.Second / 100) // USER_HZ
}

func median(all []figures) time.Duration {
	slices.SortFunc(all, func(a, b figures) int { return int(a.p99 - b.p99) })
	return all[len(all)/2].p99
}

// start runs a node on a free port and waits until it accepts the access key.
func start(key string, args ...string) (url string, pid int, stop func(), err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", 0, nil, err
	}
	addr := l.Addr().String()
	l.Close()
	cmd := exec.Command(*nodeBin, append(args, "--listen", addr, "--raft-listen", "127.0.0.1:0")...)
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		return "", 0, nil, err
	}
	stop = func() {
		_ = cmd.Process.Signal(os.Interrupt)
		_ = cmd.Wait()
	}
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		if statusOf(http.DefaultClient, "GET", "http://"+addr+"/v1/range", "") == http.StatusUnauthorized &&
			statusOf(http.DefaultClient, "GET", "http://"+addr+"/v1/range", key) == http.StatusOK {
			return "http://" + addr, cmd.Process.Pid, stop, nil
		}
	}
	stop()
	return "", 0, nil, fmt.Errorf("the node at %s is not protected with the key it was given", addr)
}
