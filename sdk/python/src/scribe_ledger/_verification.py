"""Connects the components of a verifying client. Only `AsyncClient` holds the result."""

from functools import partial

from ._access import Access
from ._age import AgeCheck
from ._answer_log import AnswerLog
from ._answers import Answers
from ._appended import AppendedChecks
from ._attached import Attached
from ._continuations import Continuations
from ._coverage import Coverage
from ._evidence_read import Comparison
from ._evidence_request import EvidenceChecks
from ._inclusion_prover import InclusionProver
from ._key_prover import KeyProver
from ._own_writes import OwnWrites
from ._page_prover import PageProver
from ._place_prover import PlaceProver
from ._proof_choice import ProofOptions
from ._proof_driver import ProofDriver
from ._proof_fetcher import ProofFetcher
from ._proven_changes import ProvenChanges
from ._proven_queries import ProvenQueries
from ._proven_ranges import ProvenRanges
from ._proven_reads import ProvenReads
from ._query_pages import QueryPages
from ._questions import Questions
from ._reached import ReachedCheck
from ._reads import Reads
from ._records import Records
from ._segment_prover import SegmentProver
from ._size_prover import SizeProver
from ._stale_reads import SignedTimes
from ._state_prover import StateProver
from ._statement import StatementChecks
from ._subjects import Subjects
from ._transfer_amounts import AmountChecks
from ._transfer_checks import TransferChecks
from ._transport import Transport
from ._trust import Trust
from ._write_checks import WriteChecks


class Verification:
    """The attributes are the components that the client's methods use."""

    def __init__(
        self,
        transport: Transport,
        fetcher: ProofFetcher,
        trust: Trust,
        subjects: Subjects,
        options: ProofOptions,
        max_age: float | None,
        log: AnswerLog | None,
    ) -> None:
        # What the client knows, and the choice of a proof.
        own = OwnWrites(trust)
        access = Access(fetcher, trust, transport.credentials)
        driver = ProofDriver(trust, access, options, log)
        plain = Reads(transport)

        # One component for each kind of proof, and the checks that make a proof current.
        records = Records(fetcher)
        inclusions = InclusionProver(fetcher, trust, records)
        answers = Answers(fetcher, trust, own, access, max_age, log)
        states = StateProver(fetcher, trust)
        age = AgeCheck(driver, records, inclusions, plain, max_age)
        coverage = Coverage(driver, trust, own, records, states.view, age)
        segments = SegmentProver(fetcher, trust, records, coverage)
        continuations = Continuations(fetcher, trust)
        questions = Questions(answers, states, trust, own, access, records, age)

        # One component for each kind of read.
        keys = KeyProver(driver, questions, segments, trust, own, continuations)
        places = PlaceProver(driver, questions, keys)
        sizes = SizeProver(transport, driver, answers, trust, own, records, age)
        ranges = ProvenRanges(driver, questions, segments, sizes, plain, subjects, continuations)
        pages = QueryPages(driver, fetcher, trust, states, coverage, subjects.erasures)
        queries = ProvenQueries(driver, answers, pages, sizes, plain, subjects, continuations)
        changes = ProvenChanges(
            driver, answers, trust, records, sizes, plain, subjects, continuations
        )

        self.own = own
        self.log = log
        self.reached = ReachedCheck(fetcher, trust, own)
        self.pages = PageProver(answers, inclusions)
        self.signed_times = SignedTimes(transport, trust, own)
        self.reads = ProvenReads(
            transport, driver, inclusions, keys, sizes, ranges, queries, changes, subjects
        )
        self.statements = StatementChecks(answers, access, self.reached)
        self.amounts = AmountChecks(transport, answers, places)
        comparison = Comparison(driver, answers)
        self.evidence = EvidenceChecks(trust, own, access, sizes, pages, comparison, max_age)
        appended = AppendedChecks(answers, plain, subjects)
        attach = partial(Attached, driver, states, answers, keys)
        self.writes = WriteChecks(
            trust,
            own,
            transport.credentials,
            inclusions,
            keys,
            places,
            answers,
            plain,
            appended,
            changes,
            attach,
        )
        self.transfers = TransferChecks(self.writes, plain)
