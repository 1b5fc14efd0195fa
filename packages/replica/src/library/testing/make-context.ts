import { type LogFields, type Logger, MemoryDisk, SeededRandom, silentLogger, utf8ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import type { PeerDialer, PeerResponse } from '@quorate/rafthttp';
import { MetricsRegistry } from '@quorate/telemetry';
import { GuardedDisk } from '../../log/guarded-disk.ts';
import { StoredList } from '../../node/testing/stored-list.ts';
import type { ReplicaOptions } from '../api.ts';
import type { Description } from '../cluster/description.ts';
import { Contacts } from '../contacts.ts';
import type { NodeContext } from '../node-context.ts';
import type { ReplicaError } from '../replica-error.ts';
import { settingsOf } from '../settings.ts';
import type { Member, Stage } from '../state/membership.ts';
import { userDepsOf } from '../user-deps.ts';

export const urlOf = (id: number | string): string => `http://node-${id}:7000`;
export const peersOf = (...ids: number[]) => Object.fromEntries(ids.map((id) => [id, urlOf(id)]));
export const memberOf = (id: number | string, stage: Stage = 'voter'): Member => ({
  id: String(id),
  url: urlOf(id),
  stage,
});

/** Describes a node of a running cluster with the voters 1, 2 and 3. */
export const descriptionOf = (id: number, changes: Partial<Description> = {}): Description => ({
  cluster: '',
  clusterId: '77',
  instance: 'ours',
  id: String(id),
  url: urlOf(id),
  members: [1, 2, 3].map((each) => memberOf(each)),
  served: [],
  ...changes,
});

const idsAsText = (_: string, value: unknown) => (typeof value === 'bigint' ? String(value) : value);

/** Returns a logger that adds its warnings and errors to the list. */
export function problemLogger(problems: string[]): Logger {
  const add = (message: string, fields?: LogFields) =>
    void problems.push(fields === undefined ? message : `${message} ${JSON.stringify(fields, idsAsText)}`);
  return { ...silentLogger, warn: add, error: add };
}

type Response = Description | { readonly status: number; readonly body: string } | Error | 'none';

/** Returns the environment of the parts of node 1. The test sets the responses of the other nodes. */
export function makeContext(options: Partial<ReplicaOptions> = {}) {
  const clock = new ManualClock({ turns: 'automatic' });
  const [disk, metrics] = [new MemoryDisk(), new MetricsRegistry()];
  const responses = new Map<string, Response>();
  const asked: string[] = [];
  const problems: string[] = [];
  const failures: ReplicaError[] = [];
  const request: PeerDialer['request'] = ({ url }) => {
    asked.push(url);
    const response = responses.get(url) ?? new Error('connection refused');
    let cancel = () => {};
    const reply = new Promise<PeerResponse>((resolve, reject) => {
      cancel = () => reject(new Error('cancelled'));
      if (response instanceof Error) reject(response);
      else if (response !== 'none') {
        const { status, body } = 'status' in response ? response : { status: 200, body: JSON.stringify(response) };
        resolve({ status, header: () => undefined, body: utf8ToBytes(body) });
      }
    });
    return { reply, cancel };
  };
  const settings = settingsOf({
    id: 1,
    peers: peersOf(1, 2, 3),
    dataDir: '/data',
    machine: new StoredList(),
    ...options,
  });
  const deps = {
    clock,
    disk: new GuardedDisk(disk),
    random: new SeededRandom(1),
    logger: problemLogger(problems),
    detailLogger: silentLogger,
    sockets: { dialer: { request } as PeerDialer, serve() {}, async close() {} },
    onFatal() {},
  };
  let reason: Error | undefined;
  const user = userDepsOf(deps, settings, () => {
    if (reason !== undefined) throw reason;
  });
  const fail = (error: unknown) => void failures.push(error as ReplicaError);
  const context: NodeContext = { deps, settings, metrics, user, contacts: new Contacts(), fail };
  return {
    context,
    clock,
    disk,
    asked,
    problems,
    failures,
    respond: (id: number, response: Response) => void responses.set(urlOf(id), response),
    /** Returns the value of one series. */
    metric: (series: string) => seriesOf(metrics.expose(), series),
    stop(error: Error) {
      reason = error;
      user.waits.stop(error);
    },
  };
}

export function seriesOf(metrics: string, series: string): number {
  const line = metrics.split('\n').find((each) => each.startsWith(`${series} `));
  return Number(line?.slice(series.length));
}
