export { type Seaweed, startSeaweed } from './seaweedfs.ts';
