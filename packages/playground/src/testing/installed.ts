// Tests the page of an installed package in Chromium. `npm run package` runs this file with the path of the installed
// command.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { gzipSync } from 'node:zlib';
import { assertAccessible, assertFits } from '@quorate/dashboard/testing';
import { scratchDir, skipWithout } from '@quorate/harness';
import { runSteps } from '@quorate/simulated-io/node';
import type { Page } from 'playwright-core';
import { Run, traceOf } from '../cluster/run.ts';
import { lessons } from '../lessons/index.ts';
import { perform } from '../lessons/perform.ts';
import { decodeReplay, encodeReplay, replayOf } from '../link.ts';
import { randomRun } from './random-run.ts';
import { press, type ServedPlayground, servePlayground, settled, traceOfPage } from './served-playground.ts';

const command = process.argv[2] ?? '';
const served = await servePlayground([process.execPath, command]);
const playground = served as ServedPlayground;
const options = { skip: served === undefined && skipWithout({ found: false, reason: 'no Chromium on PATH' }) };
after(() => served?.stop());

const textOf = async (page: Page, selector: string) => (await page.locator(selector).textContent()) ?? '';

/** The lessons take turns in the widths and colours. */
const looks = [{}, { colorScheme: 'dark' }, { viewport: { width: 320, height: 700 } }] as const;

for (const [i, lesson] of lessons.entries()) {
  test(`the lesson "${lesson.title}" runs as in Node.js, and passes axe`, options, async () => {
    const { run, stops } = await perform(runSteps, lesson);
    const check = async (page: Page) => {
      for (const [scene, { text }] of lesson.scenes.entries()) {
        await press(page, scene === 0 ? 'Begin' : 'Next');
        assert.equal(await textOf(page, '.scene'), text.replaceAll('`', ''));
        assert.equal(await page.getByRole('slider').inputValue(), String(stops[scene + 1]));
        await assertFits(page);
        if (scene === 2 || scene === lesson.scenes.length - 1) await assertAccessible(page);
      }
      assert.equal(await traceOfPage(page), traceOf(run.frames));
    };
    await playground.withPage(`#lesson=${lesson.id}`, check, looks[i % looks.length]);
  });
}

test('the same seed and actions give the same trace in Node.js and in the browser', options, async () => {
  for (const seed of [6, 9, 11]) {
    const run = await randomRun(seed, 120);
    await playground.withPage(`#run=${encodeReplay(replayOf(run, run.frames.length - 1))}`, async (page) => {
      assert.equal(await textOf(page, '.status'), 'Replaying the run…');
      assert.equal(await traceOfPage(page), traceOf(run.frames));
      await assertAccessible(page);
    });
  }
});

