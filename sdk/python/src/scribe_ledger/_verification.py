"""Connects the components of a verifying client. Only `AsyncClient` holds the result."""

from functools import partial

from ._access import Access
from ._age import AgeCheck
from ._answers import Answers
from ._continuations import Continuations
from ._coverage import Coverage
from ._inclusion_prover import InclusionProver
from ._key_prover import KeyProver
from ._lazy import component
from ._own_writes import OwnWrites
from ._proof_choice import ProofOptions
from ._proof_driver import ProofDriver
from ._proof_fetcher import ProofFetcher
from ._proven_changes import ProvenChanges
from ._proven_ranges import ProvenRanges
from ._proven_reads import ProvenReads
from ._questions import Questions
from ._reached import ReachedCheck
from ._reads import Reads
from ._records import Records
from ._segment_prover import SegmentProver
from ._size_prover import SizeProver
from ._stale_reads import SignedTimes
from ._state_prover import StateProver
from ._subjects import Subjects
from ._transport import Transport
from ._trust import Trust
lazy from ._answer_log import AnswerLog
lazy from ._appended import AppendedChecks
lazy from ._attached import Attached
lazy from ._evidence_read import Comparison
lazy from ._evidence_request import EvidenceChecks
lazy from ._page_prover import PageProver
lazy from ._place_prover import PlaceProver
lazy from ._proven_queries import ProvenQueries
lazy from ._query_pages import QueryPages
lazy from ._statement import StatementChecks
lazy from ._transfer_amounts import AmountChecks
lazy from ._transfer_checks import TransferChecks
lazy from ._write_checks import WriteChecks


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
        sizes = SizeProver(transport, driver, answers, trust, own, records, age)
        ranges = ProvenRanges(driver, questions, segments, sizes, plain, subjects, continuations)
        changes = ProvenChanges(
            driver, answers, trust, records, sizes, plain, subjects, continuations
        )

        self.own = own
        self.log = log
        self.reached = ReachedCheck(fetcher, trust, own)
        self.signed_times = SignedTimes(transport, trust, own)
        self.reads = ProvenReads(
            transport,
            driver,
            inclusions,
            keys,
            sizes,
            ranges,
            lambda: self._queries,
            changes,
            subjects,
        )

        # The other components are built from these on first use, which imports their modules.
        self._transport, self._fetcher, self._trust = transport, fetcher, trust
        self._subjects, self._max_age, self._plain = subjects, max_age, plain
        self._access, self._driver, self._answers = access, driver, answers
        self._inclusions, self._states, self._coverage = inclusions, states, coverage
        self._continuations, self._questions = continuations, questions
        self._keys, self._sizes, self._changes = keys, sizes, changes

    @component
    def _places(self) -> PlaceProver:
        return PlaceProver(self._driver, self._questions, self._keys)

    @component
    def _query_pages(self) -> QueryPages:
        return QueryPages(
            self._driver,
            self._fetcher,
            self._trust,
            self._states,
            self._coverage,
            self._subjects.erasures,
        )

    @component
    def _queries(self) -> ProvenQueries:
        return ProvenQueries(
            self._driver,
            self._answers,
            self._query_pages,
            self._sizes,
            self._plain,
            self._subjects,
            self._continuations,
        )

    @component
    def pages(self) -> PageProver:
        return PageProver(self._answers, self._inclusions)

    @component
    def statements(self) -> StatementChecks:
        return StatementChecks(self._answers, self._access, self.reached)

    @component
    def amounts(self) -> AmountChecks:
        return AmountChecks(self._transport, self._answers, self._places)

    @component
    def evidence(self) -> EvidenceChecks:
        comparison = Comparison(self._driver, self._answers)
        return EvidenceChecks(
            self._trust,
            self.own,
            self._access,
            self._sizes,
            self._query_pages,
            comparison,
            self._max_age,
        )

    @component
    def writes(self) -> WriteChecks:
        appended = AppendedChecks(self._answers, self._plain, self._subjects)
        attach = partial(Attached, self._driver, self._states, self._answers, self._keys)
        return WriteChecks(
            self._trust,
            self.own,
            self._transport.credentials,
            self._inclusions,
            self._keys,
            self._places,
            self._answers,
            self._plain,
            appended,
            self._changes,
            attach,
        )

    @component
    def transfers(self) -> TransferChecks:
        return TransferChecks(self.writes, self._plain)
