import { SeededRandom } from '@quorate/base';
import { scratchDir, sleep } from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { canonicalMessage } from './canonical.ts';
import type { Connection, DuplexCall } from './connection.ts';
import { Generator } from './generator.ts';
import { runPart, type ServerPair, type ServerRole } from './pair.ts';
import { writeRandomly } from './random-suite.ts';
import { ALL_KEYS, bytes, OPEN_END } from './requests.ts';
import type { Message } from './services.ts';
import {
  createWatcher,
  syncWatchers,
  transcribe,
  type WatchSpec,
  withHeadersBeforeNextEvents,
} from './watch-transcript.ts';

const WAIT_MS = 15_000;
const roles: readonly ServerRole[] = ['reference', 'underTest'];

/** One watch stream on each server. */
class StreamPair {
  readonly specs = new Map<string, WatchSpec>();
  private readonly calls: Record<ServerRole, DuplexCall>;

  constructor(pair: ServerPair) {
    this.calls = {
      reference: pair.connection('reference').duplex('Watch.Watch'),
      underTest: pair.connection('underTest').duplex('Watch.Watch'),
    };
  }

  async create(request: WatchSpec): Promise<string | undefined> {
    const ids = await Promise.all(roles.map((role) => createWatcher(this.calls[role], { ...request })));
    // Different IDs appear in the control transcript. The events are compared under the ID of the reference.
    if (ids[0] !== undefined) this.specs.set(ids[0], request);
    return ids[0];
  }

  async sync(revision: number): Promise<void> {
    const done = await Promise.all(roles.map((role) => syncWatchers(this.calls[role], revision)));
    done.forEach((synced, index) => {
      if (!synced) throw new Error(`${roles[index]}: watchers did not reach revision ${revision}`);
    });
  }

  async cancelWatcher(id: string): Promise<void> {
    await Promise.all(
      roles.map(async (role) => {
        const call = this.calls[role];
        call.send({ cancel_request: { watch_id: id } });
        const canceled = (message: Message): boolean => message.canceled === true && message.watch_id === id;
        await call.until(() => call.received.some(canceled), WAIT_MS);
      }),
    );
  }

  compare(pair: ServerPair, name: string): void {
    const reference = transcribe(this.calls.reference.received, this.specs);
    const underTest = transcribe(this.calls.underTest.received, this.specs);
    if (reference.problems.length > 0)
      throw new Error(`the reference violates a guarantee: ${reference.problems.join('; ')}`);
    const requests = [...this.specs].map(
      ([id, spec]) => `watcher ${id}: ${canonicalMessage(spec).replaceAll('\n', '')}`,
    );
    pair.check(`${name}: created and cancelled`, reference.control, underTest.control, requests.join('\n'));
    pair.check(`${name}: events`, reference.events, underTest.events, requests.join('\n'));
    pair.check(`${name}: guarantees`, '', underTest.problems.join('\n'), requests.join('\n'));
  }

  close(): void {
    for (const role of roles) this.calls[role].cancel();
  }
}

function randomSpec(generator: Generator, start: number): WatchSpec {
  const interval = generator.interval(
    generator.pick(['a', 'b', 'ab', 'k/', 'k/2', 't/', 't/c', '\xff', '\0', 'z'].map(bytes)),
  );
  return {
    ...interval,
    start_revision: start,
    filters: generator.pick([[], [], [], [0], [1], [0, 1], [7]]),
    prev_kv: generator.chance(50),
    fragment: generator.chance(30),
  };
}

const LIVE_STREAMS = 5;
const LIVE_WRITES = 700;

/**
 * Creates and cancels watchers during random writes. At the end each must have received the same events on both
 * servers.
 */
