// Draws schemas of Zod, Valibot and ArkType, and values that fit them.
import { nextBelow, type Random } from '@quorate/base';
import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';

// biome-ignore lint/suspicious/noExplicitAny: the drawn values have many shapes.
export type Any = any;

const plainLeaves = ['number', 'string', 'optional', 'default', 'now', 'unique'] as const;
const convertedLeaves = ['trimmed', 'cents', 'date'] as const;

export interface ObjectShape {
  readonly kind: 'object';
  readonly fields: Readonly<Record<string, Shape>>;
  /**
   * `renamed` stores the field `a` as `old`. In a `union`, the default of `public` depends on `type`. `versioned`
   * migrates the field `id`. `computed` reads the field `c` as `c ?? id`. `loose` shows its unknown fields.
   */
  readonly form: 'plain' | 'loose' | 'frozen' | 'union' | 'renamed' | 'versioned' | 'computed';
}

export type Shape =
  | { readonly kind: (typeof plainLeaves)[number] | (typeof convertedLeaves)[number] }
  | ObjectShape
  | { readonly kind: 'list' | 'sorted' | 'record'; readonly item: ObjectShape };

export const pick = <Item>(random: Random, items: readonly Item[]): Item =>
  items[nextBelow(random, items.length)] as Item;
export const mapFields = <From, To>(fields: Readonly<Record<string, From>>, map: (value: From, name: string) => To) =>
  Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, map(value, name)]));
export const sortById = (items: Any[]): Any[] => items.toSorted((a, b) => a.id - b.id);

/** @param converts the schema may do more than check, strip and give defaults */
export function drawShape(random: Random, converts: boolean, depth = 2, isSorted = false): ObjectShape {
  const field = (): Shape => {
    const kinds = ['object', 'list', 'list', 'record', converts ? 'sorted' : 'list'] as const;
    if (depth === 0 || nextBelow(random, 2) === 0)
      return { kind: pick(random, [...plainLeaves, ...(converts ? convertedLeaves : [])]) };
    const kind = pick(random, kinds);
    const item = drawShape(random, converts, depth - 1, kind === 'sorted');
    return kind === 'object' ? item : { kind, item };
  };
  const forms = converts && !isSorted ? (['renamed', 'versioned', 'computed'] as const) : [];
  const form = pick(random, ['plain', 'plain', 'loose', 'frozen', 'union', ...forms] as const);
  return { kind: 'object', form, fields: { id: { kind: 'number' }, a: field(), b: field() } };
}

/** The values are few, so that objects often look alike. */
export function drawLeaf(random: Random, { kind }: Shape): Any {
  if (kind === 'string') return pick(random, ['x', 'y']);
  if (kind === 'date') return pick(random, ['2020-01-01T00:00:00Z', '2021-01-01T01:00:00+01:00']);
  if (kind === 'trimmed') return pick(random, ['x', ' x', 'y ']);
  if (['optional', 'default', 'now', 'unique'].includes(kind) && nextBelow(random, 2) === 0) return undefined;
  return nextBelow(random, 4);
}

/** @param secret returns the value of a field that the schema does not know */
export function drawStored(random: Random, shape: Shape, secret: () => number | undefined): Any {
  if ('item' in shape) {
    const items = Array.from({ length: nextBelow(random, 4) }, () => drawStored(random, shape.item, secret));
    return shape.kind === 'record' ? Object.fromEntries(items.map((item, i) => [`k${i}`, item])) : items;
  }
  if (shape.kind !== 'object') return drawLeaf(random, shape);
  const { a, ...others } = mapFields(shape.fields, (field) => drawStored(random, field, secret));
  const extra = { union: { type: pick(random, ['draft', 'post']) }, versioned: { version: 1 + nextBelow(random, 2) } }[
    shape.form as string
  ];
  return { ...others, [shape.form === 'renamed' ? 'old' : 'a']: a, ...extra, secret: secret() };
}

const rename = ({ old, ...others }: Any) => ({ ...others, a: old });
const compute = (value: Any) => ({ ...value, c: value.c ?? value.id });
const migrate = (value: Any) => ({ ...value, version: 2, id: value.version === 1 ? value.id * 10 : value.id });

const toEuros = (cents: number) => cents / 100;
const toDate = (text: string) => new Date(text);

/** The defaults that differ between reads. */
export interface Defaults {
  readonly now: () => number;
  readonly unique: () => number;
}

