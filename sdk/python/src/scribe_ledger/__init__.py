"""A client for Scribe Ledger that verifies what it reads.

    with Client("http://127.0.0.1:8001", verify=Path("ledger.pub")) as ledger:
        ledger.put("greeting", "hello")
        print(ledger.get("greeting").text)

The guide is docs/guides/python.md in the Scribe Ledger repository.
"""

import types

from . import _lazy
from ._async_client import AsyncClient
from ._client import Client, Transaction, Writer
from ._errors import (
    AddRejectedError,
    ClientTooOldError,
    ConditionFailedError,
    ConflictError,
    DeadlineExceededError,
    ErasedError,
    ForbiddenError,
    ForkError,
    HoldExceededError,
    HoldNotFoundError,
    IncompleteError,
    InconclusiveError,
    LostTailError,
    NotFoundError,
    OutcomeUnknownError,
    ProtocolError,
    RollbackError,
    RuleViolatedError,
    ScribeError,
    ServerError,
    StaleError,
    StateFileError,
    UnauthenticatedError,
    UnavailableError,
    UnknownKeyError,
    UnprovableError,
    UnprovenWriteError,
    UnwitnessedError,
    VerificationError,
)
from ._operations import Add, Check, Delete, Operation, Put
from ._results import (
    Audited,
    Batch,
    Checkpoint,
    Confirmation,
    DeclineReason,
    Entry,
    Erasure,
    ErasureReceipt,
    Evidence,
    EvidenceClaim,
    EvidenceFile,
    Index,
    IndexClaim,
    IndexCoverage,
    IndexField,
    Namesake,
    Namesakes,
    Plaintext,
    PlaintextVersion,
    Proven,
    Receipt,
    Remains,
    SubjectStatus,
    TransactionResult,
    TransferResult,
)
from ._streams import ValueStream
from ._time_limit import deadline
from ._transaction import AsyncTransaction
from ._writer import AsyncWriter
lazy from ._accounts import Unit
lazy from ._erasure_receipt import NotErasedError
lazy from ._evidence import check_evidence, evidence_html, evidence_key, fingerprint
lazy from ._expiry import Expiry, ExpiryPreview, TenantExpiry
lazy from ._log_handler import LogHandler
lazy from ._offline import (
    check_checkpoint,
    check_consistency,
    check_erasure_receipt,
    check_history,
    check_latest,
    check_policy,
    check_proof,
    check_range,
)
lazy from ._plaintext_error import PlaintextError
lazy from ._posted import OpenHold, PostedLine
lazy from ._statement import StatementLine
lazy from ._tenants import Retention, Tenant, TenantClosure
lazy from ._terms import Terms, TermsResult, parse_account_terms
lazy from ._transfer_parser import (
    HoldStep,
    RecordedAdd,
    RecordedSweep,
    TransferRecord,
    parse_transfer_record,
)
lazy from ._transfer_records import Capture, Increase, Reserve, Sweep, Transfer, Void

__all__ = [
    "Add",
    "AddRejectedError",
    "AsyncClient",
    "AsyncTransaction",
    "AsyncWriter",
    "Audited",
    "Batch",
    "Capture",
    "Check",
    "Checkpoint",
    "Client",
    "ClientTooOldError",
    "ConditionFailedError",
    "Confirmation",
    "ConflictError",
    "DeadlineExceededError",
    "DeclineReason",
    "Delete",
    "Entry",
    "ErasedError",
    "Erasure",
    "ErasureReceipt",
    "Evidence",
    "EvidenceClaim",
    "EvidenceFile",
    "Expiry",
    "ExpiryPreview",
    "ForbiddenError",
    "ForkError",
    "HoldExceededError",
    "HoldNotFoundError",
    "HoldStep",
    "IncompleteError",
    "InconclusiveError",
    "Increase",
    "Index",
    "IndexClaim",
    "IndexCoverage",
    "IndexField",
    "LogHandler",
    "LostTailError",
    "Namesake",
    "Namesakes",
    "NotErasedError",
    "NotFoundError",
    "OpenHold",
    "Operation",
    "OutcomeUnknownError",
    "Plaintext",
    "PlaintextError",
    "PlaintextVersion",
    "PostedLine",
    "ProtocolError",
    "Proven",
    "Put",
    "Receipt",
    "RecordedAdd",
    "RecordedSweep",
    "Remains",
    "Reserve",
    "Retention",
    "RollbackError",
    "RuleViolatedError",
    "ScribeError",
    "ServerError",
    "StaleError",
    "StateFileError",
    "StatementLine",
    "SubjectStatus",
    "Sweep",
    "Tenant",
    "TenantClosure",
    "TenantExpiry",
    "Terms",
    "TermsResult",
    "Transaction",
    "TransactionResult",
    "Transfer",
    "TransferRecord",
    "TransferResult",
    "UnauthenticatedError",
    "UnavailableError",
    "Unit",
    "UnknownKeyError",
    "UnprovableError",
    "UnprovenWriteError",
    "UnwitnessedError",
    "ValueStream",
    "VerificationError",
    "Void",
    "Writer",
    "check_checkpoint",
    "check_consistency",
    "check_erasure_receipt",
    "check_evidence",
    "check_history",
    "check_latest",
    "check_policy",
    "check_proof",
    "check_range",
    "deadline",
    "evidence_html",
    "evidence_key",
    "fingerprint",
    "parse_account_terms",
    "parse_transfer_record",
]

# The names that are imported lazily have this decorator where they are defined.
for _name in __all__:
    if not isinstance(globals()[_name], types.LazyImportType):
        _lazy.public(globals()[_name])
