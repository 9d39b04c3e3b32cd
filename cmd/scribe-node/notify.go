package main

import (
	"cmp"
	"fmt"
)

// notifySystemd reports on what is in the slot, if systemd has started this process.
func (p *process) notifySystemd() *systemdNotifier {
	return startNotifier(notifierOptions{Status: p.slot.summary, Steps: p.slot.steps, Logger: p.logs.Logger})
}

// summary is the line of systemctl status.
func (s *slot) summary() (text string, ready bool) {
	st := s.backend().Status()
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

// steps are those of the node that serves. There are none while it waits for others, is opened or is rebuilt.
func (s *slot) steps() map[string]uint64 {
	if o, ok := s.backend().(opened); ok {
		return o.Steps()
	}
	return nil
}
