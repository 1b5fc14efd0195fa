import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InvalidValueError } from '../errors.ts';
import { edits } from '../testing/edit-table.ts';
import { updateValue } from '../testing/update-value.ts';

for (const { name, schema, stored, change, expected } of edits) {
  test(`update ${expected === undefined ? 'refuses' : 'stores'} this edit: ${name}`, async () => {
    if (expected === undefined) await assert.rejects(updateValue(schema, stored, change), InvalidValueError);
    else assert.deepEqual(await updateValue(schema, stored, change), expected);
  });
}
