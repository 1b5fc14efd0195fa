import { nextBelow, type Random } from '@quorate/base';
import { sleep } from '@quorate/harness';
import type { Message } from '../grpc/services.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import type { WriteRecorder } from './write-recorder.ts';

/**
 * A key with increasing numbers that one client writes, one at a time, until a write fails. The failed write may still
 * take effect later, so the register gets no further writes. A linearizable read returns at least the last value that
 * was acknowledged, or returned by a completed read, before it began, and at most the last value that was sent.
 */
export class Register {
  readonly key: string;
  sent = 0;
  acknowledged = 0;
  private seen = 0;

  constructor(key: string) {
    this.key = key;
  }

  /** Returns the smallest value that a new read may return. */
  minimum(): number {
    return Math.max(this.acknowledged, this.seen);
  }

  /** Checks the value of a read; 0 means that the key does not exist. */
  check(minimum: number, found: number): string | undefined {
    this.seen = Math.max(this.seen, found);
    if (found < minimum) return `${this.key} is ${found}: stale, ${minimum} existed before the read began`;
    if (found > this.sent) return `${this.key} is ${found}, but only ${this.sent} writes were sent`;
    return undefined;
  }
}

/** The registers for the readers: the current one of every client, and some earlier ones. */
export class Registers {
  private readonly registers: Register[] = [];
  private static readonly max = 30;

  open(key: string): Register {
    const register = new Register(key);
    this.registers.push(register);
    if (this.registers.length > Registers.max) this.registers.shift();
    return register;
  }

  pick(random: Random): Register | undefined {
    return this.registers[nextBelow(random, this.registers.length)];
  }
}

export interface ReadCounts {
  succeeded: number;
  failed: number;
  stale: number;
}

const READ_TIMEOUT_MS = 2500;
const PAUSE_MS = 8;
const PAUSE_AFTER_FAILURE_MS = 60;

/** Writes to one register after the other. */
export async function writeRegisters(
  name: string,
  registers: Registers,
  recorder: WriteRecorder,
  random: Random,
  members: () => readonly ClusterMember[],
  stop: () => boolean,
): Promise<void> {
  let generation = 0;
  let register = registers.open(`r/${name}/${generation}`);
  while (!stop()) {
    const open = members();
    const member = open[nextBelow(random, open.length)];
    if (member === undefined) throw new Error('no member to write to');
    const value = String(++register.sent);
    const result = await recorder.send(member.connection, name, [{ key: register.key, value }]);
    if (result.ok) {
      register.acknowledged = register.sent;
      await sleep(nextBelow(random, PAUSE_MS));
    } else {
      register = registers.open(`r/${name}/${++generation}`);
      await sleep(nextBelow(random, PAUSE_AFTER_FAILURE_MS));
    }
  }
}

/** Reads registers on one member. A stale linearizable read is a problem; stale serializable reads are only counted. */
export async function readRegisters(
  member: ClusterMember,
  serializable: boolean,
  registers: Registers,
  random: Random,
  counts: ReadCounts,
  problems: string[],
  stop: () => boolean,
): Promise<void> {
  while (!stop()) {
    const register = registers.pick(random);
    if (register === undefined) throw new Error('no register to read');
    const minimum = register.minimum();
    const result = await member.call('KV.Range', { key: Buffer.from(register.key), serializable }, READ_TIMEOUT_MS);
    if (!result.ok) {
      counts.failed++;
      await sleep(nextBelow(random, PAUSE_AFTER_FAILURE_MS));
      continue;
    }
    counts.succeeded++;
    const [kv] = result.message.kvs as Message[];
    const found = kv === undefined ? 0 : Number((kv.value as Buffer).toString());
    if (serializable) {
      if (found < minimum) counts.stale++;
    } else {
      const problem = register.check(minimum, found);
      if (problem !== undefined) problems.push(`read at ${member.name}: ${problem}`);
    }
    await sleep(nextBelow(random, PAUSE_MS));
  }
}
