import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { transformSync } from 'esbuild';
import { root } from '../checkout.ts';
import { codeBlocks } from '../package/code-blocks.ts';

function blockUnder(heading: string) {
  const sections = readFileSync(join(root, 'docs', 'embedding.md'), 'utf8').split(/^## /m);
  const [block] = codeBlocks(sections.find((section) => section.startsWith(`${heading}\n`)) ?? '');
  assert.ok(block, `the page has no code under "${heading}"`);
  return block.code;
}

/** Returns the code under a heading of docs/embedding.md, as JavaScript. */
export const embeddingCode = (heading: string) => transformSync(blockUnder(heading), { loader: 'ts' }).code;

/** Returns all recipes as they are written. */
export const embeddingRecipes = () =>
  ['A cluster that runs a scheduled job once', 'With hot reload', 'With several workers'].map(blockUnder);
