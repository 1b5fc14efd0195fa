/** Returns the index of the first element that is at least `value`, or the length of the list. */
export function lowerBound<Value extends number | string>(ascending: readonly Value[], value: Value): number {
  let low = 0;
  let high = ascending.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((ascending[middle] as Value) < value) low = middle + 1;
    else high = middle;
  }
  return low;
}
