// Schemas, values and helpers that several kinds of edits share.
import { z } from 'zod';
import type { Any } from '../random-schemas.ts';

export const grant = z.object({ user: z.string(), role: z.string() });
export const grants = z.array(grant);
export const [ann, bob, eve] = [
  { user: 'ann', role: 'reader', note: 'new' },
  { user: 'bob', role: 'admin', expires: 2030 },
  { user: 'eve', role: 'guest' },
];
export const [bobSeen, annSeen] = [grant.parse(bob), grant.parse(ann)];
export const bobReads = { user: 'bob', role: 'reader' };
export const counter = z.object({ count: z.number() });
export const counted = { count: 1, by: 'ann' };
export const database = z.object({ host: z.string(), port: z.number().default(5432) });
export const replicas = z
  .object({ primary: z.string(), reader: z.string().optional() })
  .transform((one) => ({ ...one, reader: one.reader ?? one.primary }));
export const setHost = (value: Any) => ({ ...value, db: { ...value.db, host: 'b' } });
export const editing = (copy: (value: Any) => Any, edit: (value: Any) => unknown) => (value: Any) => {
  const result = copy(value);
  edit(result);
  return result;
};
export const throughJson = (value: Any) => JSON.parse(JSON.stringify(value));
