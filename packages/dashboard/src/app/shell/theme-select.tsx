import { type Theme, type ThemeChoice, themes } from './theme.ts';

export function ThemeSelect({ choice }: { readonly choice: ThemeChoice }) {
  return (
    <select
      aria-label="Colours"
      value={choice.theme.value}
      onChange={(event) => choice.set(event.currentTarget.value as Theme)}
    >
      {themes.map((name) => (
        <option key={name} value={name}>
          {name[0]?.toUpperCase() + name.slice(1)}
        </option>
      ))}
    </select>
  );
}
