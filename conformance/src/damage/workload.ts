import type { RunningServer } from '@quorate/harness';
import type { RandomChoices } from '../support/random-choices.ts';

export const rootPassword = 'secret';

/** A state of a key. The value of a deleted key is undefined. */
export interface Version {
  readonly revision: number;
  readonly value: string | undefined;
  readonly lease?: number;
}

export type Keys = ReadonlyMap<string, string>;

/** Calls the JSON gateway, as root if authentication is on. */
export async function clientOf(url: string, password?: string) {
  const headers: Record<string, string> = {};
  const call = async <Result>(method: string, request: object): Promise<Result> => {
    const init = { method: 'POST', headers, body: JSON.stringify(request), signal: AbortSignal.timeout(15_000) };
    const response = await fetch(`${url}/v3/${method}`, init);
    if (response.status !== 200) throw new Error(`${method}: ${response.status} ${await response.text()}`);
    return (await response.json()) as Result;
  };
  if (password !== undefined)
    headers.authorization = (await call<{ token: string }>('auth/authenticate', { name: 'root', password })).token;
  return call;
}

export type Call = Awaited<ReturnType<typeof clientOf>>;

export async function readKeys(call: Call): Promise<Keys> {
  const all = { key: btoa('\0'), range_end: btoa('\0') };
  const { kvs = [] } = await call<{ kvs?: { key: string; value?: string }[] }>('kv/range', all);
  return new Map(kvs.map(({ key, value = '' }) => [atob(key), atob(value)]));
}

export async function enableAuth(server: RunningServer): Promise<void> {
  await server.post('auth/user/add', { name: 'root', password: rootPassword });
  await server.post('auth/role/add', { name: 'root' });
  await server.post('auth/user/grant', { user: 'root', role: 'root' });
  await server.post('auth/enable', {});
}

/** Makes random writes, and remembers all versions of all keys. No two puts have the same value. */
export class Workload {
  revision = 1;
  readonly versions = new Map<string, Version[]>();
  private readonly random: RandomChoices;
  private readonly leases: number[] = [];
  private readonly isKubernetes: boolean;
  private count = 0;
  /** The state if the last write has been applied, although it has failed. */
  private ifApplied: Workload | undefined;

  constructor(random: RandomChoices, isKubernetes: boolean) {
    this.random = random;
    this.isKubernetes = isKubernetes;
  }

  /** Returns a workload that continues this one. */
  fork(random: RandomChoices): Workload {
    const copy = new Workload(random, this.isKubernetes);
    [copy.revision, copy.count] = [this.revision, this.count];
    copy.leases.push(...this.leases);
    for (const [key, all] of this.versions) copy.versions.set(key, all);
    return copy;
  }

  /** Returns the workload with the write that has failed, if the keys show that write. */
  closestTo(keys: Keys): Workload {
    const { ifApplied } = this;
    const changed = [...(ifApplied?.versions ?? [])].filter(([key, all]) => all !== this.versions.get(key));
    return ifApplied !== undefined && changed.every(([key, all]) => keys.get(key) === all.at(-1)?.value)
      ? ifApplied
      : this;
  }

  keysAt(revision: number): Keys {
    const pairs = [...this.versions].map(([key, all]) => [key, all.findLast((one) => one.revision <= revision)?.value]);
    return new Map(pairs.filter((pair): pair is [string, string] => pair[1] !== undefined));
  }

  async run(call: Call, writes: number): Promise<void> {
    for (let i = 0; i < writes; i++) {
      const share = this.random.below(100);
      await (this.isKubernetes ? this.writeAsKubernetes(call, share) : this.write(call, share));
    }
  }