test('the controls take their actions, and the copied link replays them in Node.js', options, async () => {
  const use = async (page: Page) => {
    const takes = async (button: string, expected: RegExp, isPlayed = true) => {
      await press(page, button);
      assert.match(await textOf(page, '.sentence'), expected, button);
      // A step ends with this notice when the cluster has nothing more to do.
      while (isPlayed && !(await textOf(page, '.status')).includes('Two seconds have passed')) {
        await page.locator('body').press('ArrowRight');
        await settled(page);
      }
    };
    const select = (id: number) => press(page, new RegExp(`^n${id} \\S+ term`));
    await select(1);
    await takes('Write', /n1 queues a client's write x=1/, false);
    while ((await page.locator('.flight:not(.heartbeat)').count()) === 0) await press(page, 'Step');
    await press(page, 'App from n1 to n2');
    assert.match(await textOf(page, '.message-card dl'), /entries5 \(term 2, x=1\)/);
    await takes('Delay 150 ms', /delays the MsgApp from n1 to n2/, false);
    await takes('Drop', /drops the MsgApp from n1 to n2/);
    await select(2);
    await takes('Read locally', /n2 answers a local read with x=1/, false);
    await takes('Compact', /n2 keeps only the entries after index 5/, false);
    await takes('Stall disk', /disk of n2 stalls/, false);
    await takes('Resume disk', /disk of n2 works again/, false);
    await takes('Cut off', /separates n2/, false);
    await takes('Reconnect', /reach each other/, false);
    await takes('Crash', /n2 crashes/, false);
    await takes('Restart', /n2 restarts/, false);
    await takes('Read', /n2 queues a client's read/, false);
    await takes('Time out', /n2 is made to time out/, false);
    await takes('Make leader', /n1 accepts no more proposals/, false);
    await takes('Add a learner', /n1 drops the change/, false);
    await page.locator('.parts select').nth(2).selectOption('no member');
    await takes('Change members', /n1 drops the change/, false);
    await page.getByLabel('PreVote').click();
    await settled(page);
    assert.match(await textOf(page, '.sentence'), /PreVote off and CheckQuorum on/);
    await press(page, 'Back');
    await takes('Write', /write x=2/, false);
    await press(page, 'Copy link');
    const link = await page.evaluate(() => navigator.clipboard.readText());
    const { settings, actions, end } = decodeReplay(link.replace(/^.*#run=/, ''));
    assert.ok(!actions.some(({ action }) => action.kind === 'options'), 'the write has replaced the later action');
    assert.equal(await traceOfPage(page), traceOf((await Run.replay(runSteps, settings, actions, end)).frames));
  };
  await playground.withPage('#lesson=put', use, { permissions: ['clipboard-read', 'clipboard-write'] });
});

test('with motion, a scene plays up to its end, and the keyboard plays and pauses', options, async () => {
  const use = async (page: Page) => {
    const places = await page.evaluateHandle(() => {
      const seen = new Set<string | undefined>();
      const note = () => seen.add(document.querySelector<HTMLElement>('.flight:not(.heartbeat)')?.style.top);
      new MutationObserver(note).observe(document.body, { subtree: true, attributes: true });
      return seen;
    });
    await page.keyboard.press('Shift+ArrowRight');
    await page.locator('.sentence', { hasText: 'n2 sends MsgAppResp to n1' }).waitFor();
    await page.getByRole('button', { name: 'Next' }).waitFor();
    assert.ok((await places.evaluate(({ size }) => size)) > 4, 'the message has moved');
    await page.getByRole('link', { name: 'Free play' }).click();
    await page.getByLabel('Speed').selectOption('Real time');
    await page.locator('.node.leader').waitFor();
    await page.locator('body').click({ position: { x: 1, y: 1 } });
    await page.keyboard.press('Space');
    await page.getByRole('button', { name: 'Play' }).waitFor();
  };
  await playground.withPage('#lesson=put/3', use, { reducedMotion: 'no-preference' });
});

test('a chosen node stays chosen, and a reload between two scenes stays in the lesson', options, async () => {
  await playground.withPage('#lesson=put/3', async (page) => {
    await press(page, /^n3 follower/);
    await press(page, 'Step');
    assert.deepEqual(
      [await textOf(page, '.node-card h2'), await textOf(page, '.ready-card h2')],
      ['Node n3', 'Ready of n1'],
    );
    const sentence = await textOf(page, '.sentence');
    await page.waitForURL(/#lesson=put@\d+$/);
    await page.reload();
    await settled(page);
    assert.deepEqual([await textOf(page, '.scene-count'), await textOf(page, '.sentence')], ['4 of 7', sentence]);
  });
});

test('a link whose run now has other steps gets a message', options, async () => {
  const replay = replayOf(await randomRun(2, 5), 0);
  await playground.withPage(`#run=${encodeReplay({ ...replay, fingerprint: 0 })}`, async (page) => {
    assert.match(await textOf(page, '.status'), /made by another release/);
  });
});

test('a damaged or oversized link gets a message, and the page still works', options, async () => {
  const links = { 'run=abc.123': /damaged/, [`run=${'a'.repeat(100_000)}`]: /too long/, 'lesson=<b>': /does not have/ };
  for (const [hash, expected] of Object.entries(links)) {
    await playground.withPage(`#${hash}`, async (page) => {
      assert.match(await textOf(page, '[role=alert]'), expected);
      await press(page, 'Begin');
      assert.match(await textOf(page, '.source'), /^bootstrap/);
      await page.waitForURL(/#lesson=first-start\/1$/);
    });
  }
});

test(
  '--out writes a page of under 300 KB that works without a server, and replaces no other page',
  options,
  async () => {
    const folder = scratchDir('playground');
    const write = () => spawnSync(process.execPath, [command, 'playground', '--out', folder], { encoding: 'utf8' });
    assert.deepEqual([write().status, write().status], [0, 0]);
    const bytes = readdirSync(folder).reduce((sum, name) => sum + gzipSync(readFileSync(join(folder, name))).length, 0);
    assert.ok(bytes < 300_000, `${bytes} bytes`);
    const index = join(folder, 'index.html');
    const check = async (page: Page) => assert.match(await textOf(page, '.sentence'), /n2 sends MsgProp/);
    await playground.withPage('#lesson=put/1', check, {}, pathToFileURL(index).href);
    writeFileSync(index, 'mine');
    assert.match(write().stderr, /belongs to another page/);
    assert.equal(readFileSync(index, 'utf8'), 'mine');
  },
);
