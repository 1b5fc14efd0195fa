import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { conformanceDir, run, scratchDir } from '@quorate/harness';
import { dayMs, hourMs, WallClock } from './wall-clock.ts';

test("a jump of the suite's clock reaches Quorate's clock in another process", async () => {
  const clock = new WallClock(join(scratchDir('clock'), 'offset'));
  clock.jump(dayMs);
  const code = "import('@quorate/base/node').then(({ nodeClock }) => console.log(String(nodeClock.wallMs())))";
  const { stdout, stderr } = await run(process.execPath, ['-e', code], { cwd: conformanceDir, env: clock.env });
  assert.ok(Math.abs(Number(stdout) - clock.nowMs()) < hourMs, `${stdout}${stderr}`);
});
