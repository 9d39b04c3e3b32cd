package doctor

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/diag"
)

const debugRoute = "/v1/admin/debug/"

// Contents say what Pack has written.
type Contents struct {
	Nodes   int      `json:"nodes"`
	Files   int      `json:"files"`
	Missing []string `json:"missing"` // what could not be had, and why
}

// packer writes the files of an archive, from several goroutines.
type packer struct {
	scrubber diag.Scrubber

	mu       sync.Mutex // guards what is below
	out      *tar.Writer
	err      error // the first of out
	contents Contents
}

// Pack writes a tar.gz with the diagnosis, what is local, and the parts of all nodes that have answered. Only w and the end of ctx make it
// fail: what a node does not give is listed.
func Pack(ctx context.Context, w io.Writer, f Facts, o Options) (Contents, error) {
	secrets := []string{o.Client.Key}
	if f.Local != nil {
		local := *f.Local
		local.ConfigError = local.configWhere // the value that it quotes may be a secret under the wrong key
		f.Local, secrets = &local, append(secrets, local.secrets...)
	}
	zip, nodes := gzip.NewWriter(w), distinct(f.Nodes)
	p := &packer{scrubber: diag.NewScrubber(secrets), out: tar.NewWriter(zip), contents: Contents{Nodes: len(nodes), Missing: []string{}}}
	p.add("doctor.txt", []byte(Diagnose(f).String()))
	var asked sync.WaitGroup
	taken := map[uint64]int{}
	for _, n := range nodes {
		folder := fmt.Sprintf("node-%d", n.Health.NodeID)
		if taken[n.Health.NodeID]++; taken[n.Health.NodeID] > 1 {
			folder += fmt.Sprintf(".%d", taken[n.Health.NodeID])
		}
		asked.Go(func() { p.addNode(ctx, folder, n.URL, o) })
	}
	asked.Wait()
	p.listSilent(newDiagnosis(f))
	if f.Local != nil {
		p.addLocal(f.Local)
	}
	slices.Sort(p.contents.Missing)
	p.add("missing.txt", []byte(strings.Join(append(p.contents.Missing, ""), "\n")))
	return p.contents, cmp.Or(ctx.Err(), p.err, p.out.Close(), zip.Close())
}

func (p *packer) add(name string, body []byte) {
	if !strings.HasSuffix(name, ".pprof") {
		body = []byte(p.scrubber.Scrub(string(body)))
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	err := p.out.WriteHeader(&tar.Header{Name: "scribe-debug/" + name, Mode: 0o600, Size: int64(len(body)), ModTime: time.Now().Truncate(time.Second)})
	if err == nil {
		_, err = p.out.Write(body)
	}
	p.err = cmp.Or(p.err, err)
	p.contents.Files++
}

func (p *packer) miss(what, why string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.contents.Missing = append(p.contents.Missing, printable(p.scrubber.Scrub(what+": "+why)))
}

// addNode asks no route that shows entries. The manifest and the list of segments are left out too: they name keys.
func (p *packer) addNode(ctx context.Context, folder, url string, o Options) {
	parts := [][2]string{
		{"health.json", "/health"}, {"status.json", "/cluster/status"}, {"metrics.txt", "/metrics/prometheus"}, {"metrics.json", "/metrics"},
		{"log.txt", debugRoute + "log"}, {"config.toml", debugRoute + "config"}, {"goroutines.txt", debugRoute + "goroutines"},
		{"heap.pprof", debugRoute + "heap"},
	}
	if o.CPUSeconds > 0 {
		parts = append(parts, [2]string{"cpu.pprof", fmt.Sprintf("%scpu?seconds=%d", debugRoute, o.CPUSeconds)})
	}
	ctx, cancel := context.WithTimeout(ctx, o.Timeout+time.Duration(o.CPUSeconds)*time.Second)
	defer cancel()
	c, withheld, err := o.dial(url)
	if err != nil {
		p.miss(folder, err.Error())
		return
	}
	defer c.CloseIdleConnections()
	missing := map[string][]string{} // by the reason
	for _, part := range parts {
		body, err := c.Document(ctx, part[1])
		if err == nil {
			p.add(folder+"/"+part[0], body)
			continue
		}
		why, _ := o.explain(err, withheld)
		if answer := new(client.Error); errors.As(err, &answer) && answer.Status == http.StatusNotFound {
			why = "it has no such route, as in older versions"
		}
		missing[why] = append(missing[why], part[0])
	}
	for why, names := range missing {
		p.miss(folder+" ("+strings.Join(names, ", ")+")", why)
	}
}

// listSilent lists the members and the endpoints that have not answered.
func (p *packer) listSilent(d *diagnosis) {
	for _, m := range d.members {
		if d.node(m.NodeID) == nil {
			p.miss(fmt.Sprintf("node-%d", m.NodeID), d.attempt(m).Failure)
		}
	}
	for _, n := range d.asked {
		if n.Health == nil && !slices.ContainsFunc(d.members, func(m client.Member) bool { return n.isAt(m.HTTPAddr) }) {
			p.miss(n.URL, n.Failure)
		}
	}
}

func (p *packer) addLocal(l *Local) {
	facts, _ := json.MarshalIndent(l, "", "  ") // texts and numbers always have an encoding
	p.add("local/facts.json", append(facts, '\n'))
	if l.settings == "" {
		p.miss("local (config.toml, log.txt)", cmp.Or(l.ConfigError, l.Unreadable))
		return
	}
	p.add("local/config.toml", []byte(l.settings))
	if l.logFile == "" {
		if l.Stopped {
			p.miss("local (log.txt)", "the node does not run, and log.file is not set; see "+logCommand)
		}
	} else if lines, err := lastLines(l.logFile); err != nil {
		p.miss("local (log.txt)", err.Error())
	} else {
		p.add("local/log.txt", lines)
	}
}

// lastLines returns the end of a log file in whole lines: the scrubber would not know half a secret.
func lastLines(name string) ([]byte, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is no regular file", name)
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	from := max(0, info.Size()-diag.MaxLogBytes)
	b, err := io.ReadAll(io.NewSectionReader(f, from, diag.MaxLogBytes))
	if from > 0 {
		_, b, _ = bytes.Cut(b, []byte("\n"))
	}
	return b[:bytes.LastIndexByte(b, '\n')+1], err
}
