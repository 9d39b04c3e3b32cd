package httpapi

import (
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/condition"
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
	api := New(Options{Backend: Always(m), Access: func() Access { return Access{Open: "p", Client: old, Cluster: old} }})
	got := strings.Join(regexp.MustCompile(`#[a-z-]+`).FindAllString(doRequest(api, "GET /health", "").body, -1), "")
	if got != "#a-full-disk#the-store-is-away#checkpoints-are-not-signed#checkpoints-are-not-signed#a-wrong-clock#a-damaged-disk"+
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
