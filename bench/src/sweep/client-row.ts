import { setImmediate } from 'node:timers/promises';
import { type Client, connect } from '@quorate/client';
import type { Operation, Row } from './row.ts';
import type { Scene } from './scene.ts';

/** A row of the client. `covers` has names as in the reference, such as `KeySpace.put`. */
export interface ClientRow extends Pick<Row, 'name' | 'covers' | 'size' | 'shape'> {
  setUp(client: Client, scene: Scene): Promise<Operation> | Operation;
}

const timeoutMs = 100_000;
const startsPerTurn = 50;

export const connectTo = ({ server }: Scene): Client => connect(server.url, { timeoutMs });

export const toRow = (row: ClientRow): Row => ({
  ...row,
  name: `client: ${row.name}`,
  subject: 'client',
  setUp: (scene) => row.setUp(scene.cleanup.add(connectTo(scene)), scene),
});

/** Names methods of a class or of a constant, for `covers`. */
export const methodsOf = (owner: string, ...names: string[]): string[] => names.map((name) => `${owner}.${name}`);

/** Starts all calls without waiting for their results. It pauses, so that only the client can block the event loop. */
export async function burst<Result>(count: number, start: (i: number) => Promise<Result>): Promise<Result[]> {
  const calls: Promise<Result>[] = [];
  for (let i = 0; i < count; i++) {
    const call = start(i);
    // The failure is reported below, after the pauses.
    call.catch(() => {});
    if (calls.push(call) % startsPerTurn === 0) await setImmediate();
  }
  return Promise.all(calls);
}
