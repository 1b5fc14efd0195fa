import type { Member } from '../member/member.ts';

const inside = Symbol('member');

/** Returns the property through which {@link insideOf} finds the current member. */
export const withInside = (member: () => Member): object => ({ [inside]: member });

/** Returns the member behind the result of a start in this thread. Only this package can reach it. */
export const insideOf = (running: object): Member => Reflect.get(running, inside)();
