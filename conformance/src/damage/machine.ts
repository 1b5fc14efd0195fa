import { dirname } from 'node:path';
import { etcdserverpb, mvccpb } from '@quorate/api';
import { CodedError, latin1FromBytes, SeededRandom, silentLogger, utf8FromBytes } from '@quorate/base';
import { NodeClock, sha1, sha256 } from '@quorate/base/node';
import { planRecovery } from '@quorate/recovery';
import { noPeers } from '@quorate/replica/core';
import {
  Member,
  type MemberConfig,
  type MemberDeps,
  MemberRecovery,
  MetricsRegistry,
  makeConfig,
  Passwords,
  type PeerClient,
  parseArguments,
  SimpleTokens,
} from 'quorate/parts';
import { type Files, type Fixture, placeOf, segmentBytes } from './fixtures.ts';
import { LimitedDisk } from './limited-disk.ts';
import type { Keys } from './workload.ts';

/** What a server serves. */
export interface Served {
  readonly keys: Keys;
  readonly hasAuth: boolean;
}

/** The metric with which a member reports that it may have lost the end of its log. */
const incompleteLogMetric = 'quorate_incomplete_log_timestamp_seconds';

export type ReportLine =
  | { readonly kind: 'key'; readonly key?: string; readonly keyHex?: string; readonly doubt: string }
  | { readonly kind: 'revisions'; readonly first: number; readonly last: number | null }
  | {
      readonly kind: 'summary';
      readonly revision: number;
      readonly end: string;
      readonly losses: readonly string[];
      readonly rootPassword?: string;
    };

export type Recovered = { readonly kind: 'refused' | 'needless' | 'failed' | 'done'; readonly text: string };

const root = '/data';
const startTimeoutMs = 10_000;
const operatorMs = 500;
const unreachable = () => Promise.reject(new CodedError('peer/unreachable', 'this member has no peers'));
const peerClient = new Proxy({}, { get: () => unreachable }) as PeerClient;
/** No client logs in. */
const noHashing = { hash: async () => '', hashNow: () => '', compare: async () => false, digest: () => '' };

/** Runs the start of a member and `quorate recover` within this process, on a disk in memory. */
export class Machine {
  /** The files after the last healing or recovery. A member that starts raises the cluster version beyond etcd 3.5. */
  repaired: Files | undefined;
  /** A start, which may have failed later, has reported that the last writes may be lost. */
  hasReportedLogEnd = false;
  /** The report of the last recovery. */
  report: readonly ReportLine[] | undefined;
  readonly disk = new LimitedDisk();
  readonly flags: Readonly<Record<string, string>>;
  private readonly fixture: Fixture;
  private readonly config: MemberConfig;

  constructor(fixture: Fixture) {
    const peer = `http://127.0.0.1:${fixture.options.peerPort}`;
    this.fixture = fixture;
    this.flags = {
      name: 'node1',
      'initial-advertise-peer-urls': peer,
      'initial-cluster': `node1=${peer}`,
      'heartbeat-interval': '1',
      'election-timeout': '5',
      'data-dir': root,
      ...(fixture.hasWalDir && { 'wal-dir': this.placeOf('member/wal') }),
    };
    const args = Object.entries(this.flags).map(([name, value]) => `--${name}=${value}`);
    const walShape = { segmentBytes: 512 * 1024, preallocation: 'sparse' } as const;
    this.config = { ...makeConfig(parseArguments(args)), tuning: { walShape } };
  }

  placeOf(path: string): string {
    return placeOf(this.fixture, root, path);
  }

  async load(files: Files): Promise<void> {
    for (const directory of ['snap', 'wal']) await this.disk.makeDirectory(this.placeOf(`member/${directory}`));
    for (const [path, bytes] of files) {
      await this.disk.makeDirectory(dirname(this.placeOf(path)));
      const file = await this.disk.open(this.placeOf(path), { write: true, create: true });
      await file.write([bytes], 0).finally(() => file.close());
    }
  }

