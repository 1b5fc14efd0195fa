import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Checkbox } from '../shell/fields.tsx';

/**
 * Lets the user drop the condition of a write. A dialog shows the checkbox after a conflict, because a subject that
 * changes all the time would win each further attempt too.
 */
export function useOverride(label: string): readonly [isUnconditional: boolean, checkbox: VNode] {
  const [isOn, setOn] = useState(false);
  return [isOn, <Checkbox key="override" label={label} checked={isOn} onChange={setOn} />];
}
