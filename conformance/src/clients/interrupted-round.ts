import { waitUntil } from '@quorate/harness';
import type { Message } from '../grpc/services.ts';
import type { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { errorText } from '../support/text.ts';
import { type Delivery, deliveryOf } from './delivery.ts';
import type { Interruption } from './interruptions.ts';
import type { ClientProgram } from './programs.ts';
import { StallingLink } from './stalling-link.ts';
import { Watcher } from './watcher.ts';

// The links deliver half of the backlog. That half exceeds the HTTP/2 window of most clients, so it includes events
// that had to wait in the server.
const BACKLOG_EVENTS = 300;
const VALUE_BYTES = 20_000;
const DELIVERED_BYTES = (BACKLOG_EVENTS * VALUE_BYTES) / 2;
/** etcd resumes a watch with one response, so the remaining events must be below the 4 MiB that clients accept. */
const RECEIVED_EVENTS_MIN = 100;
/** The npm package etcd3 waits up to 30 seconds between two attempts to connect. */
const TIMEOUT_MS = 60_000;

export type Outcome =
  | { readonly kind: 'setup failed'; readonly reason: string }
  | { readonly kind: 'interrupted'; readonly eventsBehind: number; readonly delivery: Delivery };

interface LinkedWatcher {
  readonly link: StallingLink;
  readonly watcher: Watcher;
  /** The reason why the watcher does not reach the state that the interruption needs. */
  setupProblem?: string | undefined;
}

/** Returns the revision of the put. */
async function put(member: ClusterMember, key: string): Promise<number> {
  const request = { key: Buffer.from(key), value: Buffer.alloc(VALUE_BYTES, key) };
  const result = await member.call('KV.Put', request, TIMEOUT_MS);
  if (!result.ok) throw new Error(`the put of ${key} has failed: ${result.code} ${result.details}`);
  return Number((result.message.header as Message).revision);
}

/** Lets the link deliver a part of the backlog. Returns the reason if the watcher does not receive that part. */
async function deliverPart({ link, watcher }: LinkedWatcher): Promise<string | undefined> {
  link.stallAfter(DELIVERED_BYTES);
  const problem = await watcher.waitFor(({ length }) => length > RECEIVED_EVENTS_MIN, TIMEOUT_MS);
  if (problem !== undefined) return `too few events of the backlog have arrived: ${problem}`;
  return waitUntil('the link to stall again', TIMEOUT_MS, () => link.isStalled).then(() => undefined, errorText);
}

/** Resumes the link after the interruption. Returns the number of events that the watcher lacks at that time. */
function resume(linked: LinkedWatcher, written: readonly number[]): number {
  const { lost } = deliveryOf(written, linked.watcher.revisions);
  if (lost === 0) linked.setupProblem ??= 'the client had all events before the interruption';
  linked.link.resume();
  return lost;
}

/** Interrupts watchers that are behind. They share the interruption, but each has its own link to the leader. */
export async function runRound(
  cluster: Cluster,
  interruption: Interruption,
  programs: readonly ClientProgram[],
): Promise<Outcome[]> {
  const member = await cluster.waitLeader();
  const prefix = `${interruption.name}/`;
  const firstRevision = await put(member, `${prefix}first`);
  const written = [firstRevision];
  const watchers: LinkedWatcher[] = [];
  const prepareEach = (step: (linked: LinkedWatcher) => Promise<string | undefined>): Promise<unknown> =>
    Promise.all(watchers.map(async (linked) => (linked.setupProblem ??= await step(linked))));
  try {
    for (const program of programs) {
      const link = await StallingLink.open(member.clientPort);
      watchers.push({ link, watcher: new Watcher(program, link.endpoint, prefix, firstRevision) });
    }
    await prepareEach(({ watcher }) => watcher.waitFor(({ length }) => length > 0, TIMEOUT_MS));

    const links = watchers.map(({ link }) => link);
    for (const link of links) link.stallAfter(0);
    for (let index = 0; index < BACKLOG_EVENTS; index++) written.push(await put(member, `${prefix}${index}`));
    await prepareEach(deliverPart);

    // A busy machine can cause an election during the setup.
    await cluster.moveLeader(member);
    await interruption.run({ cluster, member, links });
    const behind = watchers.map((linked) => resume(linked, written));
    await cluster.waitHealthy(cluster.members);
    const lastRevision = await put(member, `${prefix}last`);
    written.push(lastRevision);

    return await Promise.all(
      watchers.map(async ({ watcher, setupProblem }, index): Promise<Outcome> => {
        if (setupProblem !== undefined) return { kind: 'setup failed', reason: setupProblem };
        const error = await watcher.waitFor((revisions) => revisions.includes(lastRevision), TIMEOUT_MS);
        const delivery = deliveryOf(written, watcher.revisions, error);
        return { kind: 'interrupted', eventsBehind: behind[index] ?? 0, delivery };
      }),
    );
  } finally {
    await Promise.all(watchers.flatMap(({ link, watcher }) => [watcher.stop(), link.close()]));
  }
}
