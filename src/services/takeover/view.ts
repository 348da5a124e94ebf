/** The takeover as the status shows it. */
import type { Problem } from '../../lib/base/index.ts';
import { formatDuration } from '../../lib/model/index.ts';
import type { TakeoverSourceView, TakeoverView } from '../../server/api/index.ts';
import type { Observation } from './machine/observations.ts';
import { hasHistory, isEmpty, type Source, silenceMaxMs, type TakeoverState } from './machine/state.ts';

export interface Surroundings {
  /** Those of the responding node. */
  readonly observations: readonly Observation[];
  readonly nowMs: number;
  /** The list of gaps still has the missing history. */
  readonly lacksHistory: boolean;
  readonly isShadow: boolean;
}

const isoTime = (timeMs: number): string => new Date(timeMs).toISOString().replace(/\.\d+/, '');

function sourceView(source: Source, { observations }: Surroundings): TakeoverSourceView {
  const { url, seenMs, followedMs, checkedMs } = source;
  const { last, error } = observations.find((one) => one.url === url) ?? {};
  const missing = isEmpty(source) ? undefined : source.missing;
  const states = {
    prometheus: 'answering',
    torchring: 'torchring',
    failed: seenMs === undefined ? 'unknown' : 'silent',
  } as const;
  return {
    url,
    state: states[last ?? 'failed'],
    error: error ?? null,
    followedUntil: seenMs === undefined ? null : isoTime(followedMs),
    checkedUntil: checkedMs === undefined ? null : isoTime(checkedMs),
    missingUntil: missing === undefined ? null : isoTime(missing.maxMs),
  };
}

export function takeoverView(state: TakeoverState | undefined, around: Surroundings): TakeoverView {
  const empty = {
    percent: null,
    secondsLeft: null,
    takenOverAt: null,
    error: null,
    waitsFor: [],
    sources: [],
  };
  if (state === undefined)
    return {
      ...empty,
      phase: 'waiting',
      summary: 'The takeover begins when the cluster has formed',
    };
  const { active, report } = state;
  const sources = state.sources.map((source) => sourceView(source, around));
  const unanswered = sources
    .filter((source) => source.state === 'unknown' && source.error !== null && active === undefined)
    .map(({ url, error }) => `${url} has never responded: ${error}`);
  const waitsFor = [...unanswered, ...report.obstacles];
  const isFollowing = sources.some((source) => source.state === 'answering');
  const isImporting = !hasHistory(state) && isFollowing;
  const view = {
    sources,
    waitsFor: active === undefined ? waitsFor : [],
    percent: hasHistory(state) ? 100 : (report.percent ?? null),
    secondsLeft: isImporting ? (report.secondsLeft ?? null) : null,
    takenOverAt: active === undefined ? null : isoTime(active.sinceMs),
    // Requests fail for a moment whenever Prometheus stops.
    error: isFollowing ? (report.error ?? (active && report.obstacles[0]) ?? null) : null,
  };
  // This is no problem of the status: a shorter retention may be intended, and nothing would resolve its alert.
  const skipped = [state.skipped?.text, state.damage && `The takeover skipped ${state.damage}`]
    .map((text) => (text === undefined ? '' : `. ${text}`))
    .join('');
  if (active === undefined) {
    const phase = waitsFor.length > 0 || hasHistory(state) ? 'waiting' : 'importing';
    return { ...view, phase, summary: waitingSummary(state, view, around.nowMs) + skipped };
  }
  const lacks = around.lacksHistory && !hasHistory(state);
  const phase = lacks ? 'incomplete' : isFollowing ? 'following' : 'done';
  const summary = activeSummary(view, phase, around.isShadow, skipped !== '' || !hasHistory(state));
  return {
    ...view,
    phase,
    summary: [summary, ...(phase === 'done' ? importedTexts(state) : [])].join('. ') + skipped,
  };
}

