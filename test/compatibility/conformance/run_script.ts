/**
 * Runs one script from its first to its last command on a fresh storage.
 */
import { systemClock } from '../../../src/lib/base/index.ts';
import { Engine, type EngineOptions } from '../../../src/query/promql/index.ts';
import { checkCase, type Verdict } from './check_case.ts';
import { MemoryStorage } from './memory_storage.ts';
import { type EvalCommand, parseScript } from './script.ts';

export interface CaseOutcome {
  readonly command: EvalCommand;
  readonly verdict: Verdict;
}

const minuteMs = 60_000;

/** The settings under which Prometheus' own scripts hold. */
export const conformanceSettings: Required<Omit<EngineOptions, 'clock' | 'memory'>> = {
  limits: { samplesMax: 10_000, timeoutMs: 100 * minuteMs, lookbackMs: 5 * minuteMs },
  features: {
    experimentalFunctions: true,
    durationExpressions: true,
    fillModifiers: true,
    delayedNameRemoval: true,
    useStartTimestamps: true,
  },
  subqueryStepMs: minuteMs,
};

export const conformanceEngine = (): Engine => new Engine({ ...conformanceSettings, clock: systemClock });

/** Cases that follow one another, with the series that are there until the next section is taken. Throws ScriptError. */
export function* sectionsOf(text: string): Generator<{ storage: MemoryStorage; commands: EvalCommand[] }> {
  let storage = new MemoryStorage();
  const commands: EvalCommand[] = [];
  for (const command of [...parseScript(text), { kind: 'clear' } as const]) {
    if (command.kind === 'eval') commands.push(command);
    else if (commands.length > 0) yield { storage, commands: commands.splice(0) };
    if (command.kind === 'clear') storage = new MemoryStorage();
    if (command.kind === 'load') storage.load(command);
  }
}

/** Throws ScriptError when the script itself is malformed. */
export async function runScript(text: string, engine: Engine = conformanceEngine()): Promise<CaseOutcome[]> {
  const outcomes: CaseOutcome[] = [];
  for (const { storage, commands } of sectionsOf(text))
    for (const command of commands)
      outcomes.push({ command, verdict: await checkCase(engine, command, storage) });
  return outcomes;
}
