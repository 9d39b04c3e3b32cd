package httpapi

import (
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// unhealthyModel has an unset clock and no signer for its checkpoints.
type unhealthyModel struct{ *clockedModel }

func (unhealthyModel) SigningStatus() nodeapi.SigningStatus {
	return nodeapi.SigningStatus{Problem: "p", Witnesses: []nodeapi.WitnessStatus{{Problem: "p"}}}
}

func TestEveryProblemHasRunbookLink(t *testing.T) {
	m := unhealthyModel{&clockedModel{model: newModel()}}
	m.status.WritesFault, m.status.Damaged = "the disk is full", []nodeapi.Damage{{What: "file", Problem: "p"}}
	m.status.WritesFaultCode = condition.DiskFull
	m.tiered = nodeapi.TierStatus{Store: "s", Problem: "p"}
	old := Certificate{Expires: time.Now(), Problem: "p"}
	api := New(Options{Backend: serving(m), Access: func() Access { return Access{Open: "p", Client: old, Cluster: old} }})
	got := strings.Join(regexp.MustCompile(`#[a-z-]+`).FindAllString(doRequest(api, "GET /health", "").body, -1), "")
	if got != "#a-full-disk"+ // then the conditions, and then the sections
		"#a-full-disk#a-wrong-clock#the-store-is-away#a-damaged-disk#checkpoints-are-not-signed#any-other-fault"+
		"#the-store-is-away#checkpoints-are-not-signed#checkpoints-are-not-signed#a-wrong-clock#a-damaged-disk"+
		"#a-port-is-open#a-certificate-expires#a-certificate-expires" {
		t.Error(got)
	}
	if body := doRequest(api, "GET /health", "").body; !strings.Contains(body, `"code":"disk_full"`) ||
		!strings.Contains(body, `"writes_rejected":true`) {
		t.Errorf("the code of the rejection is missing: %s", body)
	}
	for _, f := range reflect.VisibleFields(reflect.TypeFor[healthJSON]()) {
		if kind := f.Type.Kind(); (kind == reflect.Pointer || kind == reflect.Slice) && f.Type.Elem().Kind() == reflect.Struct {
			_, problem := f.Type.Elem().FieldByName("Problem")
			if _, heading := f.Type.Elem().FieldByName("Runbook"); problem && !heading {
				t.Errorf("%s has a problem but no runbook link", f.Name)
			}
		}
	}
}

func TestStatusFollowsConditions(t *testing.T) {
	tier := func(code condition.Code) func(*model, *Access) {
		return func(m *model, _ *Access) { m.tiered = nodeapi.TierStatus{Store: "s", Problem: "p", Code: code} }
	}
	certificate := func(code condition.Code) func(*model, *Access) {
		return func(_ *model, a *Access) { a.Cluster = Certificate{Problem: "p", Code: code} }
	}
	for name, c := range map[string]struct {
		arrange func(*model, *Access)
		code    condition.Code // empty if the node stays ok
	}{
		"store unavailable":     {tier(condition.StoreUnavailable), condition.StoreUnavailable},
		"unlisted tier problem": {tier("new"), "new"},
		"no shared store":       {tier(condition.StoreIsPrivate), ""},
		"sweep held":            {tier(condition.SweepHeld), ""},
		"certificate expired":   {certificate(condition.CertificateExpired), condition.CertificateExpired},
		"certificate expiring":  {certificate(condition.CertificateExpiring), ""},
		"missing object behind an informational condition": {func(m *model, a *Access) {
			tier(condition.SweepHeld)(m, a)
			m.status.Damaged = []nodeapi.Damage{{What: "object", Problem: "p", Code: condition.Corrupt}}
		}, condition.Corrupt},
		"signing stalled": {func(m *model, _ *Access) { m.signatures.Problem = "p" }, condition.NotSigned},
	} {
		m, access := newModel(), Access{}
		c.arrange(m, &access)
		api := New(Options{Backend: serving(m), Access: func() Access { return access }})
		for _, route := range []string{"/health", "/readyz", "/cluster/status"} {
			got := doRequest(api, "GET "+route, "").wantStatus(t, 200).decodeJSON(t)
			if c.code == "" && got["status"] != "ok" || c.code != "" && (got["status"] != "degraded" || got["code"] != string(c.code)) {
				t.Errorf("%s: %s has status %v and code %v, want code %q", name, route, got["status"], got["code"], c.code)
			}
		}
	}
}

func TestNoConditionMasksAnother(t *testing.T) {
	m := newModel()
	api := New(Options{Backend: serving(m)})
	expect := func(codes []condition.Code, value string) {
		t.Helper()
		health, metrics := doRequest(api, "GET /health", "").body, doRequest(api, "GET /metrics/prometheus", "").body
		for _, code := range codes {
			if isListed := strings.Contains(health, `{"code":"`+string(code)+`"`); isListed != (value == "1") {
				t.Errorf("%s is listed: %t", code, isListed)
			}
			if series := `scribe_health_condition{code="` + string(code) + `"} ` + value + "\n"; !strings.Contains(metrics, series) {
				t.Errorf("the metrics lack %s", series)
			}
		}
	}
	expect(condition.All, "0")
	m.status.Fault, m.status.FaultCode = "p", "unlisted"
	for _, code := range condition.All {
		m.status.Problems = append(m.status.Problems, condition.Report{Code: code, Message: "p"})
	}
	expect(append([]condition.Code{"unlisted"}, condition.All...), "1")
}
