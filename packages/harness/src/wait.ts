export { setTimeout as sleep } from 'node:timers/promises';
export { waitUntil } from '@quorate/testing/network';
