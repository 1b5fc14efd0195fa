import type { ComponentChildren } from 'preact';
import { useId, useLayoutEffect, useRef } from 'preact/hooks';
import { panelOf } from '../../lessons/caption.ts';
import { type Action, refusalOf } from '../../model/actions.ts';
import { usePlayer } from '../state/context.ts';

/** The pixels that a highlight takes beside its element. */
const markWidth = 4;

/**
 * Returns the attributes of a card. A narrow window shows the cards in the order in which the caption speaks of them.
 */
export function useCard(name: string) {
  const rank = usePlayer().captionParts.value.findIndex((part) => panelOf(part) === name);
  return { class: `card ${name}-card${rank < 0 ? '' : ' named'}`, style: { '--rank': rank } };
}

interface CardProps {
  readonly title: string;
  readonly name: string;
  readonly legend?: ComponentChildren;
  readonly children: ComponentChildren;
}

export function Card({ title, name, legend, children }: CardProps) {
  const id = useId();
  return (
    <section {...useCard(name)} aria-labelledby={id}>
      <div class="toolbar">
        <h2 id={id} class="grow">
          {title}
        </h2>
        {legend}
      </div>
      {children}
    </section>
  );
}

interface ScrollerProps {
  readonly label: string;
  /** Selects the element that is scrolled into view. */
  readonly end: string;
  readonly children: ComponentChildren;
}

/** Scrolls sideways. It shows the end of its content, unless that hides a highlighted cell. */
export function Scroller({ label, end, children }: ScrollerProps) {
  const scroller = useRef<HTMLElement>(null);
  const marks = usePlayer().marks.value;
  useLayoutEffect(() => {
    const area = scroller.current as HTMLElement;
    const boxOf = (selector: string) => area.querySelector(selector)?.getBoundingClientRect();
    const scroll = () => {
      const { left, right } = area.getBoundingClientRect();
      const toEnd = (boxOf(end)?.right ?? right) + markWidth - right;
      // The headers of the rows do not scroll.
      const start = left + (boxOf('th, .row-header')?.width ?? 0) + markWidth;
      const marked = [...area.querySelectorAll('.entry[data-marked]:not(td > .snapshot)')];
      area.scrollLeft += Math.min(toEnd, ...marked.map((cell) => cell.getBoundingClientRect().left - start));
    };
    // The animation of an entry measures the cells before the observer reports anything.
    scroll();
    const observer = new ResizeObserver(scroll);
    observer.observe(area);
    return () => observer.disconnect();
  }, [end, marks]);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard scrolls it
    <section class="scrolls" aria-label={label} tabIndex={0} ref={scroller}>
      {children}
    </section>
  );
}

/** A button that is not possible keeps the focus, and says why when it is pressed. */
export function ActionButton({ action, children }: { readonly action: Action; readonly children: ComponentChildren }) {
  const player = usePlayer();
  const refusal = refusalOf(player.frame.value, action);
  const reason = refusal && `This is not possible, because ${refusal}.`;
  const press = () => {
    if (reason === undefined) void player.act(action);
    else player.notice.value = reason;
  };
  return (
    <button type="button" aria-disabled={refusal !== undefined} title={reason} onClick={press}>
      {children}
    </button>
  );
}

interface SwitchProps {
  readonly isOn: boolean;
  readonly onChange: (isOn: boolean) => void;
  readonly children: ComponentChildren;
}

export function Switch({ isOn, onChange, children }: SwitchProps) {
  const toggle = (box: HTMLInputElement) => {
    // The box shows the state, and the change may be refused.
    box.checked = isOn;
    onChange(!isOn);
  };
  return (
    <label class="switch">
      <input type="checkbox" checked={isOn} onChange={(event) => toggle(event.currentTarget)} />
      {children}
    </label>
  );
}