async function liveWatches(pair: ServerPair, seed: number): Promise<void> {
  const generator = new Generator(new SeededRandom(seed + 2));
  const { view } = generator;
  const streams = Array.from({ length: LIVE_STREAMS }, () => new StreamPair(pair));
  for (let index = 0; index < LIVE_WRITES; index++) {
    await writeRandomly(pair, generator, `live: seed ${seed} write ${index}`);
    if (index % 6 !== 0) continue;
    // The last stream has no watcher with a future start revision, so it can be synchronized and its watchers cancelled
    // at any time.
    const slot = generator.below(streams.length);
    const stream = streams[slot] as StreamPair;
    const isLast = slot === streams.length - 1;
    const form = generator.below(10);
    const start =
      form < 3 ? 0 : form < 8 || isLast ? 1 + generator.below(view.revision) : view.revision + generator.below(6);
    const id = await stream.create(randomSpec(generator, start));
    if (isLast && id !== undefined && generator.chance(50)) {
      await stream.sync(view.revision);
      await stream.cancelWatcher(id);
    }
  }
  for (let index = 0; index < 10; index++) {
    await pair.unary('live: last writes', 'KV.Put', { key: bytes('a'), value: bytes(`last ${index}`) });
    view.revision++;
  }
  for (const [index, stream] of streams.entries()) {
    await stream.sync(view.revision);
    stream.compare(pair, `live: seed ${seed} stream ${index}`);
    stream.close();
  }
}

/** Compares every response of a watch while there are no writes: batches, header revisions and fragments. */
async function compareResponses(pair: ServerPair, name: string, request: Message, revision: number): Promise<void> {
  const transcripts = await pair.both(async (connection) => {
    const call = connection.duplex('Watch.Watch');
    const id = await createWatcher(call, request);
    const canceled = (): boolean => call.received.some((message) => message.canceled === true);
    const requests = Date.now();
    if (id !== undefined && Number(request.start_revision) <= revision) {
      while (!canceled() && Date.now() - requests < WAIT_MS) {
        call.send({ progress_request: {} });
        if (await call.until(() => call.received.some((message) => message.watch_id === '-1') || canceled(), 100))
          break;
      }
    }
    call.cancel();
    // The number of progress requests differs.
    const seen = call.received.filter((message) => message.watch_id !== '-1' || message.created === true);
    const sizes = seen.map((message) => `${(message.events as Message[]).length} events`);
    return `${sizes.join(', ')}\n${withHeadersBeforeNextEvents(seen)
      .map((message) => canonicalMessage(message))
      .join('\n')}`;
  });
  pair.check(name, transcripts.reference, transcripts.underTest, canonicalMessage(request));
}

/** Compares watches after a compaction, from every start revision around it. */
async function historyWatches(pair: ServerPair, seed: number): Promise<void> {
  const generator = new Generator(new SeededRandom(seed + 3));
  const { view } = generator;
  for (let index = 0; index < 300; index++) {
    await writeRandomly(pair, generator, `history: seed ${seed} write ${index}`);
  }
  const compacted = Math.floor(view.revision * 0.4);
  await pair.unary('history: compact', 'KV.Compact', { revision: compacted, physical: true });
  const { revision } = view;
  const starts = [1, compacted - 1, compacted, compacted + 1, compacted + 2, revision, revision + 1, revision + 5];
  const requests: Message[] = starts.flatMap((start_revision) => [
    { ...ALL_KEYS, start_revision },
    { ...ALL_KEYS, start_revision, prev_kv: true },
  ]);
  for (let index = 0; index < 60; index++) {
    const start = compacted + generator.below(view.revision - compacted + 1);
    requests.push({ ...randomSpec(generator, start) });
  }
  for (let at = 0; at < requests.length; at += 10) {
    const compare = (request: Message, index: number) =>
      compareResponses(pair, `history: seed ${seed} watch ${at + index}`, request, revision);
    await Promise.all(requests.slice(at, at + 10).map(compare));
  }
}

const BATCH_WRITES = 2300;

/** Compares watches that are more than a thousand revisions behind, which receive batches of a thousand. */
async function batchedHistory(pair: ServerPair): Promise<void> {
  await pair.both(async (connection) => {
    for (let at = 0; at < BATCH_WRITES; at += 100) {
      await Promise.all(
        Array.from({ length: 100 }, () => connection.unary('KV.Put', { key: bytes('same'), value: bytes('v') })),
      );
    }
  });
  const revision = BATCH_WRITES + 1;
  for (const start_revision of [1, 2, 3, 1302, 1303, 2301]) {
    const request = { key: bytes('same'), start_revision };
    await compareResponses(pair, `batches: start ${start_revision}`, request, revision);
    await compareResponses(pair, `batches: start ${start_revision}, filtered`, { ...request, filters: [0] }, revision);
  }
}

