import { utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { beginUpdate, json, runUpdate, type StandardSchema } from '../keys/codecs.ts';
import type { Any } from './random-schemas.ts';

type Change = (value: Any) => unknown;

/** Runs an update without a cluster. Returns the result of the function that counts, and the stored value. */
export async function runWithSchema(schema: StandardSchema<Any>, stored: unknown, change: Change, tick = () => {}) {
  const bytes = stored === undefined ? undefined : utf8ToBytes(JSON.stringify(stored));
  const calls = { change: async (value: unknown) => await change(value), whenClockHasTicked: async () => tick() };
  const { value, encoded } = await runUpdate(beginUpdate(json(schema), bytes), calls);
  return { value, stored: JSON.parse(utf8FromBytes(encoded)) };
}

/** Returns the value that an update stores. */
export const updateValue = async (schema: StandardSchema<Any>, stored: unknown, change: Change): Promise<Any> =>
  (await runWithSchema(schema, stored, change)).stored;
