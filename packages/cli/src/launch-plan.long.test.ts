import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { bundleDir, run } from '@quorate/harness';
import { containerLimitBytes } from 'quorate/parts';

test('the backup job gets a small young generation where V8 would let it grow, unless it has inherited a descriptor', {
  skip: (process.platform !== 'linux' || containerLimitBytes() < 2 ** 30) && 'this needs Linux and 1 GiB',
}, async () => {
  const script = `const { planLaunch } = require(${JSON.stringify(join(bundleDir, 'launch-plan.cjs'))});
    const options = (command, env = {}) => planLaunch(['backup', command], env, {}).nodeOptions;
    const own = { NODE_OPTIONS: '--max-semi-space-size=32' };
    console.log([options('run'), options('list'), options('run', own)].flat().join());`;
  const optionsWith = async (redirection: string) => {
    const line = `: | "$0" --eval "$1" ${redirection}`;
    return (await run('sh', ['-c', line, process.execPath, script])).stdout;
  };
  assert.equal(await optionsWith(''), '--max-semi-space-size=8\n');
  for (const inherited of ['9<"$0"', '3<&0', '3<&0 8<&0', '3>&1', '4</', '5</dev/zero'])
    assert.equal(await optionsWith(inherited), '\n', inherited);
});
