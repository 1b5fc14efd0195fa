import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../checkout.mjs';
import { codeBlocks } from '../package/code-blocks.mjs';

/** Returns the code under a heading of docs/embedding.md. @param {string} heading */
export function embeddingCode(heading) {
  const sections = readFileSync(join(root, 'docs', 'embedding.md'), 'utf8').split(/^## /m);
  const [block] = codeBlocks(sections.find((section) => section.startsWith(`${heading}\n`)) ?? '');
  assert.ok(block, `the page has no code under "${heading}"`);
  return block.code;
}
