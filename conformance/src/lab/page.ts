import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryDir } from '@quorate/harness';

/** The blocks of commands in a page of the manual. It remembers which blocks a scenario has taken. */
export class Page {
  private readonly blocks: { readonly heading: string; readonly text: string; isTaken: boolean }[] = [];
  private readonly text: string;

  constructor(name: string) {
    this.text = readFileSync(join(repositoryDir, 'docs', `${name}.md`), 'utf8');
    let heading = '';
    for (const [, title, text = ''] of this.text.matchAll(/^#+ (.*)$|^```\w*\n([\s\S]*?)\n```$/gm)) {
      if (title === undefined) this.blocks.push({ heading, text, isTaken: false });
      else heading = title;
    }
  }

  take(heading: string, index = 0): string {
    const block = this.blocks.filter((each) => each.heading === heading)[index];
    assert.ok(block !== undefined, `the page has no block ${index + 1} under "${heading}"`);
    block.isTaken = true;
    return block.text;
  }

  /** Returns the first command within a sentence that has these words. */
  inline(words: string): string {
    const spans = [...this.text.matchAll(/`([^`\n]+)`/g)].map(([, span = '']) => span);
    return spans.find((span) => span.includes(words)) ?? assert.fail(`the page has no command with "${words}"`);
  }

  get untaken(): string[] {
    return this.blocks
      .filter(({ isTaken }) => !isTaken)
      .map(({ heading }) => `no scenario runs a block of "${heading}"`);
  }
}
