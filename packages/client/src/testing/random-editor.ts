// Edits the output of a drawn schema as programs do, and remembers where each object comes from.
import { isDeepStrictEqual } from 'node:util';
import { nextBelow, type Random } from '@quorate/base';
import { produce } from 'immer';
import lodash from 'lodash';
import { type Any, drawLeaf, mapFields, type ObjectShape, pick, type Shape } from './random-schemas.ts';

/** These ways of editing leave no doubt about the owner of hidden data. */
export const clearStyles = [
  'assign',
  'spread',
  'rest',
  'immer',
  'structuredClone',
  'cloneDeep',
  'reverse',
  'remove',
] as const;
export const doubtfulStyles = ['add', 'replace', 'template', 'compare', 'rebuild', 'json'] as const;
export type Style = (typeof clearStyles | typeof doubtfulStyles)[number];

/** The object of the function's argument from which an object of the result descends. */
export interface Ancestor {
  readonly secret: number | undefined;
  readonly id: number;
  readonly print: string;
  /** The program has copied the fields one by one, which no client can see. */
  readonly isRebuilt?: boolean;
}

const throughJson = (value: Any): Any => JSON.parse(JSON.stringify(value));
const clones: Partial<Record<Style, (value: Any) => Any>> = {
  structuredClone: (value) => structuredClone(value),
  cloneDeep: (value) => lodash.cloneDeep(value),
  json: throughJson,
};

export class RandomEditor {
  readonly ancestors = new Map<Any, Ancestor | undefined>();
  private readonly random: Random;
  private readonly create: (shape: ObjectShape) => Any;
  private readonly styles: readonly Style[];

  constructor(random: Random, create: (shape: ObjectShape) => Any, styles: readonly Style[]) {
    this.random = random;
    this.create = create;
    this.styles = styles;
  }

  edit(shape: Shape, value: Any): Any {
    const { random } = this;
    if (nextBelow(random, 3) === 0) return value;
    if (shape.kind === 'object') return this.editObject(shape, value);
    if (!('item' in shape)) return nextBelow(random, 2) === 0 ? value : drawLeaf(random, shape);
    const items = this.editItems(shape.item, Object.values(value));
    return shape.kind === 'record' ? Object.fromEntries(items.map((item, i) => [`k${i}`, item])) : items;
  }

  private editObject(shape: ObjectShape, given: Any): Any {
    const style = pick(this.random, this.styles);
    const value = clones[style]?.(given) ?? given;
    if (value !== given) this.inherit(given, value, style === 'json');
    const changes = mapFields(shape.fields, (field, name) => this.edit(field, value[name]));
    const { id: _, ...rest } = value;
    const known = ['type', 'version', 'c'].filter((name) => name in value);
    const copies: Partial<Record<Style, () => Any>> = {
      spread: () => ({ ...value, ...changes }),
      rest: () => ({ ...rest, ...changes }),
      immer: () => produce(value, (draft: Any) => void Object.assign(draft, changes)),
      rebuild: () => ({ ...lodash.pick(value, known), ...changes }),
    };
    const copy = copies[style]?.() ?? Object.assign(Object.isFrozen(value) ? { ...value } : value, changes);
    const ancestor = this.ancestors.get(value);
    this.ancestors.set(copy, style === 'rebuild' && ancestor ? { ...ancestor, isRebuilt: true } : ancestor);
    return copy;
  }

  private inherit(original: Any, copy: Any, isRebuilt: boolean): void {
    if (typeof original !== 'object') return;
    const ancestor = this.ancestors.get(original);
    this.ancestors.set(copy, isRebuilt && ancestor ? { ...ancestor, isRebuilt } : ancestor);
    for (const name of Object.keys(copy)) this.inherit(original[name], copy[name], isRebuilt);
  }

  private editItems(shape: ObjectShape, old: readonly Any[]): Any[] {
    const items = old.map((item) => this.edit(shape, item));
    const at = nextBelow(this.random, items.length);
    const style = pick(this.random, this.styles);
    if (style === 'reverse') items.reverse();
    if (style === 'remove' || style === 'replace') items.splice(at, 1);
    if (style === 'add' || style === 'replace') items.splice(at, 0, this.create(shape));
    if (style === 'template' && items.length > 0) items.push({ ...items[at], id: 9 });
    if (style !== 'compare' || items.length === 0) return items;
    const unwanted = throughJson(items[at]);
    return items.filter((item) => !isDeepStrictEqual(item, unwanted));
  }
}
