/**
 * Go's time.Location. Temporal knows neither abbreviations such as JST nor which periods are summer time, so these come
 * from the system's TZif files (RFC 8536), as in Go.
 */
import { readFileSync } from 'node:fs';
import { timeZoneId } from '../config/index.ts';
import { TemplateValueError } from './errors.ts';
import { type TemplateFunction, templateFunction } from './value.ts';

interface Period {
  readonly abbreviation: string;
  readonly isDst: boolean;
}

interface StoredPeriod extends Period {
  readonly startMs: number;
  readonly offsetSeconds: number;
}

const headerBytes = 44;
const typeBytes = 6;
const periodsByZone = new Map<string, readonly StoredPeriod[]>();

function readHeader(file: Buffer) {
  const count = (index: number): number => file.readUInt32BE(20 + 4 * index);
  return {
    indicators: count(0) + count(1),
    leaps: count(2),
    transitions: count(3),
    types: count(4),
    characters: count(5),
  };
}

function parsePeriods(file: Buffer): StoredPeriod[] {
  // The block with 64-bit times follows the one with 32-bit times.
  const old = readHeader(file);
  const block = file.subarray(
    headerBytes +
      5 * old.transitions +
      typeBytes * old.types +
      old.characters +
      8 * old.leaps +
      old.indicators,
  );
  const { transitions, types } = readHeader(block);
  const indexesAt = headerBytes + 8 * transitions;
  const typesAt = indexesAt + transitions;
  const period = (startMs: number, type: number): StoredPeriod => {
    const at = typesAt + typeBytes * type;
    const nameAt = typesAt + typeBytes * types + block.readUInt8(at + 5);
    return {
      startMs,
      offsetSeconds: block.readInt32BE(at),
      isDst: block.readUInt8(at + 4) !== 0,
      abbreviation: block.toString('latin1', nameAt, block.indexOf(0, nameAt)),
    };
  };
  return [
    period(Number.NEGATIVE_INFINITY, 0),
    ...Array.from({ length: transitions }, (_, i) =>
      period(Number(block.readBigInt64BE(headerBytes + 8 * i)) * 1000, block.readUInt8(indexesAt + i)),
    ),
  ];
}

function readPeriods(zoneId: string): readonly StoredPeriod[] {
  try {
    return parsePeriods(readFileSync(`/usr/share/zoneinfo/${zoneId}`));
  } catch {
    // tzdata is not installed.
    return [];
  }
}

/** Without tzdata, a zone is named by its offset unless English has a name for it, and the larger offset is summer time. */
function guessPeriod(time: Temporal.ZonedDateTime): Period {
  const name = /\S+$/.exec(time.toLocaleString('en-US', { timeZoneName: 'short' }))?.[0] ?? '';
  const offsets = [1, 7].map((month) => time.with({ month }).offsetNanoseconds);
  return {
    abbreviation: /^[A-Z]+$/.test(name) ? name : time.offset.replace(/:00$|:/, ''),
    isDst: time.offsetNanoseconds > Math.min(...offsets),
  };
}

export class TemplateLocation {
  static readonly utc: TemplateLocation = new TemplateLocation('UTC', 'UTC');

  readonly typeName: string = '*time.Location';
  /** Empty for a fixed offset. */
  readonly name: string;
  readonly zoneId: string;

  private constructor(name: string, zoneId: string) {
    this.name = name;
    this.zoneId = zoneId;
  }

  /** Throws TemplateValueError for an unknown zone. */
  static named(name: string): TemplateLocation {
    if (name === '' || name === 'UTC') return TemplateLocation.utc;
    const zoneId = timeZoneId(name);
    if (zoneId === undefined) throw new TemplateValueError(`unknown time zone ${name}`);
    return new TemplateLocation(name, zoneId);
  }

  /** `Z`, `+02` or `-0330`. */
  static ofOffset(offset: string): TemplateLocation {
    return /[1-9]/.test(offset) ? new TemplateLocation('', offset) : TemplateLocation.utc;
  }

  method(name: string): TemplateFunction | undefined {
    // Go names the local zone only if TZ has chosen it.
    const text = this.name === 'Local' && process.env['TZ'] !== undefined ? this.zoneId : this.name;
    return name === 'String' ? templateFunction(0, 0, () => text) : undefined;
  }

  periodAt(time: Temporal.ZonedDateTime): Period {
    if (this.zoneId === 'UTC' || this.name === '') return { abbreviation: this.name && 'UTC', isDst: false };
    const [epochMs, offsetSeconds] = [time.epochMilliseconds, time.offsetNanoseconds / 1e9];
    // Matching the offset also covers times after the file's last transition.
    const stored = periodsByZone
      .getOrInsertComputed(this.zoneId, readPeriods)
      .findLast((period) => period.startMs <= epochMs && period.offsetSeconds === offsetSeconds);
    return stored ?? guessPeriod(time);
  }
}
