/**
 * The number of `items`, which are sorted, whose place is at or before `limit`.
 *
 * @template T
 * @param {T[]} items
 * @param {number} limit
 * @param {(item: T) => number} placeOf
 */
export function countUpTo(items, limit, placeOf) {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (placeOf(items[middle]) <= limit) low = middle + 1;
    else high = middle;
  }
  return low;
}
