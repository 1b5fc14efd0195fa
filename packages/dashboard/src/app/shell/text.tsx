import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { type ByteString, displayName } from '../../gateway/bytes.ts';
import { visibleParts } from './visible-text.ts';

function Parts({ text, isLine }: { readonly text: string; readonly isLine: boolean }) {
  return visibleParts(text, isLine).map((part, index) =>
    part.kind === 'plain' ? (
      part.text
    ) : (
      <span
        key={index}
        class={part.kind}
        title={part.meaning}
        data-label={part.kind === 'spaces' ? part.label : undefined}
      >
        {part.text}
      </span>
    ),
  );
}

/** Text from the cluster on one line. Its direction does not affect the text around it. */
export function Line({ text }: { readonly text: string }) {
  return (
    <bdi class="line">
      <Parts text={text} isLine />
    </bdi>
  );
}

/** An area with a scroll bar. The keyboard scrolls it when it has the focus. */
export function ScrollArea({ label, children }: { readonly label: string; readonly children: ComponentChildren }) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: without the focus, the keyboard could not scroll it
    <section class="block" tabIndex={0} aria-label={label}>
      {children}
    </section>
  );
}

/** A key as text. Its spaces have marks if a reader would overlook them. */
export function KeyName({ value }: { readonly value: ByteString }) {
  return (
    <bdi class="line key-name">
      <Parts text={displayName(value)} isLine />
    </bdi>
  );
}

const charactersShown = 100_000;

/** Text from the cluster with its lines. The rest of a long text is shown on demand. */
export function TextBlock({ text, label }: { readonly text: string; readonly label: string }) {
  const [isWhole, setWhole] = useState(false);
  const isLong = !isWhole && text.length > charactersShown;
  return (
    <>
      <ScrollArea label={label}>
        <pre>
          <Parts text={isLong ? text.slice(0, charactersShown) : text} isLine={false} />
        </pre>
      </ScrollArea>
      {isLong && (
        <button type="button" onClick={() => setWhole(true)}>
          Show all {text.length.toLocaleString('en')} characters
        </button>
      )}
    </>
  );
}