  /** Makes the requests of kube-apiserver: objects, a few busy objects, events with leases, and its compactor's key. */
  private async writeAsKubernetes(call: Call, share: number): Promise<void> {
    const { random, leases } = this;
    const value = this.newValue();
    if (leases.length === 0 || share < 3) {
      await call('lease/grant', { ID: this.count, TTL: 100_000 });
      leases.push(this.count);
      return;
    }
    if (share < 5) {
      const id = leases.shift();
      return this.send(call('lease/revoke', { ID: id }), (state) => state.remove((_, { lease }) => lease === id));
    }
    const [isCompactor, isEvent, isBusy] = [share < 7, share < 22, share < 45];
    const object = isBusy ? `/registry/leases/${random.below(5)}` : this.anyKey();
    const key = isCompactor ? 'compact_rev_key' : isEvent ? `/registry/events/${this.count}` : object;
    const lease = isEvent && !isCompactor ? (leases.at(-1) as number) : 0;
    const all = this.versions.get(key) ?? [];
    const modOf = (version?: Version) => (version?.value === undefined ? 0 : version.revision);
    // A client with an old cache expects the version before the last one.
    const [current, expected] = [modOf(all.at(-1)), modOf(all.at(!isCompactor && random.chance(6) ? -2 : -1))];
    const deletes = share >= 88 && expected > 0;
    const name = { key: btoa(key) };
    const compare = isCompactor
      ? { target: 'VERSION', version: all.length }
      : { target: 'MOD', mod_revision: expected };
    const write = deletes ? { request_delete_range: name } : { request_put: { ...name, value: btoa(value), lease } };
    const txn = { compare: [{ ...name, ...compare }], success: [write], failure: [{ request_range: name }] };
    await this.send(call('kv/txn', txn), (state) => {
      if (expected === current) state.record([[key, deletes ? undefined : value]], lease);
    });
  }

  private async send(request: Promise<unknown>, apply: (state: Workload) => void): Promise<void> {
    try {
      await request;
    } catch (error) {
      this.ifApplied = this.fork(this.random);
      apply(this.ifApplied);
      throw error;
    }
    apply(this);
  }

  private async write(call: Call, share: number): Promise<void> {
    const { random, leases } = this;
    const [key, other] = [this.anyKey(), this.anyKey()];
    const value = this.newValue();
    const put = { key: btoa(key), value: btoa(value) };
    if (share < 66 || key === other) {
      const lease = share < 8 && leases.length > 0 ? random.pick(leases) : 0;
      await call('kv/put', { ...put, lease });
      this.record([[key, value]], lease);
    } else if (share < 76) {
      const prefix = share < 74 ? key : key.slice(0, -1);
      await call('kv/deleterange', { key: btoa(prefix), range_end: btoa(`${prefix}~`) });
      this.remove((name) => name.startsWith(prefix));
    } else if (share < 94) {
      const current = this.versions.get(key)?.at(-1);
      const succeeds = share < 90;
      const revision = (current?.value === undefined ? 0 : current.revision) + Number(!succeeds);
      const compare = [{ key: put.key, target: 'MOD', mod_revision: revision }];
      const second = this.newValue();
      const success = [{ request_put: put }, { request_put: { key: btoa(other), value: btoa(second) } }];
      await call('kv/txn', { compare, success, failure: [{ request_range: { key: put.key } }] });
      if (succeeds)
        this.record([
          [key, value],
          [other, second],
        ]);
    } else if (share < 98 || leases.length === 0) {
      leases.push(this.count);
      await call('lease/grant', { ID: this.count, TTL: 100_000 });
    } else {
      const id = leases.shift();
      await call('lease/revoke', { ID: id });
      this.remove((_, { lease }) => lease === id);
    }
  }

  private anyKey(): string {
    return `/registry/${String(this.random.below(200)).padStart(3, '0')}`;
  }

  private newValue(): string {
    const length = this.random.below(this.random.below(40) === 0 ? 20_000 : 500);
    return `${++this.count}:`.repeat(1 + length / 4);
  }

  private remove(matches: (key: string, version: Version) => boolean): void {
    const live = [...this.versions].filter(([key, all]) => {
      const last = all.at(-1) as Version;
      return last.value !== undefined && matches(key, last);
    });
    if (live.length > 0) this.record(live.map(([key]) => [key, undefined]));
  }

  private record(changes: readonly (readonly [string, string | undefined])[], lease = 0): void {
    const revision = ++this.revision;
    for (const [key, value] of changes)
      this.versions.set(key, [...(this.versions.get(key) ?? []), { revision, value, lease }]);
  }
}
