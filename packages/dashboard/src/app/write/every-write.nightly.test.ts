import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { accessActions, clusterActions } from '../../testing/admin-actions.ts';
import { etcd, startCluster } from '../../testing/cluster.ts';
import type { Cluster } from '../../testing/cluster-types.ts';
import { dashboardSuite, type TestPage } from '../../testing/dashboard-suite.ts';
import { quorate, startProcessCluster } from '../../testing/processes.ts';
import { click, keyActions, type OpenedWrite, type WriteAction } from '../../testing/write-actions.ts';

type Situation = (context: TestPage<Cluster>, write: OpenedWrite) => Promise<void>;

const buttonOf = (page: Page, { action }: OpenedWrite) =>
  page.getByRole('dialog').getByRole('button', { name: action, exact: true });
const filterOf =
  ({ request }: OpenedWrite) =>
  (path: string, body: string) =>
    request.test(`${path} ${body}`);

async function assertDone(page: Page, write: OpenedWrite): Promise<void> {
  if (write.nextSteps === undefined) await page.getByRole('dialog').waitFor({ state: 'detached' });
  else await page.getByRole('dialog').getByText(write.nextSteps).waitFor();
  assert.ok(await write.isApplied());
}

const situations: Readonly<Record<string, Situation>> = {
  async 'a double click sends one request'({ page, front }, write) {
    front.intercept(filterOf(write), (forward) => forward());
    let isRepeated = false;
    front.intercept(filterOf(write), async () => {
      isRepeated = true;
      return undefined;
    });
    await buttonOf(page, write).dblclick();
    await assertDone(page, write);
    assert.equal(isRepeated, false);
  },

  async 'a slow response leaves no way to cancel'({ page, front }, write) {
    const [sent, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    front.intercept(filterOf(write), async (forward) => {
      sent.resolve();
      await released.promise;
      return forward();
    });
    await buttonOf(page, write).click();
    await sent.promise;
    for (let i = 0; i < 3; i++) await page.keyboard.press('Escape');
    await page.getByRole('dialog').getByText('Please wait…').waitFor();
    const offers = await page.locator('dialog :is(button, input, textarea):enabled').allTextContents();
    assert.deepEqual(offers, write.action === 'Import' ? ['Stop'] : []);
    released.resolve();
    await assertDone(page, write);
  },

  async 'a lost response has an unknown outcome'({ page, front }, write) {
    front.intercept(filterOf(write), (forward) => forward().then(() => 'truncate'));
    await buttonOf(page, write).click();
    await page.getByRole('dialog').getByText('The outcome is unknown').waitFor();
    await click(page, write.isUncheckable ? 'Close' : 'Check');
    await assertDone(page, write);
  },

  async 'a concurrent change is shown, and the second click of a double click does not answer it'(
    { page, front },
    write,
  ) {
    const button = buttonOf(page, write);
    await button.hover();
    if (write.isAtomic) front.intercept(filterOf(write), (forward) => write.interfere().then(forward));
    else await write.interfere();
    await page.mouse.down();
    await page.mouse.up();
    await page.getByRole('dialog').getByText(write.conflict).first().waitFor();
    // The second click comes late, and hits the button of the new question.
    const isApplied = await write.isApplied();
    const requests = front.hold(filterOf(write));
    const next = page.locator('dialog [type=submit]');
    await next.dispatchEvent('click', { detail: 2 });
    await page.keyboard.press('Enter');
    assert.notEqual(await next.textContent(), 'Please wait…');
    assert.equal(requests.length, 0);
    // In these cases, the other client has made the same change.
    if (!/already exists|compacted|has ended/.test(write.conflict.source)) assert.equal(isApplied, false);
  },
};

function defineSuite(
  title: string,
  start: () => Promise<Cluster>,
  actions: Readonly<Record<string, WriteAction>>,
): void {
  let count = 0;
  dashboardSuite(title, {
    start,
    define(testPage) {
      for (const [actionName, action] of Object.entries(actions))
        for (const [situationName, situation] of Object.entries(situations))
          testPage(`${actionName}: ${situationName}`, async (context) => {
            const write = await action(context, `name-${++count}-x`);
            try {
              await situation(context, write);
            } finally {
              await write.cleanUp?.();
            }
          });
    },
  });
}

defineSuite('every write of keys, leases, users and roles', () => startCluster(), { ...keyActions, ...accessActions });
defineSuite(
  'every write of the cluster',
  () => startProcessCluster({ command: etcd ?? quorate, members: 3 }),
  clusterActions,
);
