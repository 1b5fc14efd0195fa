import { type Client, connect } from '@quorate/client';
import { launch, prepareServer } from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { fill, LARGE_VALUES } from './data.ts';
import { MemoryCap, mebibytes, SMALL_CAP_BYTES } from './memory-cap.ts';
import { MemorySampler } from './memory-sampler.ts';

export const MANY_KEYS = 'many keys';
/** The manual promises this number of keys of 40 bytes for the cap. */
const KEYS = 400_000;
const PREFIX = 'many/'.padEnd(33, 'k');
const CALL_TIMEOUT_MS = 120_000;

async function deleteAndCompact(client: Client): Promise<number> {
  const { revision } = await client.delete({ prefix: PREFIX });
  let events = 0;
  for await (const _ of client.watch({ prefix: PREFIX }, { fromRevision: revision })) if (++events === KEYS) break;
  await client.delete({ prefix: LARGE_VALUES });
  await client.compact((await client.put('last', '')).revision, { physical: true });
  return events;
}

/** A member gets a small container after it had none. It stores, deletes and compacts as many keys as it may have. */
export async function runManyKeys(options: Options, report: Report): Promise<void> {
  const prepared = await prepareServer(options.serverUnderTest);
  const cap = new MemoryCap('many-keys', SMALL_CAP_BYTES, options.mayUseCgroup);
  let server = await launch(prepared);
  const client = connect(server.endpoint, { timeoutMs: CALL_TIMEOUT_MS });
  const sampler = new MemorySampler(() => server.child.pid ?? 0);
  try {
    await fill(client, LARGE_VALUES, 240, 1_000_000);
    await server.kill();
    sampler.takePeakBytes();
    server = await launch(cap.applyTo(prepared));
    await fill(client, PREFIX, KEYS, 10);
    const events = await deleteAndCompact(client);
    const peakBytes = sampler.takePeakBytes();
    report.note(`${MANY_KEYS}: ${events} keys; memory cap ${cap}; the largest memory was ${mebibytes(peakBytes)}`);
    const problems = peakBytes > SMALL_CAP_BYTES ? [`the member held ${mebibytes(peakBytes)}`] : [];
    report.verdict(`${MANY_KEYS}: a member starts, deletes and compacts in a small container`, problems);
  } finally {
    sampler.stop();
    await Promise.all([client.close(), server.kill()]);
    cap.remove();
  }
}
