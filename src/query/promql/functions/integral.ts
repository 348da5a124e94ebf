/** integral: the area under a window's samples, in value times seconds. NaN counts as zero. */
import { formatFloatG } from '../../../lib/model/index.ts';
import { KahanSum, lostBits } from '../eval/kahan.ts';
import type { WindowKernel } from '../eval/windows.ts';
import { type FunctionFamily, warnOfArguments, windowed } from './function.ts';

/** The second argument says which value holds between two samples. */
const Strategy = { left: 0, right: 1, mean: 2 } as const;
const strategies: readonly number[] = Object.values(Strategy);

const area: WindowKernel = (window, args) => {
  const { timestamps, values, from, to } = window;
  const strategy = args[0];
  const total = new KahanSum();
  for (let i = from + 1; i < to; i++) {
    const seconds = ((timestamps[i] as number) - (timestamps[i - 1] as number)) / 1000;
    const left = values[i - 1] || 0;
    const right = values[i] || 0;
    if (strategy === Strategy.left) total.add(left * seconds);
    else if (strategy === Strategy.right) total.add(right * seconds);
    else addTrapezoid(total, left, right, seconds);
  }
  window.result = total.total;
  return true;
};

/** Halves first, so that large values do not overflow, and keeps what a small value beside a large one loses. */
function addTrapezoid(total: KahanSum, left: number, right: number, seconds: number): void {
  const mean = left / 2 + right / 2;
  total.add(mean * seconds);
  if (Number.isFinite(mean)) total.add(lostBits(left / 2, right / 2, mean) * seconds);
}

export const integralFunctions: FunctionFamily<'integral'> = {
  integral: windowed(area, {
    check: (call, evaluator, [given = new Float64Array(0)]) =>
      warnOfArguments(call, evaluator, 1, given, (strategy) =>
        strategies.includes(strategy)
          ? undefined
          : `strategy should be 0, 1, or 2 (default), using 2, got ${formatFloatG(strategy)}`,
      ),
  }),
};
