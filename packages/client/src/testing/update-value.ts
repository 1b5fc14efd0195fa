import { beginUpdate, json, runUpdate, text } from '../keys/codecs.ts';
import type { StandardSchema } from '../keys/schema.ts';
import type { Any } from './random-schemas.ts';

type Change = (value: Any) => unknown;

/** Runs an update without a cluster, and returns the value that it stores. */
export async function updateValue(schema: StandardSchema<Any>, stored: unknown, change: Change): Promise<Any> {
  const bytes = stored === undefined ? undefined : text.encode(JSON.stringify(stored));
  const calls = { change: async (value: unknown) => await change(value), whenClockHasTicked: async () => {} };
  const { encoded } = await runUpdate(beginUpdate(json(schema), bytes), calls);
  return JSON.parse(text.decode(encoded));
}
