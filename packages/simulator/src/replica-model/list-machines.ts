import { type Clock, delay, type Random } from '@quorate/base';
import type { Machine } from '@quorate/replica';
import { between, chance, pick } from '@quorate/simulated-io';

type Check = (checker: string, holds: boolean, text: string) => void;

/**
 * What a machine has. A machine that keeps its state finds it again after a crash and after the loss of the node's
 * directory.
 */
interface Stored {
  list: number[];
  position: number;
  instance: string;
}

/** Creates machines that list their commands, and checks that all of them agree. */
export class ListMachines {
  /** The commands as the first node has applied them. Each is a new number. */
  readonly log: number[] = [];
  readonly hasPositions: boolean;
  private readonly random: Random;
  private readonly check: Check;
  private readonly keepsState: boolean;
  private readonly restoreMsMax: number;
  /** The first node has begun with these items. */
  private readonly imported: readonly number[];
  /** The version with which each command was applied. */
  private readonly versions: number[] = [];
  private readonly stored = new Map<string, Stored>();
  private readonly installed = new Map<string, number>();
  private released = 1;
  /** An interrupted recovery may have applied the end of a log that a crash has then taken away. */
  isRecovering = false;

  constructor(random: Random, isAlone: boolean, check: Check) {
    const kind = pick(random, ['memory', 'memory', 'file', 'durable', 'durable']);
    this.random = random;
    this.check = check;
    this.keepsState = kind !== 'memory';
    this.hasPositions = kind === 'durable';
    this.restoreMsMax = pick(random, [0, 0, 1_500]);
    this.imported = isAlone && chance(random, 0.7) ? [-1, -2] : [];
    check(`machine in ${kind}`, true, '');
    if (this.imported.length > 0) check('imported data', true, '');
    if (this.restoreMsMax > 0) check('slow restores', true, '');
  }

  /** New nodes get the newest version. */
  versionOf(id: string): number {
    if (!this.installed.has(id)) this.upgrade(id);
    return this.installed.get(id) as number;
  }

  release(): void {
    this.released++;
  }

  upgrade(id: string): void {
    this.installed.set(id, this.released);
  }

  hasOneVersion(hosts: readonly { readonly id: string }[]): boolean {
    return new Set(hosts.map(({ id }) => this.versionOf(id))).size === 1;
  }

  positionOf(id: string): number {
    return this.stored.get(id)?.position ?? 0;
  }

  /** The cluster goes back to a backup. */
  forgetAfter(position: number): void {
    this.log.length = position;
    this.versions.length = position;
  }

  start(id: string, clock: Clock): Machine {
    const { log, versions, check, imported, random } = this;
    const own = this.versionOf(id);
    const state = this.stateAtStart(id);
    return {
      version: own,
      ...(this.hasPositions && { storedPosition: () => state }),
      apply: (command: number, position, version, instance) => {
        if (position > log.length) {
          check('once', !log.includes(command), `${command} is applied twice`);
          log.push(command);
          versions.push(version);
        }
        Object.assign(state, { position, instance });
        const isNext = state.list.push(command) === imported.length + position;
        check('agreement', isNext && log[position - 1] === command, `${id} differs at ${position}`);
        check(
          'version',
          version <= own && versions[position - 1] === version,
          `${id} uses version ${version} at ${position}`,
        );
        return { position };
      },
      snapshot: () => [state.list.slice(0, 10), state.list.slice(10)].values(),
      restore: async (records, { position, instance }) => {
        const list: number[] = [];
        for await (const part of records as AsyncIterable<number[]>) list.push(...part);
        if (this.restoreMsMax > 0 && position > 0) await delay(clock, between(random, 0, this.restoreMsMax));
        Object.assign(state, { list, position, instance });
        if (this.isRecovering && instance.startsWith('recovery-')) {
          this.isRecovering = false;
          if (position < log.length) this.forgetAfter(position);
        }
        // An empty node first restores what its own machine had.
        const isRight = position === 0 || String(list) === String([...imported, ...log.slice(0, position)]);
        check('restore', isRight, `${id} has restored other commands`);
      },
    };
  }

  /** A power loss may take the last commands from the file of a machine. */
  private stateAtStart(id: string): Stored {
    const earlier = this.keepsState ? this.stored.get(id) : undefined;
    const lost = earlier === undefined ? 0 : Math.min(earlier.position, pick(this.random, [0, 0, 3]));
    const state =
      earlier === undefined
        ? { list: id === '1' ? [...this.imported] : [], position: 0, instance: '' }
        : { ...earlier, list: earlier.list.slice(0, earlier.list.length - lost), position: earlier.position - lost };
    this.stored.set(id, state);
    return state;
  }
}
