export { Client } from "./client.js";
export {
  checkCheckpoint,
  checkConsistency,
  checkHistory,
  checkLatest,
  checkPolicy,
  checkProof,
  checkRange,
} from "./offline.js";
export { setEd25519Fallback } from "./base/ed25519.js";
export { fingerprint } from "./evidence/evidence.js";
export { checkEvidence, evidenceKey } from "./evidence/file.js";
export { evidenceHtml } from "./evidence/html.js";
export { receiptWithKeyChain } from "./evidence/keychain.js";
export { trustStorage } from "./proven/store.js";
export { PlaintextError } from "./plaintexterror.js";
export { NotErasedError, checkErasureReceipt } from "./subjects.js";
export { parseAccountTerms } from "./terms.js";
export { tracePath } from "./trace.js";
export { parseTransferRecord } from "./transfer/parse.js";
export { KeyHistory } from "./verify/keyhistory.js";
export {
  AddRejectedError,
  ClientTooOldError,
  ConditionFailedError,
  type DroppedOperation,
  ErasedError,
  ForbiddenError,
  ForkError,
  HoldExceededError,
  HoldNotFoundError,
  IncompleteError,
  InconclusiveError,
  InvalidArgumentError,
  type Loss,
  LostTailError,
  OutcomeUnknownError,
  ProtocolError,
  RollbackError,
  RuleViolatedError,
  ScribeError,
  ServerError,
  StaleError,
  TrustStoreError,
  UnauthenticatedError,
  UnavailableError,
  UnknownKeyError,
  UnprovableError,
  UnprovenWriteError,
  UnwitnessedError,
  VerificationError,
} from "./errors.js";

export type { Amount, BalanceBounds } from "./balance.js";
export type { CallOptions } from "./base/async.js";
export type { Data } from "./base/bytes.js";
export type { Ed25519Verify } from "./base/ed25519.js";
export type { Bounds } from "./base/keyrange.js";
export type { Time } from "./base/time.js";
export type { Batch, Entry, Guarantee, Version } from "./entry.js";
export type { SubjectRecordsOptions, SubjectSearchOptions } from "./records.js";
export type { StatementLine, StatementOptions } from "./statement.js";
export type {
  Evidence,
  EvidenceBalance,
  EvidenceClaim,
  EvidenceSum,
  IndexClaim,
} from "./evidence/evidence.js";
export type { Expiry, ExpiryOptions, ExpiryPreview, TenantExpiry } from "./expiry.js";
export type { AccessKeySource } from "./http/credentials.js";
export type { Fetch } from "./http/fetch.js";
export type { Source } from "./http/upload.js";
export type { Index } from "./indexes.js";
export type { Coverage, ProvenEntry } from "./offline.js";
export type { OpenHold, OpenHoldsOptions } from "./openholds.js";
export type { BatchOp } from "./operation.js";
export type {
  AddOptions,
  AsOfOptions,
  ClientOptions,
  Condition,
  DeleteOptions,
  EntriesOptions,
  CloseTenantOptions,
  EraseOptions,
  EvidenceOptions,
  GetOptions,
  HistoryOptions,
  IndexEvidenceOptions,
  IndexOptions,
  IndexValue,
  ProveOptions,
  PutOptions,
  QueryOptions,
  RangeOptions,
  ReadOptions,
  RebuildOptions,
  Seq,
  SubjectOption,
  UncoveredOptions,
  WatchOptions,
  WriteOptions,
} from "./options.js";
export type { Auditable, Audited } from "./proven/audits.js";
export type { Inclusion } from "./proven/inclusion.js";
export type { TrustStore } from "./proven/store.js";
export type { Erasure } from "./options.js";
export type { Plaintext } from "./plaintext.js";
export type { PostedLine } from "./posted.js";
export type { Remains } from "./remains.js";
export type {
  ErasureReceipt,
  ListedSubject,
  Namesakes,
  Subject,
  SubjectListOptions,
  SubjectStatus,
} from "./subjects.js";
export type {
  AccessKeyOptions,
  Retention,
  RetentionOptions,
  Tenant,
  TenantClosure,
  TenantOptions,
} from "./tenants.js";
export type { AccountTerms } from "./terms.js";
export type { LimitOptions, TermsOptions, TermsReceipt } from "./termswrite.js";
export type { Path, PathInput } from "./trace.js";
export type { TransactOptions, TransactResult } from "./transact.js";
export type { Transaction } from "./transaction.js";
export type {
  CaptureOptions,
  HoldCall,
  IncreaseOptions,
  ReserveOptions,
  VoidOptions,
} from "./transfer/holds.js";
export type { DeclineReason, HoldStep, TransferRecord } from "./transfer/parse.js";
export type { Transfer, TransferAdd, TransferOptions } from "./transfer/request.js";
export type { ConflictReason, TransferResult } from "./transfer/result.js";
export type { SweepCall, SweepOptions } from "./transfer/sweeps.js";
export type { Unit } from "./unit.js";
export type { Confirmation } from "./verify/audit.js";
export type { IndexCoverage, IndexField } from "./verify/definition.js";
export type { Signer } from "./verify/keyhistory.js";
export type { PathStep } from "./verify/merkle.js";
export type { Checkpoint, VerifierKeySource, VerifierKeys } from "./verify/note.js";
export type { Op } from "./verify/record.js";
export type { Writer, WriterOptions, WriterResult } from "./writer.js";
export type { AddReceipt, BatchReceipt, Receipt } from "./writes.js";
