import type { Transport } from "../http/transport.js";
import type { ClientOptions } from "../options.js";
import { PlainReader } from "../reader.js";
import { originOf } from "../verify/note.js";
import { parsePolicy } from "../verify/policy.js";
import { Access, type Identity } from "./access.js";
import { AnswerLog } from "./answerlog.js";
import { Answers } from "./answers.js";
import { Erasures } from "./erasures.js";
import { Freshness } from "./freshness.js";
import { KnownEntries } from "./known.js";
import { RecordReader } from "./records.js";
import { SignedTimes } from "./signedtime.js";
import { StateProver } from "./states.js";
import { Trust } from "./trust.js";

/** The components of a verifying client. */
export interface Prover {
  readonly transport: Transport;
  readonly plain: PlainReader;
  readonly trust: Trust;
  readonly known: KnownEntries;
  readonly records: RecordReader;
  readonly log: AnswerLog;
  readonly access: Access;
  readonly freshness: Freshness;
  readonly answers: Answers;
  readonly states: StateProver;
  readonly erasures: Erasures;
  readonly times: SignedTimes;
  /** Whether a write is proven even if its call does not ask for that. */
  readonly provesWrites: boolean;
}

/** The components that a function uses. */
export type Using<Name extends keyof Prover> = Pick<Prover, Name>;

/** Creates the components, each with those that it uses. */
export function newProver(
  transport: Transport,
  verifiers: readonly string[],
  identity: () => Identity,
  options: ClientOptions,
): Prover {
  const policy = options.policy === undefined ? undefined : parsePolicy(options.policy);
  const source = typeof options.verify === "function" ? options.verify : undefined;
  const trust = new Trust(transport, verifiers, options.trust, policy, source);
  transport.guard = trust;
  const known = new KnownEntries(trust, verifiers.map(originOf));
  const records = new RecordReader(transport);
  const log = new AnswerLog(options, (text) => transport.warn(text));
  const consent = { signedAnswers: options.signedAnswers === true };
  const access = new Access(transport, trust, identity, consent, log);
  const freshness = new Freshness(trust, known, records, access, options.maxAgeMs);
  return {
    transport,
    plain: new PlainReader(transport),
    trust,
    known,
    records,
    log,
    access,
    freshness,
    answers: new Answers(transport, trust, known, access, freshness, log),
    states: new StateProver(transport, trust, known, access, freshness),
    erasures: new Erasures(transport, trust),
    times: new SignedTimes(transport, trust, options.requireSignedTime ?? false),
    provesWrites: options.proveWrites !== false,
  };
}
