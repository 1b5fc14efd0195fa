// Tests the page of an installed package in a browser. `npm run package -- --test-runners` runs this file with the path
// of the installed command; without a path, it tests the checkout. With `AXE_SCENES=all`, axe checks every scene.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { gzipSync } from 'node:zlib';
import { assertAccessible, assertFits, quorate } from '@quorate/dashboard/testing';
import { scratchDir, skipWithout } from '@quorate/harness';
import { runSteps } from '@quorate/simulated-io/node';
import type { Page } from 'playwright-core';
import { Run, traceOf } from '../cluster/run.ts';
import { partsOf, phrasesOf } from '../lessons/caption.ts';
import { lessons } from '../lessons/index.ts';
import type { Scene } from '../lessons/lesson.ts';
import { perform } from '../lessons/perform.ts';
import { decodeReplay, encodeReplay, replayOf } from '../link.ts';
import { etcdFunctions } from '../model/etcd-functions.ts';
import type { Frame } from '../model/views.ts';
import { randomRun } from './random-run.ts';
import { press, type ServedPlayground, servePlayground, settled, traceOfPage, windows } from './served-playground.ts';

const command = process.argv[2] === undefined ? [quorate] : [process.execPath, process.argv[2]];
const checksAllScenes = process.env.AXE_SCENES === 'all';
const served = await servePlayground(command);
const playground = served as ServedPlayground;
const options = { skip: served === undefined && skipWithout({ found: false, reason: 'no Chromium on PATH' }) };
after(() => served?.stop());

const textOf = async (page: Page, selector: string) => (await page.locator(selector).textContent()) ?? '';

const stepOf = (page: Page) => page.getByRole('slider').inputValue();

/** Returns the selectors that match no element, or whose first element the user cannot see completely. */
function unseen(page: Page, selectors: readonly string[]): Promise<string[]> {
  const findUnseen = (all: readonly string[]) =>
    all.filter((selector) => {
      const element = document.querySelector(selector);
      if (element === null) return true;
      const { left, right, top, bottom } = element.getBoundingClientRect();
      const isAt = (x: number, y: number) => element.contains(document.elementFromPoint(x, y));
      // The corners are round.
      return !isAt(left + 4, top + 4) || !isAt(right - 4, bottom - 4);
    });
  return page.evaluate(findUnseen, selectors);
}

/** Checks what the reader sees at the end of a scene, on a laptop and on a phone. */
async function checkScene(page: Page, { text, about }: Scene, last: Frame): Promise<void> {
  const caption = phrasesOf(text).map((phrase) => phrase.text.replaceAll('`', ''));
  assert.deepEqual(await page.locator('.caption').allTextContents(), [caption.join('')]);
  assert.ok(!(await textOf(page, 'main')).includes(last.step.text), 'the page has no sentence about the last step');
  const functions = about.step === undefined ? [] : [etcdFunctions.get(about.step)?.name, about.step];
  assert.deepEqual(await page.locator('.source code').allTextContents(), functions);
  const controls = await page.locator('main :is(button, input, select):not(.diagram *, .choice *)').allTextContents();
  assert.match(controls.join(), /^Previous,(Next|Next lesson|Free play),Inspector$/);
  const always = ['.caption', '.next', '.logs-card'];
  const marks = partsOf(text).map((part) => `[data-marked~="${part}"]`);
  const result = last.around.requests.length === 0 ? [] : ['.clients-card li'];
  const expected = [
    { window: windows.phone, selectors: always },
    { window: windows.laptop, selectors: [...always, ...result, ...marks] },
  ];
  // Beginning with the current window saves a layout.
  if (page.viewportSize()?.width === windows.laptop.width) expected.reverse();
  for (const { window, selectors } of expected) {
    await page.setViewportSize(window);
    await settled(page);
    assert.deepEqual(await unseen(page, selectors), [], `hidden at a width of ${window.width}: ${text}`);
    await assertFits(page);
  }
}

/** The lessons take turns in these windows for axe. */
const axeWindows = [windows.laptop, windows.phone, { width: 320, height: 700 }];

/** The stage nightly runs all lessons. Otherwise one lesson runs in each of these windows. */
const shown = process.env.QUORATE_ALL_INPUTS === undefined ? lessons.slice(0, axeWindows.length) : lessons;

for (const [i, lesson] of shown.entries()) {
  test(`the lesson "${lesson.title}" shows its scenes as in Node.js, and passes axe`, options, async () => {
    const { run, stops } = await perform(runSteps, lesson);
    const check = async (page: Page) => {
      for (const [index, scene] of lesson.scenes.entries()) {
        await press(page, 'Next');
        await checkScene(page, scene, run.frames[stops[index + 1] as number] as Frame);
        if (index !== 3 && !checksAllScenes) continue;
        await page.setViewportSize(axeWindows[i % axeWindows.length] ?? windows.laptop);
        await assertAccessible(page);
        await assertFits(page);
      }
      await press(page, 'Inspector');
      assert.equal(await stepOf(page), String(stops.at(-1)));
      await assertAccessible(page);
      assert.equal(await traceOfPage(page), traceOf(run.frames));
    };
    await playground.withPage(`#lesson=${lesson.id}`, check, { colorScheme: i % 2 === 0 ? 'light' : 'dark' });
  });
}

