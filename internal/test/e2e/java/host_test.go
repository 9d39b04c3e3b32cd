//go:build java

package java

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

var hostDuration = flag.Duration("host-duration", 15*time.Second, "how long the example pays in TestPaymentsExample/host")

const (
	// nobodyID is the user and group of a host's processes if the test runs as root.
	nobodyID = 65534
	// paymentsPerStep are made after each fault.
	paymentsPerStep = 10
)

// supervisorConfig restarts no program by itself, so that a crash fails the test. Its arguments are the
// gateway's address and the JVM's flag.
const supervisorConfig = `[supervisord]
nodaemon=true
logfile=supervisord.log
childlogdir=.

[unix_http_server]
file=%%(here)s/supervisor.sock

[supervisorctl]
serverurl=unix://%%(here)s/supervisor.sock

[rpcinterface:supervisor]
supervisor.rpcinterface_factory=supervisor.rpcinterface:make_main_rpcinterface

[program:collector]
command=sh -c 'exec cat log.fifo >>gateway.log'
autorestart=false
startsecs=0

[program:gateway]
command=sh -c 'exec ./scribe gateway --listen %[1]s --verifier-key ledger.pub --state app.trust
  --access-key-file app.key --answer-log answers.log 2>log.fifo'
autorestart=false

[program:application]
command=sh -c 'exec java %[2]s -cp "target/classes:target/dependency/*" example.Main http://%[1]s app.key
  <orders.fifo >>outcomes 2>application.log'
autorestart=false
`

// A host runs the example, its gateway and a log collector under supervisord, as a user other than root.
type host struct {
	t       *testing.T
	bank    *bank
	dir     string
	gateway string   // address
	orders  *os.File // the example's standard input
	paid    int
}

// testPaymentsOnHost repeats a cycle of routine events until -host-duration has passed.
func testPaymentsOnHost(t *testing.T, project string) {
	h := startHost(t, startBank(t), project)
	h.order("open bank\nopen shop")
	h.pay()
	for end := time.Now().Add(*hostDuration); ; {
		h.control("signal", "STOP", "collector")
		h.fillLogPipe()
		h.pay()
		h.rotateAnswers()
		h.killCollector()
		h.pay()
		h.restartCollector()
		h.payDuring(func() {
			h.run("./scribe", "key", "rotate", "app", "--to", "app.key", "--access-key-file", "admin.key")
		})
		h.pay()
		h.payDuring(h.rotateAnswers)
		if time.Now().After(end) {
			break
		}
	}
	if h.scrape("scribe_log_dropped_lines_total") == 0 {
		t.Error("the gateway has not counted the lines that had no reader")
	}
	h.rotateAnswers()
	h.pay()
	size := h.scrape("scribe_gateway_answer_log_bytes")
	if want := e2e.FileSize(h.path("answers.log")); size == 0 || int64(size) != want {
		t.Errorf("the metric has %v bytes, but the answer log has %d", size, want)
	}
	t.Logf("%d payments, with %.0f bytes of answers each", h.paid, size/paymentsPerStep)

	h.order("balances")
	h.awaitOutput("balances: ")
	h.checkOutcomes()
	h.bank.runAsAdmin("books", "--accounts", "balances/", "--records", "payments/", "--verifier-key", h.path("ledger.pub"))
	h.control("stop", "application", "gateway")
	if !strings.Contains(h.read("supervisord.log"), "stopped: gateway (exit status 0)") {
		t.Error("the gateway has not stopped cleanly")
	}
	h.rotateAnswers()
	h.rotateAnswers()
	h.auditShippedAnswers()
}

func startHost(t *testing.T, b *bank, project string) *host {
	// Another user cannot enter t.TempDir, and its name may be too long for a socket.
	dir, err := os.MkdirTemp("", "scribe-host-")
	testkit.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	h := &host{t: t, bank: b, dir: dir, gateway: e2e.FreePorts(t, 1)[0]}
	h.install(project)
	h.orders, err = os.OpenFile(h.path("orders.fifo"), os.O_RDWR, 0)
	testkit.NoError(t, err)
	t.Cleanup(func() { h.orders.Close() })

	cmd := h.command("supervisord", "--configuration", "supervisord.conf")
	supervisor := startCommand(t, cmd)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the example wrote:\n%s", h.read("application.log"))
			_ = h.command("supervisorctl", "-c", "supervisord.conf", "signal", "CONT", "collector").Run() // It may have exited.
		}
		supervisor.Stop()
	})
	supervisor.AwaitLine("success: gateway")
	return h
}

