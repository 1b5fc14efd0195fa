import { GET } from './app/route.js';

Bun.serve({ hostname: '127.0.0.1', idleTimeout: 0, fetch: GET });
console.log('Ready');
