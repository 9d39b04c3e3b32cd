package main

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
)

// A restored cluster fences its original once three things hold, in any order: it has declared the
// original lost, it owns the original's archive, and the original has feature level 9.
// The original's level is unknown here, because it may have been upgraded since the
// restored state.

const neverFenced = "an original below feature level 9 is never fenced, and must be stopped by hand"

// describeDeclarationFence describes whether scribe disaster declare-lost fences the original of the
// cluster with status s, which must have a checklist.
func describeDeclarationFence(s *client.Status) string {
	archive, hasArchive := findArchiveOwner(s.Stores)
	switch {
	case s.Checklist.Cause != checklist.Restore:
		return "warning: this declaration fences nothing; scribe recover has said whether the members that it left out are fenced, " +
			"and otherwise they must be stopped by hand"
	case !hasArchive:
		return "warning: this fences nothing, because this node shares no archive with the original; stop the original by hand, " +
			"or it can accept writes again"
	case !archive.Owned:
		return fmt.Sprintf("warning: the original is not fenced until this cluster owns %s (see scribe store); %s",
			oneLine(archive.Store), neverFenced)
	}
	return fmt.Sprintf("this fences the original if its archive is %s: it stops serving when it reads the declaration there. But %s",
		oneLine(archive.Store), neverFenced)
}

// describeTakeoverFence describes whether scribe store take stops the current owner of stores from serving.
// It returns "" if the cluster with status s takes nothing from another cluster.
func describeTakeoverFence(s *client.Status, stores []client.StoreOwner) string {
	isForeign := func(o client.StoreOwner) bool { return !o.Owned && (o.IsReader || o.Cluster != s.ClusterID) }
	if !slices.ContainsFunc(stores, isForeign) {
		return ""
	}
	archive, hasArchive := findArchiveOwner(stores)
	// An owner with this cluster's ID is a copy of its disks, which a declaration does not cover.
	takesArchive := hasArchive && !archive.Owned && archive.Cluster != s.ClusterID
	hasDeclared := s.Checklist != nil && s.Checklist.Cause == checklist.Restore && s.Checklist.OriginalLost
	if !takesArchive || !hasDeclared {
		return "this fences nothing: if the current owner is running, it still accepts writes"
	}
	return fmt.Sprintf("warning: this stops the current owner of %s from serving: this cluster has declared its original lost, so the "+
		"takeover fences every owner that predates the restore. But %s", oneLine(archive.Store), neverFenced)
}

func findArchiveOwner(stores []client.StoreOwner) (_ client.StoreOwner, isFound bool) {
	at := slices.IndexFunc(stores, func(o client.StoreOwner) bool { return o.Kind == "archive" })
	if at < 0 {
		return client.StoreOwner{}, false
	}
	return stores[at], true
}
