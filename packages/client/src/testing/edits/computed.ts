// Edits of values with fields that the schema computes.
import { z } from 'zod';
import { type Edit, rows } from './edit.ts';
import { replicas } from './fixtures.ts';

const linked = z.object({ host: z.string() }).transform((one) => ({ ...one, url: `http://${one.host}` }));

export const computedEdits: readonly Edit[] = [
  ...rows(
    replicas,
    { primary: 'a' },
    ['spread beside a fallback', (one) => ({ ...one, primary: 'b' }), { primary: 'b', reader: 'a' }],
    ['leave a fallback out', () => ({ primary: 'b' }), { primary: 'b' }],
    ['set a fallback', (one) => ({ ...one, reader: 'b' }), { primary: 'a', reader: 'b' }],
  ),
  ...rows(
    linked,
    { host: 'a' },
    ['spread beside a computed field', (one) => ({ ...one, host: 'b' })],
    ['leave a computed field out', () => ({ host: 'b' }), { host: 'b' }],
    ['set a computed field', (one) => ({ ...one, url: 'x' })],
  ),
  ...rows(z.object({ now: replicas, before: z.array(replicas) }), { now: { primary: 'a' }, before: [] }, [
    'keep the former version of an object with a computed field',
    ({ now, before }) => ({ now: { primary: 'b' }, before: [...before, now] }),
    { now: { primary: 'b' }, before: [{ primary: 'a' }] },
  ]),
];
