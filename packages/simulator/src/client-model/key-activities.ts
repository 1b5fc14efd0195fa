import { nextBelow } from '@quorate/base';
import { type KeyValue, op, UnknownOutcomeError } from '@quorate/client';
import { chance } from '@quorate/simulated-io';
import { dataPrefix, describeEntries } from './change-log.ts';
import type { Program } from './program.ts';

export const counterKey = 'counter';

const drawKey = ({ random }: Program) => `${dataPrefix}${nextBelow(random, 6)}`;

/**
 * A write is applied once if it succeeds, at most once if its outcome is unknown, and otherwise never.
 * @returns its revision
 */
export async function put(program: Program): Promise<number> {
  const { model, client } = program;
  const value = program.nextValue();
  const expect = (...allowed: number[]) =>
    model.finalChecks.push(() => {
      const times = new Set(model.logs.flatMap(({ changes }) => changes.filter((one) => one.value === value))).size;
      model.check('write-once', allowed.includes(times), `the put of ${value} was applied ${times} times`);
    });
  try {
    const { revision } = await client.put(drawKey(program), value);
    expect(1);
    return revision;
  } catch (error) {
    expect(0, error instanceof UnknownOutcomeError ? 1 : 0);
    throw error;
  }
}

/**
 * Makes several changes at once, so that a response of a watch has several revisions, and a revision several events.
 */
export async function writeBurst(program: Program): Promise<void> {
  const { client, random } = program;
  const key = drawKey(program);
  await Promise.all([
    put(program),
    client
      .transaction()
      .do(op.put(`${key}a`, program.nextValue()))
      .do(op.put(`${key}b`, program.nextValue()))
      .commit(),
    chance(random, 0.5) ? client.delete({ prefix: drawKey(program) }) : put(program),
  ]);
}

export async function increment({ client }: Program): Promise<void> {
  await Promise.all([1, 2].map(() => client.update(counterKey, (value = '0') => String(Number(value) + 1))));
}

/** All pages of a range have the same revision. */
export async function readRange(program: Program): Promise<void> {
  const { model, client } = program;
  const { log } = model;
  const range = client.range({ prefix: dataPrefix }, { pageSize: 4 });
  const entries: KeyValue[] = [];
  for await (const entry of range) {
    entries.push(entry);
    await program.pause(10);
  }
  if (log === model.log) model.checkState('range', range.revision, describeEntries(entries));
}