/** The maximum size of a fragment, unless it has a single event. */
const FRAGMENT_BYTES_MAX = 1572864 + 512 * 1024;

function eventBytes(message: Message): number {
  return (message.events as Message[]).reduce((sum, event) => {
    const previous = event.prev_kv as Message | null;
    const values = [(event.kv as Message).value as Buffer, (previous?.value as Buffer | undefined) ?? Buffer.alloc(0)];
    return sum + values.reduce((total, value) => total + value.length, 0);
  }, 0);
}

/**
 * Compares watches of large histories. Responses may be split between revisions in any way, but their events and the
 * ends of fragments must be equal.
 */
async function largeWatch(pair: ServerPair, name: string, spec: WatchSpec, revision: number): Promise<void> {
  const transcripts = await pair.both(async (connection) => {
    const call = connection.duplex('Watch.Watch');
    const id = (await createWatcher(call, { ...spec })) ?? 'rejected';
    await syncWatchers(call, revision);
    call.cancel();
    const large = call.received.filter(
      (message) => (message.events as Message[]).length > 1 && eventBytes(message) > FRAGMENT_BYTES_MAX,
    );
    const transcript = transcribe(call.received, new Map([[id, spec]]));
    const oversized = spec.fragment && large.length > 0 ? [`${large.length} responses above the limit`] : [];
    const cut = spec.fragment ? '' : call.received.some((message) => message.fragment === true) ? 'fragments' : '';
    return { ...transcript, problems: [...transcript.problems, ...oversized, ...(cut === '' ? [] : [cut])] };
  });
  const { reference, underTest } = transcripts;
  pair.check(`${name}: created`, reference.control, underTest.control);
  pair.check(`${name}: events`, reference.events, underTest.events);
  pair.check(`${name}: guarantees`, reference.problems.join('\n'), underTest.problems.join('\n'));
}

/** Compares responses above the message limit, whole and in fragments. */
async function fragments(pair: ServerPair): Promise<void> {
  for (let revision = 0; revision < 6; revision++) {
    const success = Array.from({ length: 10 }, (_, index) => ({
      request_put: {
        key: bytes(`big/${index}`),
        value: Buffer.alloc(120_000 + revision * 999 + index * 77, 97 + index),
      },
    }));
    await pair.unary(`fragments: txn ${revision}`, 'KV.Txn', { success });
  }
  const big = { key: bytes('big/'), range_end: bytes('big0'), filters: [] };
  for (const fragment of [false, true]) {
    for (const prev_kv of [false, true]) {
      for (const start_revision of [1, 4, 7]) {
        const spec = { ...big, start_revision, fragment, prev_kv };
        await largeWatch(pair, `fragments: ${JSON.stringify({ start_revision, fragment, prev_kv })}`, spec, 7);
      }
    }
  }
  // New events must be sent in the same way: one response per revision, whole or in fragments.
  const stream = new StreamPair(pair);
  await stream.create({ ...big, start_revision: 0, prev_kv: true, fragment: true });
  await pair.unary('fragments: delete all', 'KV.DeleteRange', { key: big.key, range_end: big.range_end });
  await stream.sync(8);
  stream.compare(pair, 'fragments: live');
  stream.close();
}

