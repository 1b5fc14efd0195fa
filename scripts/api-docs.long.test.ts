import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { compileDeclarations, declarationsOf } from './package/declarations.ts';
import { PublicApi } from './public-api.ts';

before(compileDeclarations);

// For the library that others build on, every member needs a docstring, and every type that it refers to must be
// exported.
for (const { name, isComplete } of [
  { name: 'raft', isComplete: true },
  { name: 'replica', isComplete: false },
  { name: 'client', isComplete: false },
  { name: 'testing', isComplete: false },
]) {
  test(`the exports of ${name} have docstrings`, () => {
    const api = new PublicApi(declarationsOf(`packages/${name}/src/index.ts`));
    try {
      assert.ok(api.exports.size > 0);
      assert.deepEqual(api.undocumented(isComplete), []);
      if (isComplete) assert.deepEqual(api.hiddenTypes(), []);
    } finally {
      api.close();
    }
  });
}
