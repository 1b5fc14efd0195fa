import type { ComponentChildren } from 'preact';
import { useId } from 'preact/hooks';
import { type Action, refusalOf } from '../../model/actions.ts';
import { usePlayer } from '../context.ts';

export function Card({
  title,
  name,
  children,
}: {
  readonly title: string;
  readonly name: string;
  readonly children: ComponentChildren;
}) {
  const id = useId();
  return (
    <section class={`card ${name}-card`} aria-labelledby={id}>
      <h2 id={id}>{title}</h2>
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

/** Shows names with their values, and omits those without one. */
export function Facts({ facts }: { readonly facts: Readonly<Record<string, string | number | false | undefined>> }) {
  return (
    <dl class="facts">
      {Object.entries(facts).map(([name, value]) =>
        value === undefined || value === false ? undefined : (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ),
      )}
    </dl>
  );
}
