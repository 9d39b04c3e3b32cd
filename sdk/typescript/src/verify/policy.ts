// Witness policies, as specified by C2SP tlog-policy.

import { type ByteString, type Data, decodeFile } from "../base/bytes.js";
import { check, checkArgument } from "../errors.js";
import { COSIGNATURE_KEY, isCosignature } from "./cosignature.js";
import { type Checkpoint, isSigned, publicKeyOf, splitNote } from "./note.js";

const MAX_POLICY_BYTES = 256 << 10;
const MAX_NAMES = 128;

interface Witness {
  name: string;
  verifier: string;
  key: ByteString;
}

interface Group {
  threshold: number;
  members: Member[];
}

type Member = Witness | Group;

export interface Policy {
  /** If there are any, one of these verifier keys must have signed a checkpoint. */
  logs: string[];
  witnesses: Witness[];
  quorum: Member;
}

export function parsePolicy(file: Data): Policy {
  const text = decodeFile(file);
  checkArgument(text.length <= MAX_POLICY_BYTES, "the policy is larger than 256 KiB");
  const [logs, witnesses]: [string[], Witness[]] = [[], []];
  const [named, grouped] = [new Map<string, Member>(), new Set<string>()];
  let quorum: Member | undefined;
  let lineNumber = 0;
  function expect(holds: unknown, problem: string): asserts holds {
    checkArgument(holds, `policy line ${lineNumber}: ${problem}`);
  }
  const find = (name: string) => {
    const member = named.get(name);
    expect(member, `no earlier line defines the witness or group ${name}`);
    return member;
  };
  const define = (name: string, member: Member) => {
    expect(name !== "none" && !named.has(name), `the name ${name} is taken`);
    expect(named.set(name, member).size <= MAX_NAMES, "there are too many witnesses and groups");
  };
  for (const line of text.split("\n")) {
    lineNumber++;
    expect(!/[^\t -~\x80-\uffff]/.test(line), "contains a control character");
    const [keyword = "#", name = "", ...args] = line.match(/[^ \t]+/g) ?? [];
    if (keyword === "log") {
      expect(publicKeyOf(name) && args.length <= 1, "expected: log KEY [URL]");
      logs.push(name);
    } else if (keyword === "witness") {
      const key = publicKeyOf(args[0] ?? "", COSIGNATURE_KEY);
      expect(key && args.length <= 2, "expected: witness NAME KEY [URL], with a key of type 4");
      expect(!witnesses.some((other) => other.key === key), "another witness has the same key");
      const witness = { name, verifier: args[0], key };
      define(name, witness);
      witnesses.push(witness);
    } else if (keyword === "group") {
      const [count, ...names] = args;
      const threshold =
        count === "all"
          ? names.length
          : count === "any"
            ? 1
            : Number(/^[1-9]\d*$/.exec(count)?.[0]);
      expect(
        threshold > 0 && threshold <= names.length,
        "expected: group NAME all|any|NUMBER MEMBER...",
      );
      for (const member of names) {
        expect(!grouped.has(member), `${member} is already a group member`);
        grouped.add(member);
      }
      define(name, { threshold, members: names.map(find) });
    } else if (keyword === "quorum") {
      expect(!quorum && name && args.length === 0, "expected once: quorum NAME, or quorum none");
      quorum = name === "none" ? { threshold: 0, members: [] } : find(name);
    } else {
      expect(
        keyword.startsWith("#"),
        "expected log, witness, group or quorum; pass the content of the file",
      );
    }
  }
  checkArgument(quorum, "the policy has no quorum line");
  return { logs, witnesses, quorum };
}

/** Describes why the cosignatures of a checkpoint do not meet a policy, if they do not. */
export async function findShortfall(
  { logs, witnesses, quorum }: Policy,
  checkpoint: Checkpoint,
): Promise<string | undefined> {
  check(
    logs.length === 0 || (await isSigned(checkpoint, logs)),
    "no log of the policy signed the checkpoint",
  );
  const { body, signatures } = splitNote(checkpoint.note);
  const missing = new Set(witnesses);
  for (const { signer, bytes } of signatures) {
    const witness = witnesses.find(({ verifier }) => verifier.startsWith(signer + "+"));
    if (!witness) continue;
    if (!(await isCosignature(witness.key, bytes, body)))
      return `the cosignature of ${witness.name} is invalid`;
    missing.delete(witness);
  }
  const hasSigned = (member: Member): boolean =>
    "key" in member
      ? !missing.has(member)
      : member.members.filter(hasSigned).length >= member.threshold;
  if (hasSigned(quorum)) return undefined;
  return `it has no cosignature of ${[...missing].map(({ name }) => name).join(", ")}`;
}
