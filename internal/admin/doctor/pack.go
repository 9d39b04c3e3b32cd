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
	"github.com/scribe-ledger/scribe/internal/base/dial"
)

const debugRoute = "/v1/admin/debug/"

// Contents summarizes what Pack wrote.
type Contents struct {
	Nodes   int      `json:"nodes"`
	Files   int      `json:"files"`
	Missing []string `json:"missing"` // what could not be collected, and why
}

// packer writes the files of a bundle. It is safe for concurrent use.
type packer struct {
	scrubber diag.Scrubber

	mu       sync.Mutex // guards the fields below
	out      *tar.Writer
	err      error // the first error from out
	contents Contents
}

// Pack writes a tar.gz with the diagnosis, the local facts, and the debug data of all responding
// nodes. It fails only if w fails or ctx is done; anything that a node does not provide is listed
// as missing.
func Pack(ctx context.Context, w io.Writer, f Facts, o Options) (Contents, error) {
	secrets := []string{o.Client.Key}
	if f.Local != nil {
		local := *f.Local
		local.ConfigError = local.configWhere // the quoted value may be a secret under the wrong setting
		f.Local, secrets = &local, append(secrets, local.secrets...)
	}
	zip, nodes := gzip.NewWriter(w), distinctNodes(f.Nodes)
	p := &packer{scrubber: diag.NewScrubber(secrets), out: tar.NewWriter(zip), contents: Contents{Nodes: len(nodes), Missing: []string{}}}
	p.addFile("doctor.txt", []byte(Diagnose(f).String()))
	var asked sync.WaitGroup
	taken := map[uint64]int{}
	for _, n := range nodes {
		folder := fmt.Sprintf("node-%d", n.Health.NodeID)
		taken[n.Health.NodeID]++
		if taken[n.Health.NodeID] > 1 {
			folder += fmt.Sprintf(".%d", taken[n.Health.NodeID])
		}
		asked.Go(func() { p.addNode(ctx, folder, n, o) })
	}
	asked.Wait()
	p.listSilent(newDiagnosis(f))
	if f.Local != nil {
		p.addLocal(f.Local)
	}
	slices.Sort(p.contents.Missing)
	p.addFile("missing.txt", []byte(strings.Join(append(p.contents.Missing, ""), "\n")))
	return p.contents, cmp.Or(ctx.Err(), p.err, p.out.Close(), zip.Close())
}

func (p *packer) addFile(name string, body []byte) {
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

func (p *packer) addMissing(what, why string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.contents.Missing = append(p.contents.Missing, sanitizeText(p.scrubber.Scrub(what+": "+why)))
}

// addNode adds a node's debug data to the bundle. It queries no route that exposes entries. It also
// omits the manifest and the segment list, which contain keys.
func (p *packer) addNode(ctx context.Context, folder string, n *Node, o Options) {
	parts := [][2]string{
		{"health.json", "/health"}, {"status.json", "/cluster/status"}, {"metrics.txt", "/metrics/prometheus"}, {"metrics.json", "/metrics"},
		{"log.txt", debugRoute + "log"}, {"config.toml", debugRoute + "config"}, {"goroutines.txt", debugRoute + "goroutines"},
		{"heap.pprof", debugRoute + "heap"},
	}
	if n.Withheld {
		parts = parts[:1]
		p.addMissing(folder+" (all but health.json)", withheldText)
	} else if o.CPUSeconds > 0 {
		parts = append(parts, [2]string{"cpu.pprof", fmt.Sprintf("%scpu?seconds=%d", debugRoute, o.CPUSeconds)})
	}
	ctx, cancel := dial.WithTimeout(ctx, o.Timeout+time.Duration(o.CPUSeconds)*time.Second)
	defer cancel()
	c, withheld, err := o.newClient(n)
	if err != nil {
		p.addMissing(folder, err.Error())
		return
	}
	defer c.CloseIdleConnections()
	missing := map[string][]string{} // by reason
	for _, part := range parts {
		body, err := c.Document(ctx, part[1])
		if err == nil {
			p.addFile(folder+"/"+part[0], body)
			continue
		}
		why, _ := o.explainFailure(err, withheld)
		if answer := new(client.Error); errors.As(err, &answer) && answer.Status == http.StatusNotFound {
			why = "the node has no such route"
		}
		missing[why] = append(missing[why], part[0])
	}
	for why, names := range missing {
		p.addMissing(folder+" ("+strings.Join(names, ", ")+")", why)
	}
}

// listSilent lists the members and endpoints that did not respond.
func (p *packer) listSilent(d *diagnosis) {
	for _, m := range d.members {
		if d.nodeByID(m.NodeID) == nil {
			p.addMissing(fmt.Sprintf("node-%d", m.NodeID), d.failedAttempt(m).Failure)
		}
	}
	for _, n := range d.asked {
		if n.Health == nil && !slices.ContainsFunc(d.members, func(m client.Member) bool { return n.isAt(m.HTTPAddr) }) {
			p.addMissing(n.URL, n.Failure)
		}
	}
}

func (p *packer) addLocal(l *Local) {
	facts, _ := json.MarshalIndent(l, "", "  ") // strings and numbers always encode
	p.addFile("local/facts.json", append(facts, '\n'))
	if l.settings == "" {
		p.addMissing("local (config.toml, log.txt)", cmp.Or(l.ConfigError, l.Unreadable))
		return
	}
	p.addFile("local/config.toml", []byte(l.settings))
	if l.logFile == "" {
		if l.Stopped {
			p.addMissing("local (log.txt)", "the node is not running and log.file is not set; see "+logCommand)
		}
	} else if lines, err := lastLines(l.logFile); err != nil {
		p.addMissing("local (log.txt)", err.Error())
	} else {
		p.addFile("local/log.txt", lines)
	}
}

// lastLines returns the end of a log file in whole lines, because the scrubber would not recognize
// a partial secret.
func lastLines(name string) ([]byte, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", name)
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
