// Every process of the tests loads this module first, so that code which keeps borrowed bytes reads wrong ones.
import { BufferPool } from '../packages/base/src/buffer-pool.ts';

BufferPool.overwritesReleased = true;
