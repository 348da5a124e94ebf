/** Runs a drill for `torchring cluster drill` and `torchring local --drill`, and reports its verdict. */
import { randomBytes } from 'node:crypto';
import { errorText, systemClock } from '../../../lib/base/index.ts';
import {
  type DrillOptions,
  type Limits,
  reportText,
  runDrill,
  verdictOf,
} from '../../../tools/drill/index.ts';
import { ApiClient } from '../../client/api_client.ts';
import type { CliOutput } from '../../command.ts';

export interface DrillArguments extends Omit<DrillOptions, 'id' | 'connect' | 'clock' | 'print'> {
  readonly httpConfigFile: string | undefined;
  readonly limits: Limits;
  readonly json: boolean;
  /** For a caller that injects the faults itself. It is called when the drill has ended. */
  readonly hasAllFaults?: () => boolean;
}

export const drillSettleMsDefault = 60_000;
const exitCodes = { passed: 0, inconclusive: 1, failed: 3 } as const;
/** Ctrl-C on a terminal may arrive twice: directly, and through the launcher. */
const sameSignalMs = 300;

/** Resolves with the exit code. */
export async function drillAndReport(given: DrillArguments, output: CliOutput): Promise<number> {
  const { httpConfigFile, limits, json, hasAllFaults, ...options } = given;
  try {
    const findings = await runDrill({
      ...options,
      id: randomBytes(4).toString('hex'),
      connect: (url) => ApiClient.open({ url, httpConfigFile }),
      clock: systemClock,
      print: (line) => (json ? output.error : output.out)(`${line}\n`),
    });
    const verdict = verdictOf(findings, limits, hasAllFaults?.());
    const data = { ...verdict, ...findings };
    output.out(json ? `${JSON.stringify(data, null, 2)}\n` : `\n${reportText(findings, limits, verdict)}\n`);
    return exitCodes[verdict.outcome];
  } catch (error) {
    output.error(`torchring: ${errorText(error)}\n`);
    return exitCodes.inconclusive;
  }
}

/** The first signal ends the drill, and the second the wait for missing samples. */
export async function withInterrupts<T>(
  run: (end: AbortController, hurry: AbortSignal) => Promise<T>,
): Promise<T> {
  const [end, hurry] = [new AbortController(), new AbortController()];
  let lastMs = Number.NEGATIVE_INFINITY;
  const onSignal = (): void => {
    if (systemClock.monotonicMs() - lastMs > sameSignalMs) (end.signal.aborted ? hurry : end).abort();
    lastMs = systemClock.monotonicMs();
  };
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  for (const signal of signals) process.on(signal, onSignal);
  try {
    return await run(end, hurry.signal);
  } finally {
    for (const signal of signals) process.off(signal, onSignal);
  }
}