// install fills the host's directory, and gives it to the host's user.
func (h *host) install(project string) {
	t := h.t
	testkit.NoError(t, os.CopyFS(h.path("target"), os.DirFS(filepath.Join(project, "target"))))
	deploy := filepath.Join(e2e.Root, "deploy/answers")
	for _, file := range []string{filepath.Join(e2e.BinDir(), "scribe"), deploy + "/ship-answers.sh", deploy + "/logrotate.conf",
		h.bank.File("ca.pem"), h.bank.File("ledger.pub"), h.bank.File("app.key"), h.bank.File("admin.key")} {
		content, err := os.ReadFile(file)
		testkit.NoError(t, err)
		testkit.NoError(t, os.WriteFile(h.path(filepath.Base(file)), content, 0o700))
	}
	e2e.SaveText(t, h.path("logrotate.conf"), strings.ReplaceAll(h.read("logrotate.conf"), "/var/lib/scribe", h.dir))
	// A line break in a command would end it for the shell.
	config := strings.ReplaceAll(fmt.Sprintf(supervisorConfig, h.gateway, quickJVM), "\n  ", " ")
	e2e.SaveText(t, h.path("supervisord.conf"), config)
	testkit.NoError(t, os.MkdirAll(h.path("auditor/logs"), 0o700))
	testkit.NoError(t, syscall.Mkfifo(h.path("log.fifo"), 0o600))
	testkit.NoError(t, syscall.Mkfifo(h.path("orders.fifo"), 0o600))
	if os.Getuid() == 0 {
		testkit.NoError(t, exec.Command("chown", "-R", fmt.Sprintf("%d:%[1]d", nobodyID), h.dir).Run())
	}
}

func (h *host) path(name string) string { return filepath.Join(h.dir, name) }

// read returns the content of a file, or "" if its writer has not created it yet.
func (h *host) read(name string) string {
	content, err := os.ReadFile(h.path(name))
	if !errors.Is(err, os.ErrNotExist) {
		testkit.NoError(h.t, err)
	}
	return string(content)
}

// command returns a command of the host's user.
func (h *host) command(args ...string) *exec.Cmd {
	cmd := exec.Command("env", args...) // env searches the PATH below, which has logrotate.
	cmd.Dir = h.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH") + ":/usr/sbin", "HOME=" + h.dir,
		"SCRIBE_ENDPOINT=" + strings.Join(h.bank.endpoints, ","), "SCRIBE_CA_FILE=ca.pem"}
	if os.Getuid() == 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobodyID, Gid: nobodyID}}
	}
	return cmd
}

