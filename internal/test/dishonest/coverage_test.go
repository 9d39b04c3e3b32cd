package dishonest

import (
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// coveredMethods has the methods of client.Client that each kind of call makes.
var coveredMethods = map[Op]string{
	Get: "Get", GetStream: "GetReader", GetMany: "GetMany", History: "History", Range: "Range", Query: "Query",
	Entries: "Entries", Watch: "Watch", WatchBatches: "WatchBatches", Statement: "Statement", Evidence: "MakeEvidence",
	Put: "Put", PutStream: "PutReader", Delete: "Delete", Add: "Add", Batch: "Batch BatchProven BatchProvenAfter",
	BulkWrite: "NewWriter", Transact: "Transact TransactWith", Pay: "SubmitTransfer SubmitTransfers SubmitTransferList",
	Erase: "Erase EraseAllPrefixes EraseWithOptions", ErasureReceipt: "ErasureReceipt", SubjectRecords: "SubjectRecords",
	Verify: "Verify", VerifyLatest: "VerifyLatest", VerifyRange: "VerifyRange", SizeBefore: "SizeBefore",
	Checkpoint: "Checkpoint CurrentCheckpoint Accept", KeyPrefixes: "KeyPrefixes", Audited: "Audited",
	Reserve: "Reserve", Capture: "Capture", Void: "Void",
	ChangeTerms: "LimitAccount FreezeAccount UnfreezeAccount",
}

// unverifiedMethods has the other methods, by the reason why the search does not call them.
var unverifiedMethods = map[string]string{
	"sends no request, or only changes what the client trusts": `AcceptLoss AcceptSignedAnswers AcceptUnsigned AddKeyChain
		AddVerifierFiles Close CloseIdleConnections KeepAnswers LoadState Pin PinKeyName PinNote RequireSignedTime
		SaveState SetPin SetPolicy SetStateFile SetVerifiers Verifiers`,
	"returns the server's claim, as its documentation says": `AwaitIndex Books CheckKeyName ConsistencyProof CountPlaintext
		DescribeSubject Document FetchBundle FetchKeyChanges FetchProof FetchVerifiers FindErasedPuts FindErasedSubjects
		FindNamesakes FindWriterPrefixes Health HeldSubjects Indexes Keys ListKeys Members Outcome Ping PlaintextVersions
		Retentions SearchPlaintext Status Subjects Tenant Tenants TierStatus Uncovered Unit`,
	"sends another action or state than a covered method, and is verified like it":                    `CloseAccount ExpireHold Increase ReopenAccount`,
	"derives its result from the reads of Statement, and package httpapi tests it against false ones": `OpenHolds PostedStatement`,
	"is proven, but only Go has it, and package e2e/forward tests it against a false claim":           `ReservedPrefix`,
	"is an operator's request, whose response has no proof": `AddIndex AddKey BackUpKeyStore CloseTenant
		CloseTenantWithOptions CloseTenantWithProgress Compact ConfirmBackup ConfirmUpgrade CreateTenant CreateTenantIfAbsent
		CreateTenantWithOptions Demote DropAccountRules DropIndex Expire Failback Failover ForceLeave Hold HoldTenant InspectStores Join
		Leave LeaveAcceptingSplitBrain MarkChecklist Promote PublishAudit RebuildIndex Reconcile RecordKeyLoss Release
		ReleaseTenant ReplayErasures ReplayRetention ReplayRoot ReplaySubject RestoreKeyStore ResumeExpiry RevokeKey RotateKey
		RotateMasterKey RotateSigningKey Scrub Seal SetAccountRules SetRetention ShortenRetention Snapshot SnapshotFor Tail TakeStores
		Tier TransferLeadership WriteErasureList`,
}

func hasKind(op Op) bool {
	return slices.ContainsFunc(callKinds, func(k callKind) bool { return k.op == op })
}

func TestEveryMethodIsCoveredOrUnverified(t *testing.T) {
	var listed []string
	for op, methods := range coveredMethods {
		if !hasKind(op) {
			t.Errorf("the search never makes the call %s", op)
		}
		listed = append(listed, strings.Fields(methods)...)
	}
	for _, methods := range unverifiedMethods {
		listed = append(listed, strings.Fields(methods)...)
	}
	var existing []string
	for method := range reflect.TypeFor[*client.Client]().Methods() {
		existing = append(existing, method.Name)
		if !slices.Contains(listed, method.Name) {
			t.Errorf("Client.%s is neither in coveredMethods nor in unverifiedMethods", method.Name)
		}
	}
	for _, name := range listed {
		if !slices.Contains(existing, name) {
			t.Errorf("Client has no method %s", name)
		}
	}
}

func readRepositoryFile(t *testing.T, name string) string {
	text, err := os.ReadFile(filepath.Join("..", "..", "..", name))
	testkit.NoError(t, err)
	return string(text)
}

// findAll returns the distinct first groups of a pattern's matches, in order.
func findAll(pattern, text string) (found []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		found = append(found, match[1])
	}
	slices.Sort(found)
	return slices.Compact(found)
}

func TestEveryGatewayRouteIsCovered(t *testing.T) {
	documented := findAll(`(?m)^  (/verified/\w+):`, readRepositoryFile(t, "internal/server/gateway/openapi.yaml"))

	covered := []string{"/verified/close", "/verified/reopen"} // They differ from stateRoutes only in their state.
	// unverifiedMethods has the methods of these.
	covered = append(covered, "/verified/posted_statement", "/verified/open_holds", "/verified/unit")
	covered = slices.AppendSeq(slices.AppendSeq(covered, maps.Values(gatewayRoutes)), maps.Values(stateRoutes))
	slices.Sort(covered)
	covered = slices.Compact(covered)
	if !slices.Equal(documented, covered) {
		t.Errorf("the gateway has the routes %v, and the search covers %v", documented, covered)
	}
}

func TestEveryReportIsCovered(t *testing.T) {
	files, err := filepath.Glob("../../payments/books/*.go")
	testkit.NoError(t, err)
	var source strings.Builder
	for _, name := range files {
		source.WriteString(readRepositoryFile(t, "internal/payments/books/"+filepath.Base(name)))
	}
	reports := findAll(`(?m)^func ([A-Z]\w*)\(ctx context.Context, c \*client.Client`, source.String())
	if covered := []string{"Check", "ReadStatement"}; !slices.Equal(reports, covered) || !hasKind(Books) || !hasKind(PeriodStatement) {
		t.Errorf("package books has the reports %v, and the search covers %v", reports, covered)
	}
}

func TestTheManualStatesEveryLimit(t *testing.T) {
	for _, l := range limits {
		words := strings.Fields(strings.ReplaceAll(readRepositoryFile(t, l.page), "\n//", " "))
		if !strings.Contains(strings.Join(words, " "), l.sentence) {
			t.Errorf("%s no longer says %q, so the oracle must not excuse that", l.page, l.sentence)
		}
	}
}
