package httpapi

import (
	"github.com/scribe-ledger/scribe/internal/base/checklist"
	"github.com/scribe-ledger/scribe/internal/base/diag"
	"github.com/scribe-ledger/scribe/internal/base/timeline"
	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/server/httpserver"
	"github.com/scribe-ledger/scribe/internal/storage/index"
)

// These aliases let other modules name the internal types that this package's API uses.
type (
	AccessChange     = access.Change
	AccessHash       = access.Hash
	AccessKey        = access.Key
	AccessNeed       = access.Permission
	AccessPrincipal  = access.Principal
	AccessRole       = access.Role
	AccessSecret     = access.Secret
	AccessSpan       = access.Span
	AccessTable      = access.Table
	AccessTenant     = access.Tenant
	ChecklistChange  = checklist.Change
	ChecklistEvent   = checklist.Event
	ChecklistFacts   = checklist.Facts
	ChecklistState   = checklist.List
	ClockReport      = clock.Report
	ClockTrouble     = clock.Fault
	DebugRecorder    = diag.Recorder
	ErasureChange    = erasure.Change
	ErasureKeyID     = erasure.KeyID
	ErasureLoss      = erasure.Loss
	ErasureState     = erasure.State
	ErasureStatus    = erasure.Status
	ErasureStoreID   = erasure.StoreID
	ErasureSubjectID = erasure.SubjectID
	FailoverAttempt  = failover.Attempt
	FailoverPlan     = failover.Plan
	FailoverProgress = failover.Progress
	FailoverRequest  = failover.Request
	FailoverState    = failover.State
	FailoverSurvivor = failover.Survivor
	FreshnessAge     = clock.Staleness
	FreshnessSigned  = clock.SignedTime
	HTTPOptions      = httpserver.Options
	HTTPServer       = httpserver.Server
	IndexDefinition  = index.Definition
	IndexField       = index.Field
	IndexOutcome     = index.Outcome
	IndexQuery       = index.Query
	IndexRow         = index.Row
	IndexSpan        = index.Span
	IndexState       = index.Index
	IndexReach       = index.Reach
	IndexSupplement  = index.Supplement
	IndexTable       = index.Table
	IndexTuple       = index.Tuple
	IndexType        = index.Type
	IndexValue       = index.Value
	TracedRequest    = timeline.Request
	TracedStage      = timeline.Stage
	TracedWait       = timeline.Wait
)

// These aliases name the types of state proofs.
type (
	AnswerRequest          = stateproof.AnswerRequest
	AnswerClaim            = stateproof.Claim
	AnswerKeyAt            = stateproof.KeyAt
	AnswerQuestion         = stateproof.Question
	AnswerQuestionKind     = stateproof.QuestionKind
	AnswerStatement        = stateproof.Statement
	StateProofBlock        = stateproof.Block
	StateProofEntry        = stateproof.Entry
	StateProofExtract      = stateproof.Extract
	StateProofExtractKind  = stateproof.ExtractKind
	StateProofScope        = stateproof.Scope
	StateProofFilterRecord = stateproof.FilterRecord
	StateProofHeld         = stateproof.Held
	StateProofHistory      = stateproof.History
	StateProofKeyDigest    = stateproof.KeyDigest
	StateProofPart         = stateproof.Part
	StateProofRange        = stateproof.Range
	StateProofRequest      = stateproof.Request
	StateProofRun          = stateproof.Run
	StateProofSpan         = stateproof.Span
	StateProofValue        = stateproof.Value
	StateProofResponse     = stateproof.Proof
)

// These types describe expiry. AccessTable and the state of erasure expose them.
type (
	// TenantRetention states how long a tenant's values stay readable.
	TenantRetention = access.Retention
	// RetentionRequest asks for another TenantRetention.
	RetentionRequest = access.RetentionRequest
	// RetentionState has the closed periods and the legal holds of tenants.
	RetentionState = erasure.Retention
	// RetentionPeriod numbers the months whose values expire together.
	RetentionPeriod = erasure.Period
	// RetentionCut is the entry that closed a RetentionPeriod.
	RetentionCut = erasure.Cut
)
