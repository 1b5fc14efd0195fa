// Measures the time between two animation frames with seven nodes and a write each 100 ms, and the replay of the
// longest run.

import { runSteps } from '@quorate/simulated-io/node';
import type { Page } from 'playwright-core';
import { Run } from '../src/cluster/run.ts';
import { encodeReplay, replayOf } from '../src/link.ts';
import { defaultSettings } from '../src/model/actions.ts';
import { servePlayground } from '../src/testing/served-playground.ts';

const playground = await servePlayground();
if (playground === undefined) throw new Error('no Chromium on the PATH');

async function linkTo(atMs: number) {
  const run = await Run.replay(runSteps, { ...defaultSettings, nodes: 7 }, [], { events: 1e9, atMs });
  return `#run=${encodeReplay(replayOf(run, run.frames.length - 1))}`;
}

/** Runs in the page. */
async function frameIntervalsMs() {
  const write = [...document.querySelectorAll('button')].find(({ textContent }) => textContent === 'Write');
  const times: number[] = [];
  while (times.length < 600) {
    times.push(await new Promise(requestAnimationFrame));
    if (times.length % 6 === 0) write?.click();
  }
  return times
    .slice(1)
    .map((time, i) => time - (times[i] ?? time))
    .sort((a, b) => a - b);
}

try {
  for (const speed of ['Normal', 'Real time']) {
    const measure = async (page: Page) => {
      await page.getByLabel('Speed').selectOption(speed);
      await page.getByRole('button', { name: 'Play', exact: true }).click();
      const intervals = await page.evaluate(frameIntervalsMs);
      const [median, p95] = [0.5, 0.95].map((share) => intervals[Math.floor(share * intervals.length)]?.toFixed(1));
      console.log(`${speed}: ${median} ms between frames, p95 ${p95} ms`);
    };
    await playground.withPage(await linkTo(3000), measure, { reducedMotion: 'no-preference' });
  }
  await playground.withPage(await linkTo(Number.POSITIVE_INFINITY), async (page) => {
    console.log(`the longest run opens in ${Math.round(await page.evaluate(() => performance.now()))} ms`);
  });
} finally {
  await playground.stop();
}
