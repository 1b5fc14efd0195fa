(globalThis.vi ?? jest).useFakeTimers();