func (h *host) run(args ...string) {
	h.t.Helper()
	if out, err := h.command(args...).CombinedOutput(); err != nil {
		h.t.Fatalf("%s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

func (h *host) control(args ...string) {
	h.t.Helper()
	h.run(append([]string{"supervisorctl", "-c", "supervisord.conf"}, args...)...)
}

// fillLogPipe leaves no capacity in the pipe of a stopped collector, so that the gateway's next line stalls.
func (h *host) fillLogPipe() {
	fd, err := syscall.Open(h.path("log.fifo"), syscall.O_WRONLY|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	testkit.NoError(h.t, err)
	defer syscall.Close(fd)
	for err == nil {
		_, err = syscall.Write(fd, []byte("\n"))
	}
	if !errors.Is(err, syscall.EAGAIN) {
		h.t.Fatal(err)
	}
}

func (h *host) killCollector() {
	countExits := func() int { return strings.Count(h.read("supervisord.log"), "exited: collector") }
	before := countExits()
	h.control("signal", "KILL", "collector")
	testkit.Await(h.t, "the collector's exit", func() bool { return countExits() > before })
}

// restartCollector starts a collector, and pays until the gateway's lines reach it.
func (h *host) restartCollector() {
	testkit.NoError(h.t, os.Remove(h.path("gateway.log")))
	h.control("start", "collector")
	testkit.Await(h.t, "a line in the new log", func() bool {
		h.pay()
		return strings.Contains(h.read("gateway.log"), `"msg":"call"`)
	})
}

// rotateAnswers runs the periodic job of docs/guides/gateway.md.
func (h *host) rotateAnswers() {
	h.run("./ship-answers.sh", "outbox", "auditor")
	// A rotated file is named after the second of its rotation.
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second + 50*time.Millisecond)))
	h.run("logrotate", "--force", "--state", "/dev/null", "logrotate.conf")
}

func (h *host) order(command string) {
	_, err := fmt.Fprintln(h.orders, command)
	testkit.NoError(h.t, err)
}

func (h *host) awaitOutput(text string) {
	h.t.Helper()
	e2e.Eventually(h.t, func() string {
		if strings.Contains(h.read("outcomes"), text) {
			return ""
		}
		return "the example has not printed " + text
	})
}

// pay makes some payments, and waits for their outcomes.
func (h *host) pay() { h.payDuring(func() {}) }

// payDuring orders payments until event has returned, and waits for their outcomes.
func (h *host) payDuring(event func()) {
	h.t.Helper()
	ended := make(chan struct{})
	last := make(chan int, 1)
	go func(id int) {
		defer func() { last <- id }()
		for pace := time.Tick(25 * time.Millisecond); ; {
			for range paymentsPerStep {
				<-pace
				id++
				fmt.Fprintf(h.orders, "pay %d bank shop %d\n", id, orderCents) // A lost order has no outcome.
			}
			select {
			case <-ended:
				return
			default:
			}
		}
	}(h.paid)
	func() {
		defer close(ended)
		event()
	}()
	h.paid = <-last
	h.awaitOutput(fmt.Sprintf("payment %d: ", h.paid))
}

func (h *host) scrape(metric string) (value float64) {
	text, err := e2e.FetchText(h.bank.HTTP, "http://"+h.gateway+"/metrics")
	testkit.NoError(h.t, err)
	_, rest, _ := strings.Cut(text, "\n"+metric+" ")
	if _, err := fmt.Sscan(rest, &value); err != nil {
		h.t.Fatalf("the gateway lacks the metric %s: %v", metric, err)
	}
	return value
}

// checkOutcomes checks that each payment has one outcome, and has moved its money once.
func (h *host) checkOutcomes() {
	var want strings.Builder
	for id := range h.paid {
		fmt.Fprintf(&want, "payment %d: applied\n", id+1)
	}
	fmt.Fprintf(&want, "balances: {bank=-%d, shop=%[1]d}\n", h.paid*orderCents)
	// A slow machine can cause a retry, which finds the payment applied.
	if got := strings.ReplaceAll(h.read("outcomes"), "applied_before", "applied"); got != want.String() {
		h.t.Errorf("after %d payments, the example has printed:\n%s", h.paid, got)
	}
}

func (h *host) auditShippedAnswers() {
	left, err := os.ReadDir(h.path("outbox"))
	testkit.NoError(h.t, err)
	if len(left) > 0 || h.read("answers.log") != "" {
		h.t.Errorf("some answers were not shipped; the outbox has %v", left)
	}
	var report struct{ Answers map[string]int }
	out := h.bank.runAsAdmin("audit", "--json", "--verifier-key", h.path("ledger.pub"), "--answers", h.path("auditor/logs"))
	testkit.NoError(h.t, json.Unmarshal([]byte(out), &report))
	h.t.Logf("answers: %v", report.Answers)
	for verdict, lines := range report.Answers {
		if verdict != "checked" && lines > 0 {
			h.t.Errorf("%d answers are %s", lines, verdict)
		}
	}
	if checked := report.Answers["checked"]; checked < h.paid {
		h.t.Errorf("the audit has checked %d answers for %d payments", checked, h.paid)
	}
}
