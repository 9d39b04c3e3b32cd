"""A client for Scribe Ledger that verifies what it reads.

    with Client("http://127.0.0.1:8001", verify=Path("ledger.pub")) as ledger:
        ledger.put("greeting", "hello")
        print(ledger.get("greeting").text)

The guide is docs/guides/python.md in the Scribe Ledger repository.
"""

from ._async_client import AsyncClient
from ._client import Client, Transaction, Writer
from ._erasure_receipt import NotErasedError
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
from ._evidence import check_evidence, evidence_html, evidence_key, fingerprint
from ._expiry import Expiry, ExpiryPreview, TenantExpiry
from ._log_handler import LogHandler
from ._offline import (
    check_checkpoint,
    check_consistency,
    check_erasure_receipt,
    check_history,
    check_latest,
    check_policy,
    check_proof,
    check_range,
)
from ._operations import Add, Check, Delete, Operation, Put
from ._plaintext_error import PlaintextError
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
from ._statement import StatementLine
from ._streams import ValueStream
from ._tenants import Retention, Tenant, TenantClosure
from ._time_limit import deadline
from ._transaction import AsyncTransaction
from ._transfer_parser import HoldStep, RecordedAdd, TransferRecord, parse_transfer_record
from ._transfer_records import Transfer
from ._writer import AsyncWriter

__all__ = [
    "Add",
    "AddRejectedError",
    "AsyncClient",
    "AsyncTransaction",
    "AsyncWriter",
    "Audited",
    "Batch",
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
    "Operation",
    "OutcomeUnknownError",
    "Plaintext",
    "PlaintextError",
    "PlaintextVersion",
    "ProtocolError",
    "Proven",
    "Put",
    "Receipt",
    "RecordedAdd",
    "Remains",
    "Retention",
    "RollbackError",
    "RuleViolatedError",
    "ScribeError",
    "ServerError",
    "StaleError",
    "StateFileError",
    "StatementLine",
    "SubjectStatus",
    "Tenant",
    "TenantClosure",
    "TenantExpiry",
    "Transaction",
    "TransactionResult",
    "Transfer",
    "TransferRecord",
    "TransferResult",
    "UnauthenticatedError",
    "UnavailableError",
    "UnknownKeyError",
    "UnprovableError",
    "UnprovenWriteError",
    "UnwitnessedError",
    "ValueStream",
    "VerificationError",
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
    "parse_transfer_record",
]

# Tracebacks and pickles name the public module.
for _name in __all__:
    globals()[_name].__module__ = __name__
