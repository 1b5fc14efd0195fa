export { errorReply, MockS3 } from '../node/stores/testing/mock-s3.ts';
export { type Seaweed, startSeaweed } from './seaweedfs.ts';
