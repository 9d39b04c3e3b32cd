package erasure

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// RetentionSetting is the name of the manifest setting that holds the Retention at the seal point.
const RetentionSetting = "retention"

// MaxHeldTenants limits the tenants under a legal hold, so that the RetentionSetting stays below
// 1 MiB. A proposer must enforce it.
const MaxHeldTenants = 20_000

// Retention summarizes the statuses of the markers that govern expiry. Every write and every erasure
// depends on them, and must not wait for the cold segment that has their entries. It is immutable.
type Retention struct {
	Cuts    []Cut              `json:"cuts,omitempty"`   // oldest first
	Holds   map[SubjectID]bool `json:"holds,omitempty"`  // by HoldMarker
	Resumed SubjectID          `json:"resumed,omitzero"` // the newest ResumeMarker
}

// A Cut is the status entry that closed a period. After a restore, it can close earlier ones too.
type Cut struct {
	Period Period `json:"period"`
	Seq    uint64 `json:"seq"`
	Micros int64  `json:"time"` // since the epoch
}

// OpenPeriod returns the period whose keys encrypt the new values of tenants with a retention.
func (r Retention) OpenPeriod() Period {
	if len(r.Cuts) == 0 {
		return 0
	}
	return r.Cuts[len(r.Cuts)-1].Period + 1
}

// IsHeld reports whether a tenant is under a legal hold.
func (r Retention) IsHeld(tenant string) bool { return len(r.Holds) > 0 && r.Holds[HoldMarker(tenant)] }

// With returns the Retention after a change, whose entry has the given seq and time.
func (r Retention) With(c *Change, seq uint64, micros int64) Retention {
	period := PeriodOf(c.Status.Erased)
	switch {
	case c.Subject == PeriodMarker && c.Status.IsExpiry() && period >= r.OpenPeriod():
		r.Cuts = append(slices.Clip(r.Cuts), Cut{Period: period, Seq: seq, Micros: micros})
	case c.Subject.IsHoldMarker():
		holds := map[SubjectID]bool{c.Subject: true}
		maps.Copy(holds, r.Holds)
		if !c.Status.Hold {
			delete(holds, c.Subject)
		}
		r.Holds = holds
	case c.Subject.isMarkerOf(resumeMarker):
		r.Resumed = c.Subject
	}
	return r
}

// Encode returns the value of the RetentionSetting, which is empty for the zero Retention.
func (r Retention) Encode() string {
	text, _ := json.Marshal(r) // IDs and numbers always encode, and the keys of a map are sorted
	if string(text) == "{}" {
		return ""
	}
	return string(text)
}

// DecodeRetention reverses Retention.Encode.
func DecodeRetention(setting string) (Retention, error) {
	var r Retention
	if setting == "" {
		return r, nil
	}
	if err := json.Unmarshal([]byte(setting), &r); err != nil || r.Encode() != setting {
		return Retention{}, fmt.Errorf("the setting %s is malformed", RetentionSetting)
	}
	return r, nil
}
