package main

import (
	"cmp"
	"fmt"
)

// notifySystemd starts reporting the current backend's status, if systemd started this process.
func (p *process) notifySystemd() *systemdNotifier {
	return startNotifier(notifierOptions{Status: p.slot.statusSummary, Steps: p.slot.activeSteps, Logger: p.logs.Logger})
}

// statusSummary returns the line shown by systemctl status.
func (s *backendSlot) statusSummary() (text string, ready bool) {
	st := s.backend().Status.Status()
	trouble := cmp.Or(st.Fault, st.Warning, st.WritesFault)
	switch {
	case !st.Ready && st.Leader == 0:
		return "not ready: " + cmp.Or(trouble, "no leader is known"), false
	case !st.Ready:
		return "not ready: " + cmp.Or(trouble, "this node has not caught up"), false
	case st.NodeID == 0:
		return "serving an archive", true
	case trouble != "":
		return fmt.Sprintf("node %d, %s; %s", st.NodeID, st.Role, trouble), true
	}
	return fmt.Sprintf("node %d, %s", st.NodeID, st.Role), true
}

// activeSteps returns the steps in progress on the serving node, or nil if no node is serving.
func (s *backendSlot) activeSteps() map[string]uint64 {
	if n := s.node(); n != nil {
		return n.Steps()
	}
	return nil
}