test(
  'three rows show the offsets and the entries of a node, and a joint configuration marks its voters',
  options,
  async () => {
    await playground.withPage('#lesson=unstable/2', async (page) => {
      const [unstable, storage, wal = ''] = await page.locator('.store').allTextContents();
      assert.equal(unstable, 'unstable offset 55 x=1 ');
      assert.equal(storage, 'MemoryStorage offset 01 voter n1 2 voter n2 3 voter n3 4 empty 5 x=1 ');
      assert.match(wal, /^WAL synced to byte [1-9]\d+1 voter n1 .* 4 empty .*5 x=1 unsynced$/s);
      assert.equal(
        await textOf(page, '.loss'),
        'If n1 crashes now, it loses its copy of entry 5. Its commit index goes back to 3.',
      );
      const lefts = await page
        .locator('.store .entry', { hasText: 'x=1' })
        .evaluateAll((cells) => cells.map((cell) => cell.getBoundingClientRect().left));
      assert.deepEqual(lefts, Array(3).fill(lefts[0]), 'the three copies are in one column');
    });
    await playground.withPage('#lesson=slow-disk/4', async (page) => {
      assert.match(await textOf(page, '.ready-card'), /mustSyncfalseThis Ready needs no sync of its own/);
    });
    await playground.withPage('#lesson=members/5', async (page) => {
      const tags = (await page.locator('.node .tags').allTextContents()).map((text) => text.trim());
      assert.deepEqual(tags, ['old new', 'old', 'old', 'new', 'new']);
      assert.deepEqual(await page.locator('.voters-card li').allTextContents(), [
        'old voters n1 has it n2 lacks it n3 lacks it no majority',
        'new voters n1 has it n4 has it n5 has it a majority',
      ]);
    });
  },
);

test("in the inspector, the caption describes each step and names etcd's function", options, async () => {
  await playground.withPage('#lesson=unstable/4', async (page) => {
    await press(page, 'Inspector');
    await press(page, 'Step');
    assert.deepEqual(await page.locator('.caption, .source').allTextContents(), [
      'n1 reports the sync, so raft removes entry 5 from the unstable log.',
      'etcd: unstable.stableTo in log_unstable.go Quorate: Unstable.stableTo in packages/raft/src/log/unstable.ts',
    ]);
    assert.deepEqual(await unseen(page, ['.clients-card li']), []);
    await press(page, 'Close inspector');
    assert.match(await textOf(page, '.caption'), /^The second response/);
    await page.keyboard.press('ArrowRight');
    await page.waitForURL(/#lesson=unstable\/6$/);
  });
});

test('a phone shows the next caption, although the reader has scrolled to another panel', options, async () => {
  const use = async (page: Page) => {
    await page.locator('.progress-card').scrollIntoViewIfNeeded();
    assert.deepEqual(await unseen(page, ['.caption', '.next']), ['.caption']);
    await press(page, 'Next');
    assert.deepEqual(await unseen(page, ['.caption', '.next', '.logs-card']), []);
  };
  await playground.withPage('#lesson=unstable/2', use, { viewport: windows.phone });
});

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
      assert.match(await textOf(page, '.caption'), expected, button);
      // A step ends with this notice when the cluster has nothing more to do.
      while (isPlayed && !(await textOf(page, '.status')).includes('Two seconds have passed')) {
        await page.locator('body').press('ArrowRight');
        await settled(page);
      }
    };
    const select = (id: number) => press(page, new RegExp(`^n${id} \\S+ term`));
    await press(page, 'Inspector');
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
    assert.match(await textOf(page, '.caption'), /PreVote off and CheckQuorum on/);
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
    await page.locator('.slot.moving').first().waitFor();
    assert.match(await textOf(page, '.caption'), /^A follower works in the other order/);
    await page.locator('[data-marked="wal:5"]').waitFor();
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
    await press(page, 'Inspector');
    await press(page, 'Step');
    assert.deepEqual(
      [await textOf(page, '.node-card h2'), await textOf(page, '.ready-card h2')],
      ['Node n3', 'Ready of n1'],
    );
    const sentence = await textOf(page, '.caption');
    await page.waitForURL(/#lesson=put@\d+$/);
    await page.reload();
    await settled(page);
    assert.deepEqual([await textOf(page, '.scene-count'), await textOf(page, '.caption')], ['Scene 4 of 7', sentence]);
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
      await press(page, 'Next');
      assert.match(await textOf(page, '.source'), /Quorate: Raft\.becomeLeader/);
      await page.waitForURL(/#lesson=basics\/1$/);
    });
  }
});

test(
  '--out writes a page of under 300 KB that works without a server, and replaces no other page',
  options,
  async () => {
    const folder = scratchDir('playground');
    const [program = '', ...args] = command;
    const write = () => spawnSync(program, [...args, 'playground', '--out', folder], { encoding: 'utf8' });
    assert.deepEqual([write().status, write().status], [0, 0]);
    const bytes = readdirSync(folder).reduce((sum, name) => sum + gzipSync(readFileSync(join(folder, name))).length, 0);
    assert.ok(bytes < 300_000, `${bytes} bytes`);
    const index = join(folder, 'index.html');
    const check = async (page: Page) => assert.match(await textOf(page, '.caption'), /n2 forwards the write/);
    await playground.withPage('#lesson=put/1', check, {}, pathToFileURL(index).href);
    writeFileSync(index, 'mine');
    assert.match(write().stderr, /belongs to another page/);
    assert.equal(readFileSync(index, 'utf8'), 'mine');
  },
);
