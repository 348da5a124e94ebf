export { type Capacity, type DelayLimits, DelayWindow } from './admission/capacity.ts';
export {
  Entrance,
  type EntranceObserver,
  OverloadError,
  type Ticket,
} from './admission/entrance.ts';
export {
  type MemoryClass,
  type MemoryUse,
  marginBytes,
  reclaimRoomFor,
  roomFor,
  unlimitedMemory,
} from './admission/memory_room.ts';
export { overloadReporter, type WorkKind } from './admission/overload_report.ts';
export { AssertionError, assert } from './assert.ts';
export {
  ByteFormatError,
  ByteReader,
  ByteWriter,
  concatBytes,
  copyBytes,
  pooledCopy,
  sameBytes,
  u32At,
} from './bytes.ts';
export { type Clock, delay, endOfTurn, pause, systemClock, type Timer, waitWhile } from './clock.ts';
export { ClockSteps, wallOriginMs } from './clock_steps.ts';
export { freeBuffer, noteStreamed } from './dead_buffers.ts';
export { CodedError, errorText } from './errors.ts';
export { FairPool, type PoolLimits } from './fair_pool.ts';
export { Gate } from './gate.ts';
export { Heap } from './heap.ts';
export { gunzipInput } from './input/gunzip_input.ts';
export {
  InputBudget,
  InputLimitError,
  inputBytesMax,
  limitInputs,
  tooLargeInput,
} from './input/input_budget.ts';
export { checkJson, parseJsonReply } from './input/json_input.ts';
export { jsonText, parseFirstValue } from './lenient_json.ts';
export {
  createLogger,
  type LogFormat,
  type Logger,
  type LogLevel,
  logLevels,
  type SharedLogLevel,
  setLogLevel,
  sharedLogLevel,
  silentLogger,
} from './log.ts';
export {
  beginShrinking,
  collectAfterRead,
  forgetStart,
  keepHeapSmall,
  shrinkHeap,
  youngBytes,
} from './memory.ts';
export {
  Counter,
  collectProcessMetrics,
  Gauge,
  Histogram,
  Registry,
  Summary,
  summedExposition,
} from './metrics.ts';
export { extendsText, nearest } from './nearest.ts';
export { clockToleranceMs, NodeClock } from './node_clock.ts';
export type { Destination, OutsideWork } from './outside_work.ts';
export { hurryLongWork, nextTurn, Pace, sharedTurn } from './pace.ts';
export { forEachPaced, runPaced } from './paced.ts';
export { predecessors } from './pairing.ts';
export { type OnRefusal, refusalReporter } from './pool_refusals.ts';
export { type ProblemCode, problemKinds } from './problem_kinds.ts';
export { type Problem, Problems } from './problems.ts';
export { ProtobufCursor, Wire } from './protobuf_cursor.ts';
export { type Random, seededRandom, shuffle, systemRandom } from './random.ts';
export { ChargedBytes, type PageOptions, type ReadBudget, SortedPage } from './read_budget.ts';
export { type Observations, poolQuantiles, RecentSummary } from './recent_summary.ts';
export { rememberLast } from './remember_last.ts';
export { repeat } from './repeat.ts';
export { type Backoff, backoffMs, retry } from './retry.ts';
export { hostOfServerName, serverNameOf } from './server_name.ts';
export { snappyCompress } from './snappy/compress.ts';
export { SnappySizeError, snappySize, snappyUncompress } from './snappy/uncompress.ts';
export { atOnce, endsStep, inSlices, type Steps, sortInSteps } from './steps.ts';
export { untilAborted } from './until_aborted.ts';
export { type TimedWrites, WaitGauge } from './wait_gauge.ts';
export { wellFormedJson, wellFormedJsonBytes } from './well_formed_json.ts';
export { within } from './within.ts';
