/** The max-min fair share of `limit`: the cap on each amount, given that smaller amounts are granted in full. */
export function fairShare(wanted: readonly number[], limit: number): number {
  let free = limit;
  for (const [index, amount] of wanted.toSorted((a, b) => a - b).entries()) {
    const share = Math.floor(free / (wanted.length - index));
    if (amount > share) return share;
    free -= amount;
  }
  return Infinity;
}
