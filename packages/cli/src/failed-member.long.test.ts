import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { launch, prepareServer } from '@quorate/harness';

test('the command logs the failure of its member in one line, and exits at once with the code 1', async () => {
  const options = await prepareServer('quorate');
  const { child } = await launch(options);
  rmSync(options.dataDir, { recursive: true });
  assert.equal(await child.exited, 1);
  const lines = child.log.trimEnd().split('\n');
  assert.match(lines.at(-1) ?? '', /the member stops because it cannot go on.*was deleted/);
  assert.doesNotMatch(child.log, /closing etcd server|the member has stopped/);
});