/** Compares requests on one stream, whose responses must have the same order and content. */
async function watchErrors(pair: ServerPair): Promise<void> {
  await pair.unary('errors: put', 'KV.Put', { key: bytes('a'), value: bytes('1') });
  const requests: readonly Message[] = [
    { create_request: { key: bytes('a') } },
    { create_request: { key: bytes('a'), start_revision: -1 } },
    { create_request: { key: bytes('b'), range_end: bytes('a') } },
    { create_request: { key: bytes('b'), range_end: bytes('b') } },
    { create_request: { key: bytes('a'), range_end: OPEN_END } },
    { create_request: { key: bytes('a'), watch_id: 7 } },
    { create_request: { key: bytes('a'), watch_id: 7 } },
    { create_request: { key: bytes('a'), watch_id: -3 } },
    { create_request: { key: bytes('') } },
    { cancel_request: { watch_id: 4711 } },
    { cancel_request: { watch_id: 7 } },
    { create_request: { key: bytes('a'), watch_id: 7 } },
    {},
    { cancel_request: { watch_id: 0 } },
    { cancel_request: { watch_id: 0 } },
    { create_request: { key: bytes('z') } },
    { progress_request: {} },
  ];
  await pair.compare('errors: one stream', async (connection) => {
    const call = connection.duplex('Watch.Watch');
    const lines: string[] = [];
    for (const request of requests) {
      const before = call.received.length;
      call.send(request);
      await call.until(() => call.received.length > before, 400);
      const newMessages = call.received.slice(before).map((message) => canonicalMessage(message).replaceAll('\n', ''));
      lines.push(`${canonicalMessage(request).replaceAll('\n', '')}\n  => ${newMessages.join('\n  => ') || 'nothing'}`);
    }
    call.halfClose();
    const before = call.received.length;
    await connection.unary('KV.Put', { key: bytes('z'), value: bytes('after half-close') });
    // Two watchers receive the event: that of z, and the one from a to the end.
    await call.until(() => call.received.length >= before + 2, WAIT_MS);
    const after = call.received.slice(before).map((message) => canonicalMessage(message, ['watch_id']));
    lines.push('after half-close', ...after.sort());
    call.cancel();
    return lines.join('\n');
  });
  await pair.compare('errors: progress without watchers', async (connection) => {
    const call = connection.duplex('Watch.Watch');
    call.send({ progress_request: {} });
    const hasResponse = await call.until(() => call.received.length > 0, 500);
    call.cancel();
    return hasResponse ? 'response' : 'no response';
  });
}

const PROGRESS_INTERVAL_MS = 200;

async function countProgress(connection: Connection, request: Message): Promise<string> {
  const call = connection.duplex('Watch.Watch');
  await createWatcher(call, request);
  await sleep(PROGRESS_INTERVAL_MS * 6);
  call.cancel();
  const notices = call.received.filter(
    (message) => message.created === false && (message.events as Message[]).length === 0,
  );
  const revisions = new Set(notices.map((message) => (message.header as Message).revision));
  // The timers of the servers are not synchronized, so only "none" and "several" are distinguished.
  return notices.length === 0
    ? 'none'
    : `${notices.length >= 3 ? 'several' : 'few'} at revision ${[...revisions].join()}`;
}

async function progressNotices(pair: ServerPair): Promise<void> {
  await pair.unary('progress: put', 'KV.Put', { key: bytes('a'), value: bytes('1') });
  const requests: readonly Message[] = [
    { key: bytes('b'), progress_notify: true },
    { key: bytes('b') },
    { key: bytes('b'), progress_notify: true, start_revision: 50 },
    { key: bytes('b'), progress_notify: true, start_revision: 1 },
  ];
  await Promise.all(
    requests.map(async (request, index) => {
      const count = (connection: Connection) => countProgress(connection, request);
      await pair.compare(`progress: notices ${index}`, count, canonicalMessage(request));
    }),
  );
}

export async function runWatchSuite(options: Options, report: Report): Promise<void> {
  const directory = scratchDir('watch');
  const part = (name: string, args: readonly string[], body: (pair: ServerPair) => Promise<void>): Promise<void> =>
    runPart(`watch ${name}`, options, report, directory, args, body);
  await part('live', [], (pair) => liveWatches(pair, options.seed));
  await part('history', [], (pair) => historyWatches(pair, options.seed));
  await part('batches', [], batchedHistory);
  await part('fragments', [], fragments);
  await part('errors', [], watchErrors);
  await part('progress', [`--watch-progress-notify-interval=${PROGRESS_INTERVAL_MS}ms`], progressNotices);
}