/** Says what a takeover that has ended has imported, and up to when. */
function importedTexts({ sources, directories }: TakeoverState): string[] {
  const ofServers = sources
    .filter(({ seenMs }) => seenMs !== undefined)
    .map(({ url, missing, followedMs, checkedMs = followedMs }) => {
      if (missing !== undefined && missing.maxMs >= followedMs)
        return `The history of ${url} is not imported`;
      const from = missing === undefined ? '' : ` from ${isoTime(missing.maxMs)}`;
      const late =
        checkedMs < followedMs ? `, except for any that arrived late after ${isoTime(checkedMs)}` : '';
      return `The samples of ${url} are imported${from} up to ${isoTime(followedMs)}${late}`;
    });
  const ofDirectories = Object.entries(directories).map(
    ([node, modifiedMs]) =>
      `Prometheus' files on ${node}, last written at ${isoTime(modifiedMs)}, are imported`,
  );
  const all = [...ofServers, ...ofDirectories];
  return all.length > 0 ? all : ['Nothing was imported'];
}

type Facts = Omit<TakeoverView, 'phase' | 'summary'>;

function progressText({ percent, secondsLeft }: Facts): string {
  const unit = (secondsLeft ?? 0) > 600 ? 60 : 1;
  const left =
    secondsLeft === null ? '' : `, about ${formatDuration(Math.ceil(secondsLeft / unit) * unit * 1000)} left`;
  return percent === null ? '' : `: ${percent}%${left}`;
}

function waitingSummary(state: TakeoverState, view: Facts, nowMs: number): string {
  const silent = state.sources.find(
    (source, i) => source.seenMs !== undefined && view.sources[i]?.state !== 'answering',
  );
  if (silent?.seenMs !== undefined) {
    const seconds = Math.max(1, Math.ceil((silent.seenMs + silenceMaxMs - nowMs) / 1000));
    return `Prometheus at ${silent.url} does not respond. Unless it returns, the cluster takes over in about ${seconds} s`;
  }
  if (view.waitsFor.length > 0) return `The takeover waits. ${view.waitsFor.join('. ')}`;
  const step = hasHistory(state)
    ? 'The history is imported. The cluster takes over once it has scraped its targets and imported the newest samples'
    : `Importing the history of Prometheus${progressText(view)}. Rules start when it is complete`;
  return view.error === null ? step : `${step}. ${view.error}`;
}

function activeSummary(
  view: Facts,
  phase: TakeoverView['phase'],
  isShadow: boolean,
  hasExceptions: boolean,
): string {
  const sentences = [
    `The cluster took over at ${view.takenOverAt}${isShadow ? ', but sends nothing because of --shadow' : ''}`,
  ];
  const missing = view.sources.filter(({ missingUntil }) => missingUntil !== null);
  if (phase === 'incomplete') {
    sentences.push(
      ...missing.map(({ url, missingUntil }) => `The history of ${url} before ${missingUntil} is missing`),
    );
    if (missing.some(({ state }) => state === 'answering'))
      sentences.push(`It is being imported${progressText(view)}`);
  } else if (phase === 'following') {
    const [earliest] = view.sources
      .flatMap((one) => (one.state === 'answering' ? (one.checkedUntil ?? '') : []))
      .sort();
    sentences.push(
      earliest
        ? `Prometheus still runs, and ${hasExceptions ? 'apart from those that were skipped, ' : ''}all its samples up to ${earliest} are imported`
        : 'Prometheus still runs, and is being checked for samples that arrived late',
    );
  }
  return [...sentences, ...(view.error === null ? [] : [view.error])].join('. ');
}

export function takeoverProblems({ phase, summary: message, waitsFor, error }: TakeoverView): Problem[] {
  if (waitsFor.length > 0) return [{ code: 'takeover_blocked', severity: 'error', message }];
  if (phase === 'importing' || phase === 'waiting')
    return [{ code: 'takeover_running', severity: 'warning', message }];
  return phase === 'incomplete' || error !== null
    ? [{ code: 'takeover_incomplete', severity: 'warning', message }]
    : [];
}
