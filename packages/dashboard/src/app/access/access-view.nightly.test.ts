import assert from 'node:assert/strict';
import { startCluster } from '../../testing/cluster.ts';
import { dashboardSuite } from '../../testing/dashboard-suite.ts';
import { assertAccessible, assertFits } from '../../testing/page-checks.ts';
import { post, writeSampleKeys, writeSampleLeases, writeSampleUsers } from '../../testing/sample-content.ts';

const paths = [
  'keys',
  'keys?key=/config/shop/settings.yaml',
  'keys?key=/files/logo.bin',
  'keys?key=/config/shop/settings.yaml&show=history',
  'live',
  'cluster',
  'leases',
  'access',
];

dashboardSuite('leases, access and the layout', {
  async start() {
    const cluster = await startCluster();
    const [endpoint = ''] = cluster.endpoints;
    await writeSampleKeys(endpoint);
    await writeSampleLeases(endpoint);
    await writeSampleUsers(endpoint);
    return cluster;
  },
  define(testPage) {
    testPage('locks and elections are shown with their holders', async ({ page, open }) => {
      await open('leases');
      const lock = page.getByRole('row', { name: /\/locks\/backup / });
      await lock.first().waitFor();
      assert.equal(await lock.locator('[data-label="Waiting"] li').count(), 1);
      await page.getByRole('row', { name: /scheduler-2 \(10\.0\.0\.2\)/ }).waitFor();
      await assertAccessible(page);
      await page
        .getByRole('row', { name: /\/sessions\/expiring/ })
        .getByRole('button')
        .click();
      const dialog = page.getByRole('dialog');
      await dialog.getByRole('textbox').fill((await dialog.locator('strong').textContent()) ?? '');
      await dialog.getByRole('button', { name: 'Revoke' }).click();
      await page.getByRole('row', { name: /\/sessions\/expiring/ }).waitFor({ state: 'detached' });
    });

    testPage('the page tells what a user may do to a key', async ({ page, open }) => {
      await open('access');
      await page.getByRole('combobox', { name: 'User' }).selectOption('alice');
      const answer = page.getByRole('list', { name: 'Answer' });
      await page.getByLabel('Key', { exact: true }).fill('/config/shop/banner');
      await answer.getByText('may write', { exact: true }).waitFor();
      await page.getByLabel('Key', { exact: true }).fill('/services/web/1');
      await answer.getByText('may not write').waitFor();
      await answer.getByText('service-reader').waitFor();
      await assertAccessible(page);
    });

    testPage('users and roles can be changed', async ({ page, open, endpoint }) => {
      const click = (name: string) => page.getByRole('button', { name, exact: true }).click();
      await open('access');
      await click('Add role…');
      await page.getByRole('textbox', { name: 'Role' }).fill('auditor');
      await click('Add');
      await click('Add permission to auditor');
      await page.getByLabel('Prefix (empty for all keys)').fill('/audit/');
      await assertAccessible(page);
      await click('Add');
      await page.getByText('Read keys with the prefix /audit/').waitFor();
      await click('Roles of bob');
      await page.getByRole('checkbox', { name: 'auditor' }).check();
      await click('Save');
      await page.getByRole('dialog').waitFor({ state: 'detached' });
      const { roles } = await post<{ roles: string[] }>(endpoint, 'auth/user/get', { name: 'bob' });
      assert.deepEqual(roles, ['auditor', 'service-reader']);
      const permission = page.getByRole('listitem').filter({ hasText: '/audit/' });
      await permission.getByRole('button', { name: 'Remove' }).first().click();
      await page.getByLabel('Type auditor to confirm').fill('auditor');
      await click('Delete');
      await permission.first().waitFor({ state: 'detached' });
      await click('Delete the user bob');
      await page.getByLabel('Type bob to confirm').fill('bob');
      await click('Delete');
      await page.getByRole('button', { name: 'Roles of bob' }).waitFor({ state: 'detached' });
    });

    for (const colorScheme of ['light', 'dark'] as const) {
      testPage(
        `every view fits windows from 320 to 2560 pixels and is accessible when ${colorScheme}`,
        async ({ page, open }) => {
          for (const path of paths) {
            await open(path);
            await page.getByText('Loading…').first().waitFor({ state: 'detached' });
            for (const width of [320, 760, 2_560]) {
              await page.setViewportSize({ width, height: 800 });
              await assertFits(page);
            }
            await assertAccessible(page);
          }
        },
        { colorScheme, reducedMotion: 'reduce' },
      );
    }

    testPage(
      'nothing moves for those who do not want it',
      async ({ page, open }) => {
        await open('keys');
        const duration = await page
          .getByRole('button', { name: 'Go' })
          .evaluate((element) => getComputedStyle(element).transitionDuration);
        assert.equal(duration, '0s');
      },
      { reducedMotion: 'reduce' },
    );
  },
});
