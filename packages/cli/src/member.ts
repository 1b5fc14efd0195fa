// Has a module of its own, so that the bundle loads a member only when it starts one.
export { startMember } from 'quorate';
export { memoryBudgetOf, withContainerLimit } from 'quorate/parts';
