/** Finds out with one request per node which of many selectors match no series anywhere. */
import { create, toBinary } from '@bufbuild/protobuf';
import { ExecutePayloadSchema } from '../../../proto/gen/torchring/v1/query_pb.ts';
import { type Engine, type EngineLimits, type Storage, selectorsOf } from '../promql/index.ts';
import { FanOut } from './fan_out.ts';
import { Gaps } from './missing.ts';
import { ExecuteKind } from './payload.ts';
import type { Replicas } from './replicas.ts';

export interface PresenceRequest {
  readonly selectors: readonly string[];
  /** For each selector. */
  readonly fromMs: readonly number[];
  readonly toMs: number;
  /** Bytes that the samples of one selector may take; 0: any number. */
  readonly memoryMax: number;
}

/** One byte per selector: 1 if `storage` has a sample of it. */
export async function presenceIn(
  storage: Storage,
  engine: Engine,
  { selectors, fromMs, toMs, memoryMax }: PresenceRequest,
  signal: AbortSignal,
): Promise<Uint8Array> {
  const present = new Uint8Array(selectors.length);
  const newestAt = { firstMs: toMs, stepMs: 1, steps: 1 };
  const { pace } = engine.budgetFor(signal, { isEssential: true });
  for (const [i, text] of selectors.entries()) {
    const [selector] = selectorsOf(engine.parse(text));
    if (selector === undefined) throw new RangeError(`${text} is not a selector`);
    const charge = engine.memoryFor({ memoryMax, isEssential: true });
    const request = {
      matchers: selector.matchers,
      fromMs: fromMs[i] ?? 0,
      toMs,
      stepMs: 1,
      newestAt,
      charge,
      pace,
    };
    if ((await storage.select(request, signal)).length > 0) present[i] = 1;
  }
  return present;
}

/** Whether each selector is known to match nothing. None is while any shard cannot be read in full. */
export async function findAbsent(
  replicas: Replicas,
  engine: Engine,
  request: PresenceRequest,
  { timeoutMs }: Pick<EngineLimits, 'timeoutMs'>,
  signal: AbortSignal,
): Promise<boolean[]> {
  const value = { ...request, selectors: [...request.selectors], fromMs: [...request.fromMs] };
  const payload = (version: number): Uint8Array => {
    const part = { case: 'presence', value } as const;
    const message = { tableVersion: BigInt(version), deadlineMs: timeoutMs, part };
    return toBinary(ExecutePayloadSchema, create(ExecutePayloadSchema, message));
  };
  const gaps = new Gaps();
  const responses = await new FanOut(replicas, gaps).underOneTable(signal, [], async (attempt) => {
    const { near, far } = attempt.split([...attempt.assignment.whole, ...attempt.assignment.scattered]);
    const here = near.map((at) => {
      const opened = attempt.open(at);
      return presenceIn(
        { select: (one) => attempt.selectNear(at, one, signal, opened) },
        engine,
        request,
        signal,
      );
    });
    return (
      await Promise.all([attempt.ask(far, { kind: ExecuteKind.Presence, payload }, signal), ...here])
    ).flat();
  });
  return request.selectors.map((_, i) => gaps.isEmpty && responses.every((present) => present[i] === 0));
}
