package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// markChecklist serves POST /v1/admin/checklist.
func (h adminHandler) markChecklist(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	mark, _, err := q.get("mark")
	if err != nil {
		return err
	}
	marks := append(checklist.StepMarks(), checklist.OriginalLost)
	if !slices.Contains(marks, mark) {
		return badRequest("mark must be one of " + strings.Join(marks, ", "))
	}
	if err := c.read.awaitConsistency(&query{}); err != nil {
		return err
	}
	if err := h.backend.Member.Recovery.MarkChecklist(c.req.deadlineContext(), mark); err != nil {
		return err
	}

	list := c.backend.Status.Status().Checklist
	if list == nil {
		// An embedded ledger that an earlier version has restored has no list, and has had no other step.
		list = &nodeapi.Checklist{Cause: checklist.Restore, Remaining: []string{}}
	}
	return c.resp.encodeJSON(http.StatusOK, list)
}
