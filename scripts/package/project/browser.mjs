import { raftpb } from '@quorate/api';
import { MemoryStorage } from '@quorate/raft';
import { RawNode } from 'quorate/raft';

globalThis.result = [typeof RawNode, new MemoryStorage().lastIndex(), raftpb.Entry.create({ index: 7 }).index].join();
