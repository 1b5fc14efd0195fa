import type { ComponentChildren, InputHTMLAttributes } from 'preact';

interface TextFieldProps {
  readonly label: ComponentChildren;
  readonly value: string;
  readonly onInput: (value: string) => void;
  /** Classes of the whole field, which give its place in a toolbar. */
  readonly class?: string;
  /** Shows the text as code, and keeps browsers from changing it: for keys and addresses. */
  readonly code?: boolean;
  readonly type?: 'text' | 'password' | 'search' | 'number';
  readonly min?: number;
  readonly max?: number;
  readonly placeholder?: string;
  readonly required?: boolean;
  readonly autocomplete?: 'off' | 'username' | 'current-password' | 'new-password';
  readonly autocapitalize?: 'none';
}

const codeProps = { class: 'mono', autocomplete: 'off', autocapitalize: 'none', spellcheck: false } as const;

/** An input with its label above it. */
export function TextField({ label, onInput, class: place = '', code = false, ...props }: TextFieldProps) {
  // Preact knows the roles of each type of input, so that a type that varies fits none of its declarations.
  const inputProps = { ...(code ? codeProps : {}), ...props } as InputHTMLAttributes<HTMLInputElement>;
  return (
    <label class={`field ${place}`}>
      <span>{label}</span>
      <input {...inputProps} onInput={(event) => onInput(event.currentTarget.value)} />
    </label>
  );
}

interface SelectFieldProps<T extends string> {
  readonly label: string;
  readonly value: T;
  readonly onChange: (value: T) => void;
  /** The values, with the texts that people see. Pairs keep their order, which keys that are numbers would lose. */
  readonly options: Readonly<Record<T, string>> | readonly (readonly [T, string])[];
}

/** A list to choose from, with its label above it. */
export function SelectField<T extends string>({ label, value, onChange, options }: SelectFieldProps<T>) {
  const entries = Array.isArray(options) ? options : Object.entries(options);
  return (
    <label class="field">
      <span>{label}</span>
      <select value={value} onChange={(event) => onChange(event.currentTarget.value as T)}>
        {entries.map(([one, text]) => (
          <option key={one} value={one}>
            {text}
          </option>
        ))}
      </select>
    </label>
  );
}

interface CheckboxProps {
  readonly label: string;
  readonly checked: boolean;
  readonly onChange: (checked: boolean) => void;
}

export function Checkbox({ label, checked, onChange }: CheckboxProps) {
  return (
    <label>
      <input type="checkbox" checked={checked} onChange={(event) => onChange(event.currentTarget.checked)} /> {label}
    </label>
  );
}
