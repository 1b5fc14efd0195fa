import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PublicApi } from './public-api.mjs';

// For the library that others build on, every member needs a docstring, and every type that it refers to must be
// exported.
for (const { name, isComplete } of [
  { name: 'raft', isComplete: true },
  { name: 'replica', isComplete: false },
  { name: 'client', isComplete: false },
  { name: 'testing', isComplete: false },
]) {
  test(`the exports of ${name} have docstrings`, () => {
    const api = new PublicApi(name);
    try {
      assert.ok(api.exports.size > 0);
      assert.deepEqual(api.undocumented(isComplete), []);
      if (isComplete) assert.deepEqual(api.hiddenTypes(), []);
    } finally {
      api.close();
    }
  });
}

test('an internal export of the main entry works, and is not part of the documented API', async (t) => {
  const api = new PublicApi('server');
  t.after(() => api.close());
  assert.deepEqual(
    ['startQuorate', 'makeConfig', 'goBooleans', 'usageText'].map((name) => api.exports.has(name)),
    [true, true, false, false],
  );
  assert.ok('goBooleans' in (await import('quorate')));
});
