import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InvalidValueError } from '../errors.ts';
import { edits } from '../testing/edit-table.ts';
import { updateValue } from '../testing/update-value.ts';

for (const { name, schema, stored, change, expected, refusal, shorter } of edits) {
  const isRefused = expected === undefined || refusal !== undefined;
  test(`update ${isRefused ? 'refuses' : 'stores'} this edit: ${name}`, async () => {
    if (isRefused) await assert.rejects(updateValue(schema, stored, change), InvalidValueError);
    else assert.deepEqual(await updateValue(schema, stored, change), shorter ?? expected);
  });
}
