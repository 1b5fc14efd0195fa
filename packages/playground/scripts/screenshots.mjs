// Draws the picture of the README. With a folder as its argument, it draws every scene of every lesson into that folder
// instead.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { lessons } from '../dist/lessons/index.js';
import { press, servePlayground } from '../dist/testing/served-playground.js';

const [folder] = process.argv.slice(2);
const playground = await servePlayground();
if (playground === undefined) throw new Error('no Chromium on the PATH');
try {
  if (folder === undefined) {
    const path = fileURLToPath(new URL('../../../docs/images/playground.png', import.meta.url));
    const viewport = { width: 1360, height: 700 };
    await playground.withPage('#lesson=put/3', async (page) => void (await page.screenshot({ path })), { viewport });
  } else {
    mkdirSync(folder, { recursive: true });
    for (const { id, scenes } of lessons) {
      await playground.withPage(`#lesson=${id}`, async (page) => {
        for (let scene = 1; scene <= scenes.length; scene++) {
          await press(page, /^(Begin|Next)$/);
          await page.screenshot({ path: join(folder, `${id}-${scene}.png`) });
        }
      });
    }
  }
} finally {
  await playground.stop();
}