  /** Returns the files that a server reads. */
  private async files(): Promise<Files> {
    const files = new Map<string, Buffer>();
    for (const directory of ['member/snap', 'member/wal']) {
      for (const name of await this.disk.list(this.placeOf(directory))) {
        if (!/^db$|\.(snap|snap\.db|wal)$/.test(name)) continue;
        const file = await this.disk.open(this.placeOf(`${directory}/${name}`));
        const bytes = Buffer.alloc(Math.min(file.size(), name.endsWith('.wal') ? segmentBytes : Infinity));
        await file.read(bytes, 0).finally(() => file.close());
        files.set(`${directory}/${name}`, bytes);
      }
    }
    return files;
  }

  /** Starts the member, reads its keys, and stops it. @returns the error if it does not serve */
  async serve(): Promise<Served | Error> {
    let fail: (error: unknown) => void = () => {};
    const failure = new Promise<never>((_, reject) => {
      fail = reject;
    });
    const timer = setTimeout(() => fail(new Error('the member does not serve')), startTimeoutMs);
    // A member waits for space, so the suite frees it as an operator would.
    const { disk } = this;
    const { refusals } = disk;
    const operator = setInterval(() => disk.refusals > refusals && disk.leaveFree(Infinity), operatorMs);
    // An assertion in a timer of the member would end its process.
    process.on('uncaughtException', fail);
    let member: Member | undefined;
    const metrics = new MetricsRegistry();
    try {
      member = await Promise.race([Member.open({ ...this.deps(), metrics, onFatal: fail }, this.config), failure]);
      this.repaired ??= await this.files();
      const started = member;
      await Promise.race([started.start().then(() => started.checkRead(false)), failure]);
      return { keys: keysOf(member), hasAuth: member.isAuthEnabled() };
    } catch (error) {
      return error as Error;
    } finally {
      clearTimeout(timer);
      clearInterval(operator);
      this.hasReportedLogEnd ||= new RegExp(`^${incompleteLogMetric} [1-9]`, 'm').test(metrics.expose());
      await member?.stop().catch(() => {});
      process.off('uncaughtException', fail);
    }
  }

  async recover(): Promise<Recovered> {
    const deps = { ...this.deps(), probe: async () => 'refused' as const, withMembership: unreachable };
    const recovery = new MemberRecovery(deps, this.config);
    try {
      const findings = await recovery.examine();
      const verdict = planRecovery(findings);
      if (verdict.kind !== 'plan') return { kind: verdict.kind, text: verdict.reason };
      const { report: path } = await recovery.carryOut(findings, verdict);
      this.repaired = await this.files();
      const lines =
        path === undefined
          ? []
          : utf8FromBytes(await this.disk.readFile(path))
              .trimEnd()
              .split('\n');
      const { losses, summary } = verdict;
      // A plan without a salvage has only its sentences.
      const lostAfter = /Writes after revision (\d+) are lost/.exec(losses.join())?.[1];
      const plain = lostAfter ? [{ kind: 'summary', revision: Number(lostAfter), end: 'lost', losses } as const] : [];
      this.report = path === undefined ? plain : lines.map((line) => JSON.parse(line));
      return { kind: 'done', text: [summary, ...losses].join('\n') };
    } catch (error) {
      return { kind: 'failed', text: (error as Error).stack ?? String(error) };
    } finally {
      await recovery.close();
    }
  }

  private deps(): MemberDeps {
    const [clock, random] = [new NodeClock(), new SeededRandom(1)];
    return {
      clock,
      random,
      sha1,
      sha256,
      peerClient,
      disk: this.disk,
      logger: silentLogger,
      metrics: new MetricsRegistry(),
      tokens: new SimpleTokens({ clock, random }, 300_000),
      passwords: new Passwords(noHashing),
      connect: () => noPeers,
      resolver: { resolve: unreachable },
      onFatal: () => {},
    };
  }
}

function keysOf({ store }: Member): Keys {
  const result = store.range(etcdserverpb.RangeRequest.create({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) }));
  if (typeof result === 'string') throw new Error(result);
  const pairs = result.kvs.map((record) => mvccpb.KeyValue.decode(record));
  return new Map(pairs.map(({ key, value }) => [latin1FromBytes(key), latin1FromBytes(value)]));
}
