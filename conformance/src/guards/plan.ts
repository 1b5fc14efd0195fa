import { createHash } from 'node:crypto';
import { SeededRandom } from '@quorate/base';
import { RandomChoices } from '../support/random-choices.ts';
import { dataKinds } from './data-kinds.ts';
import { httpKinds } from './http-kinds.ts';
import { methodKinds } from './method-kinds.ts';
import type { RequestKind } from './request-kind.ts';

/** A pass begins with these families, so that even the short form on a slow machine sends them. */
const FIRST_FAMILIES = ['nested ranges', 'empty operations in JSON', 'labels from a header'];
const isFirst = ({ kind }: Case): boolean => FIRST_FAMILIES.includes(kind.family);

export interface Case {
  readonly name: string;
  readonly kind: RequestKind;
  readonly hasCredentials: boolean;
  readonly seed: number;
}

/** Returns random choices that depend only on the seed and the name, so that a filter does not change a request. */
export function randomFor(seed: number, name: string): RandomChoices {
  return new RandomChoices(new SeededRandom(createHash('sha256').update(`${seed} ${name}`).digest().readUInt32BE()));
}

/**
 * Returns the cases that match the filter, in passes. A pass has one case of each family that has cases left, so a run
 * that ends early has still seen all families.
 */
export function planPasses(seed: number, filter: string): Case[][] {
  const families = new Map<string, Case[]>();
  for (const kind of [...dataKinds, ...httpKinds, ...methodKinds]) {
    for (const hasCredentials of [false, true]) {
      const caller = hasCredentials ? 'as a user' : 'without credentials';
      const name = [kind.family, kind.target, caller].filter((part) => part !== '').join(' ');
      if (!name.includes(filter)) continue;
      // The first pass sends a family of one kind as both callers.
      const key = kind.target === '' ? name : kind.family;
      families.set(key, [...(families.get(key) ?? []), { name, kind, hasCredentials, seed }]);
    }
  }
  const random = randomFor(seed, 'order');
  const passes: Case[][] = [];
  for (let left = [...families.values()]; left.length > 0; left = left.filter((cases) => cases.length > 0)) {
    const pass: Case[] = [];
    for (const cases of left)
      pass.splice(random.below(pass.length + 1), 0, ...cases.splice(random.below(cases.length), 1));
    passes.push([...pass.filter(isFirst), ...pass.filter((next) => !isFirst(next))]);
  }
  return passes;
}
