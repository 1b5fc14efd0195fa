import type { ComponentChildren } from 'preact';

interface FactsProps {
  readonly facts: Readonly<Record<string, ComponentChildren>>;
  /** Further entries of the list. */
  readonly children?: ComponentChildren;
}

/** Shows names with their values, and omits those without one. */
export function Facts({ facts, children }: FactsProps) {
  const shown = Object.entries(facts).filter(([, value]) => value !== undefined && value !== false);
  return (
    <dl class="facts">
      {shown.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
      {children}
    </dl>
  );
}
