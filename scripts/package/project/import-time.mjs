const startMs = performance.now();
await import('@quorate/client');
console.log((performance.now() - startMs).toFixed(0));