export function zodSchema(shape: Shape, defaults: Defaults): Any {
  if ('item' in shape) {
    const item = zodSchema(shape.item, defaults);
    if (shape.kind === 'record') return z.record(z.string(), item);
    return shape.kind === 'list' ? z.array(item) : z.array(item).transform(sortById);
  }
  if (shape.kind !== 'object')
    return {
      number: () => z.number(),
      string: () => z.string(),
      optional: () => z.number().optional(),
      default: () => z.number().default(3),
      now: () => z.number().default(defaults.now),
      unique: () => z.number().default(defaults.unique),
      date: () => z.string().transform(toDate),
      trimmed: () => z.string().trim(),
      cents: () => z.number().transform(toEuros),
    }[shape.kind]();
  const { a, ...others } = mapFields(shape.fields, (field) => zodSchema(field, defaults));
  const fields = { a, ...others };
  const variant = (name: string) =>
    z.object({ ...fields, type: z.literal(name), public: z.boolean().default(name === 'post') });
  return {
    plain: () => z.object(fields),
    loose: () => z.looseObject(fields),
    frozen: () => z.object(fields).readonly(),
    union: () => z.discriminatedUnion('type', [variant('draft'), variant('post')]),
    renamed: () => z.object({ ...others, old: a }).transform(rename),
    computed: () => z.object({ ...fields, c: z.number().optional() }).transform(compute),
    versioned: () => z.object({ ...fields, version: z.number() }).transform(migrate),
  }[shape.form]();
}

export function valibotSchema(shape: Shape, defaults: Defaults): Any {
  if ('item' in shape) {
    const item = valibotSchema(shape.item, defaults);
    if (shape.kind === 'record') return v.record(v.string(), item);
    return shape.kind === 'list' ? v.array(item) : v.pipe(v.array(item), v.transform(sortById));
  }
  if (shape.kind !== 'object')
    return {
      number: () => v.number(),
      string: () => v.string(),
      optional: () => v.optional(v.number()),
      default: () => v.optional(v.number(), 3),
      now: () => v.optional(v.number(), defaults.now),
      unique: () => v.optional(v.number(), defaults.unique),
      date: () => v.pipe(v.string(), v.transform(toDate)),
      trimmed: () => v.pipe(v.string(), v.trim()),
      cents: () => v.pipe(v.number(), v.transform(toEuros)),
    }[shape.kind]();
  const { a, ...others } = mapFields(shape.fields, (field) => valibotSchema(field, defaults));
  const fields = { a, ...others };
  const variant = (name: string) =>
    v.object({ ...fields, type: v.literal(name), public: v.optional(v.boolean(), name === 'post') });
  return {
    plain: () => v.object(fields),
    loose: () => v.looseObject(fields),
    frozen: () =>
      v.pipe(
        v.object(fields),
        v.transform((one) => Object.freeze(one)),
      ),
    union: () => v.variant('type', [variant('draft'), variant('post')]),
    renamed: () => v.pipe(v.object({ ...others, old: a }), v.transform(rename)),
    computed: () => v.pipe(v.object({ ...fields, c: v.optional(v.number()) }), v.transform(compute)),
    versioned: () => v.pipe(v.object({ ...fields, version: v.number() }), v.transform(migrate)),
  }[shape.form]();
}

export function arkSchema(shape: Shape, defaults: Defaults): Any {
  const define: Any = type;
  if ('item' in shape) {
    const item = arkSchema(shape.item, defaults);
    if (shape.kind === 'record') return define({ '[string]': item });
    return shape.kind === 'list' ? item.array() : item.array().pipe(sortById);
  }
  if (shape.kind !== 'object')
    return {
      number: () => 'number',
      string: () => 'string',
      optional: () => 'number?',
      default: () => 'number = 3',
      now: () => ['number', '=', defaults.now],
      unique: () => ['number', '=', defaults.unique],
      date: () => ['string', '=>', toDate],
      trimmed: () => 'string.trim',
      cents: () => ['number', '=>', toEuros],
    }[shape.kind]();
  const { a, ...others } = mapFields(shape.fields, (field) => arkSchema(field, defaults));
  const object = (more: object) => define({ '+': 'delete', ...others, ...more });
  const variant = (name: string) => object({ a, type: `'${name}'`, public: `boolean = ${name === 'post'}` });
  return {
    plain: () => object({ a }),
    loose: () => define({ a, ...others }),
    frozen: () => object({ a }).pipe((one: object) => Object.freeze({ ...one })),
    union: () => variant('draft').or(variant('post')),
    renamed: () => object({ old: a }).pipe(rename),
    computed: () => object({ a, c: 'number?' }).pipe(compute),
    versioned: () => object({ a, version: 'number' }).pipe(migrate),
  }[shape.form]();
}
