import { type Message, messageTypeName } from '@quorate/raft';
import type { MembersView } from './views.ts';

export const nameOf = (id: number | bigint): string => `n${id}`;

/** Joins items as in `a, b and c`. */
export function listOf(items: readonly string[]): string {
  return items.length < 2 ? items.join('') : `${items.slice(0, -1).join(', ')} and ${items.at(-1)}`;
}

export const namesOf = (ids: readonly (number | bigint)[]): string => listOf(ids.map(nameOf));

export const counted = (count: number, one: string, many = `${one}s`): string => `${count} ${count === 1 ? one : many}`;

/** Returns `entry 4` or `entries 4 to 6`. */
export function entriesFromTo(first: number, last: number): string {
  if (first === last) return `entry ${first}`;
  return `entries ${first} ${last === first + 1 ? 'and' : 'to'} ${last}`;
}

/** Names consecutive entries; there must be at least one. */
export const entriesOf = (entries: readonly { readonly index: number }[]): string =>
  entriesFromTo(entries[0]?.index ?? 0, entries.at(-1)?.index ?? 0);

/** Returns for example `MsgApp to n2 and n3`. */
export function messagesOf(messages: readonly Message[]): string {
  const types = [...new Set(messages.map(({ type }) => type))];
  const receivers = (wanted: number) => [
    ...new Set(messages.filter(({ type }) => type === wanted).map(({ to }) => to)),
  ];
  return types.map((type) => `${messageTypeName(type)} to ${namesOf(receivers(type))}`).join('; ');
}

export const messageOf = ({ type, from, to }: Message): string =>
  `the ${messageTypeName(type)} from ${nameOf(from)} to ${nameOf(to)}`;

/** Returns for example `voters n1 n2 n3, learners n4`. */
export function membersOf({ voters, outgoing, learners }: MembersView): string {
  const groups = { voters, 'old voters': outgoing, learners };
  const parts = Object.entries(groups).filter(([, ids]) => ids.length > 0);
  return parts.map(([group, ids]) => `${group} ${ids.map(nameOf).join(' ')}`).join(', ') || 'no members';
}
