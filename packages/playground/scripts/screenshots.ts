// Draws the picture of the README. With a folder as its argument, it draws every scene of every lesson into that folder
// instead, in the window of a laptop and of a phone. Further arguments name the lessons to draw.

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Page } from 'playwright-core';
import { lessons } from '../src/lessons/index.ts';
import { press, servePlayground, windows } from '../src/testing/served-playground.ts';

const [folder, ...ids] = process.argv.slice(2);
const playground = await servePlayground();
if (playground === undefined) throw new Error('no Chromium on the PATH');
try {
  if (folder === undefined) {
    const path = fileURLToPath(new URL('../../../docs/images/playground.png', import.meta.url));
    await playground.withPage('#lesson=put/3', async (page) => void (await page.screenshot({ path })));
  } else {
    mkdirSync(folder, { recursive: true });
    for (const { id, scenes } of lessons.filter(({ id }) => ids.length === 0 || ids.includes(id))) {
      for (const [name, viewport] of Object.entries(windows)) {
        const draw = async (page: Page) => {
          for (let scene = 0; scene <= scenes.length; scene++) {
            if (scene > 0) await press(page, 'Next');
            await page.screenshot({ path: join(folder, `${name}-${id}-${scene}.png`) });
          }
        };
        await playground.withPage(`#lesson=${id}`, draw, { viewport });
      }
    }
  }
} finally {
  await playground.stop();
}
