import { type Diagnosis, diagnose } from '../diagnose.ts';
import type {
  Directory,
  Hash,
  ListedMember,
  MetricsDetails,
  Observations,
  Reading,
  Responder,
  StatusDetails,
} from '../observations.ts';
import { reportLines } from '../report.ts';

export function listed(id: bigint, changes: Partial<ListedMember> = {}): ListedMember {
  return {
    id,
    name: `m${id}`,
    peerUrls: [`http://p${id}:1`],
    clientUrls: [`http://c${id}:1`],
    isLearner: false,
    ...changes,
  };
}

export const three = [1n, 2n, 3n].map((id) => listed(id));

export type Changes = Partial<
  Reading & StatusDetails & MetricsDetails & Pick<Responder, 'members' | 'isGiven' | 'endpoint' | 'read'>
>;

/** Returns a member of a healthy cluster that m1 leads. @param earlier what differs in the first reading */
export function responder(id: bigint, changes: Changes = {}, earlier: Changes = {}): Responder {
  const readingWith = (all: Changes): Reading => {
    const { leader = 1n } = all;
    const metrics = { isQuorate: false, connected: [1n, 2n, 3n], compactRevision: 5, keys: 10 };
    return {
      id,
      version: '3.7.0',
      hasLeader: leader !== 0n,
      isLeader: leader === id,
      isLearner: false,
      committedIndex: 5_000,
      appliedIndex: 5_000,
      revision: 40,
      bytes: 1e6,
      bytesInUse: 1e6,
      quotaBytes: 1e9,
      status: { clusterId: 0xcn, leader, term: 4, alarms: [], downgradeTarget: undefined, ...all },
      metrics: {
        ...metrics,
        otherInstances: [],
        roundTrips: new Map(),
        walFsync: new Map(),
        backendCommit: new Map(),
        slowMembers: [],
        ...all,
      },
      ...all,
    };
  };
  const { endpoint = `c${id}:1`, isGiven = true, members = three } = changes;
  const now = readingWith(changes);
  const read = changes.read ?? (now.hasLeader && !now.isLearner ? 'served' : undefined);
  return { endpoint, isGiven, members, read, now, before: readingWith({ ...changes, ...earlier }) };
}

export const all = (changes: Changes = {}, ids = [1n, 2n, 3n]): Responder[] => ids.map((id) => responder(id, changes));
export const withThird = (changes: Changes, earlier?: Changes) => [
  ...all({}, [1n, 2n]),
  responder(3n, changes, earlier),
];

export function examine(responders: readonly Responder[], others: Partial<Observations> = {}): Diagnosis {
  const prefixes = { largest: [], keys: 10, bytes: 100, isPartial: false };
  const observations = {
    nowMs: 0,
    responders,
    failed: [],
    connections: { failing: [], unwatched: [] },
    hashes: new Map(),
    prefixes,
    certificates: [],
    directories: [],
    ...others,
  };
  return diagnose(observations, (endpoints, words) => `${endpoints} ${words}`);
}

export const codes = ({ findings }: Diagnosis): string[] =>
  findings.map(({ severity, code, members }) => `${severity} ${code} ${members}`.trim());
export const commands = ({ findings }: Diagnosis) => findings[0]?.steps.flatMap((step) => step.commands);

export function hashes(...list: readonly Partial<Hash>[]): Partial<Observations> {
  return {
    hashes: new Map(list.map((one, i) => [BigInt(i + 1), { revision: 40, compactRevision: 5, hash: 1, ...one }])),
  };
}

export const textOf = (diagnosis: Diagnosis): string => `${reportLines(diagnosis).join('\n')}\n`;

export function directory(id: bigint, term: number, index: number, changes: Partial<Directory> = {}): Directory {
  return { path: `d${id}`, id, clusterId: 0xcn, last: { term, index }, committedIndex: 10, members: three, ...changes };
}

export const piloted = { isQuorate: true, autopilot: { compacts: true } };
