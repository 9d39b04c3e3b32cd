"""All proofs of one call must describe one state.

The pin usually ensures that, because every proof must cover it. But the pin shrinks if a loss is
accepted during the call, and the proof of a smaller ledger is then valid. These tests return such a
proof for each question about a fixed state.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any
from uuid import uuid4

import pytest

import scribe_ledger as scribe
from scribe_ledger._answers import Answers
from scribe_ledger._key_prover import MAX_KEYS
from scribe_ledger._proofs.binary import Question
from scribe_ledger._questions import Questions
from scribe_ledger.testing import Node, run_node

type Read = Callable[[scribe.Client], object]


def pay_twice(client: scribe.Client) -> object:
    """The amounts of a redelivery are proven against the state before its adds."""
    key, adds = f"pay/{uuid4()}", [scribe.Add("payer", -1), scribe.Add("payee", 1)]
    client.transfer(key, adds)
    return client.transfer(key, adds)


READS: dict[str, tuple[bool, Read]] = {  # with the option signed_answers
    "get_many": (False, lambda c: c.get_many([f"doc/{i}" for i in range(MAX_KEYS + 1)])),
    "history": (True, lambda c: list(c.history("sum", page_size=1))),
    "range": (False, lambda c: list(c.range("doc/", page_size=1))),
    "query": (True, lambda c: list(c.query("by-kind", eq="x", page_size=1))),
    "evidence": (False, lambda c: c.evidence(index="by-kind", eq="x")),
    "redelivered transfer": (False, pay_twice),
}


@pytest.fixture(scope="module")
def ledger() -> Iterator[Node]:
    with run_node() as node, scribe.Client(node.url) as client:
        client.add_index("by-kind", prefix="doc/", fields=["kind"])
        for i in range(3):
            client.put(f"doc/{i}", '{"kind":"x"}')
            client.add("sum", 1)
        yield node


def shrinking(prove: Callable[..., Any]) -> Callable[..., Any]:
    def prove_less(
        prover: object, choice: object, question: Question, *rest: Any, **options: Any
    ) -> Any:
        if isinstance(question.as_of, int):
            question = replace(question, as_of=question.as_of - 1)
        return prove(prover, choice, question, *rest, **options)

    return prove_less


@pytest.mark.parametrize("name", READS)
def test_smaller_state_is_rejected(
    ledger: Node, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    signed_answers, read = READS[name]
    with scribe.Client(
        ledger.url, verify=ledger.verifier_key, signed_answers=signed_answers
    ) as client:
        assert read(client)

        monkeypatch.setattr(Answers, "ask", shrinking(Answers.ask))
        monkeypatch.setattr(Questions, "_prove_state", shrinking(Questions._prove_state))
        verdict = scribe.OutcomeUnknownError if read is pay_twice else scribe.VerificationError
        with pytest.raises(verdict, match="covers too few entries"):
            read(client)
