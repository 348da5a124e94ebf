/** Tests do not assert on wall time or resident memory, which depend on the machine's load. */

/** CPU time of this thread. With a wide margin, it tells linear from quadratic work on a busy machine too. */
export function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

/** Hands a figure to bench/node/budgets.ts, which runs the test and holds the limit. */
export function reportFigure(name: string, value: number): void {
  if (process.env['TORCHRING_REPORT_FIGURES'] !== undefined)
    process.stderr.write(`figure\t${name}\t${value}\n`);
}
